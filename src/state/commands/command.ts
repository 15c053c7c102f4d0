import * as table from './table.ts';
import { FEATURES, FIRST_LEVEL, levelNeededFor } from '../../base/features.ts';
import { isObject } from '../../base/checks.ts';
import type { CommandDefinition, CommandOf } from './definition.ts';

/** Any command that the log may carry, as `table.ts` lists them. */
export type Command = CommandOf<(typeof table)[keyof typeof table]>;
export type CommandKind = Command['kind'];

type Definitions = { readonly [Kind in CommandKind]: CommandDefinition<Extract<Command, { kind: Kind }>> };

/** A plain object, in which a lookup is faster than in a module. */
export const COMMANDS: Definitions = { ...table };

/** The definition of the kind that a value from the log claims to be; null: no such kind is known. */
export function definitionOf(value: unknown): CommandDefinition<Command> | null {
  if (!isObject(value)) return null;
  const { kind } = value;
  if (typeof kind !== 'string' || !Object.hasOwn(COMMANDS, kind)) return null;
  // `apply` gives a definition only commands that its own `isValid` has accepted.
  return COMMANDS[kind as CommandKind] as unknown as CommandDefinition<Command>;
}

/** The level that the cluster must have for this command. */
export function neededLevel(command: Command): number {
  const { feature, featuresOfFields } = definitionOf(command) ?? {};
  const level = feature === undefined ? FIRST_LEVEL : FEATURES[feature];
  return featuresOfFields === undefined ? level : Math.max(level, levelNeededFor(featuresOfFields(command)));
}
