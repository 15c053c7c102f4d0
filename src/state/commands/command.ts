import type { LayerCommands, ValuesOf } from '../tables/layer-types.ts';
import type { ClusterState, TablesOfLayer } from '../tables/state.ts';
import * as table from './table.ts';
import { FEATURES, FIRST_LEVEL, levelNeededFor } from '../../base/features.ts';
import { isObject } from '../../base/checks.ts';
import type { CommandDefinition, CommandOf } from './definition.ts';

type CoreCommand = CommandOf<ValuesOf<typeof table>>;

/** Any command that the log may carry: those that `table.ts` lists, and those of the layers. */
export type Command = CoreCommand | CommandOf<ValuesOf<ValuesOf<LayerCommands>>>;
export type CommandKind = Command['kind'];

type Definitions<Kinds extends CommandKind> = {
  readonly [Kind in Kinds]: CommandDefinition<Extract<Command, { kind: Kind }>>;
};

export interface CommandsOfLayer extends TablesOfLayer {
  /** The definitions by their kinds. */
  readonly commands?: Partial<Definitions<CommandKind>>;
}

/** The definitions of the core's commands by kind. A lookup in a plain object is faster than one in a module. */
export const CORE_COMMANDS: Definitions<CoreCommand['kind']> = { ...table };

/** Returns the definition for the kind that a value from the log claims to have, or null if that kind is unknown. */
export function definitionOf(state: Pick<ClusterState, 'layers'>, value: unknown): CommandDefinition<Command> | null {
  if (!isObject(value)) return null;
  const { kind } = value;
  if (typeof kind !== 'string') return null;
  const layers: readonly CommandsOfLayer[] = state.layers;
  const definitions: CommandsOfLayer['commands'] = Object.hasOwn(CORE_COMMANDS, kind)
    ? CORE_COMMANDS
    : layers.find(({ commands = {} }) => Object.hasOwn(commands, kind))?.commands;
  // The cast is safe, because `apply` gives a definition only commands that its own `isValid` has accepted.
  return (definitions?.[kind as CommandKind] as CommandDefinition<Command> | undefined) ?? null;
}

/** Returns the level that the cluster must have for this command. */
export function neededLevel(state: Pick<ClusterState, 'layers'>, command: Command): number {
  const { feature, featuresOfFields } = definitionOf(state, command) ?? {};
  const level = feature === undefined ? FIRST_LEVEL : FEATURES[feature];
  return featuresOfFields === undefined ? level : Math.max(level, levelNeededFor(featuresOfFields(command)));
}
