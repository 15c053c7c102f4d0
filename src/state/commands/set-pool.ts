import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import {
  DRIVER_KINDS,
  type DriverSettings,
  type MachineSettings,
  type Pool,
  type PoolSettings,
  type SparePeriod,
} from '../../pools/pool.ts';
import {
  type ChecksOf,
  isAmount,
  isCount,
  isId,
  isKeyPart,
  isName,
  isObject,
  isPositive,
  isString,
  listOf,
  oneOf,
  optional,
  recordOf,
  shape,
} from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { isJson, isLabels, isResources } from '../checks/field-checks.ts';
import { machinesOf, putMachine, updateRunnerOf } from '../cluster/machines.ts';
import { hasEngine, refuseUnusable, withPlatform } from '../cluster/pool-members.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Creates a pool, or replaces its settings. A paused pool stays so, and one that is being deleted is kept. */
export interface SetPoolCommand {
  readonly kind: 'setPool';
  readonly name: string;
  readonly settings: PoolSettings;
}

/** Levels of nesting. The templates of engines have about ten. */
const SETTINGS_DEPTH = 32;

const hasFields = shape({
  driver: shape({
    kind: oneOf(...DRIVER_KINDS),
    engine: isId,
    options: isObject,
    place: optional(isObject),
    secrets: optional(listOf(Infinity, isKeyPart)),
  } satisfies ChecksOf<DriverSettings>),
  machine: shape({
    total: isResources,
    labels: isLabels,
    declared: optional(
      shape({
        labels: optional(isLabels),
        resources: optional(recordOf(isAmount)),
        devices: optional(listOf(LIMITS.devices, isString)),
        isolation: optional(listOf(ISOLATIONS.length, oneOf(...ISOLATIONS))),
      }),
    ),
  } satisfies ChecksOf<MachineSettings>),
  urls: optional(listOf(LIMITS.members, isName)),
  ca: optional(isString),
  projects: optional(listOf(LIMITS.grantNames, isName)),
  min: isCount,
  max: isCount,
  maxStarting: isPositive,
  spare: isCount,
  periods: listOf(
    LIMITS.poolPeriods,
    shape({
      days: listOf(7, isCount),
      from: isCount,
      to: isCount,
      timeZone: isName,
      spare: isCount,
    } satisfies ChecksOf<SparePeriod>),
  ),
  spareFactor: isAmount,
  idleMs: isCount,
  startTimeoutMs: isPositive,
  lifetimeMs: optional(isPositive),
  jobsPerMachine: optional(isPositive),
  cost: isAmount,
} satisfies ChecksOf<PoolSettings>);

export const setPool: CommandDefinition<SetPoolCommand> = {
  kind: 'setPool',
  feature: 'pools',
  isValid: fieldsOf<SetPoolCommand>({
    name: isKeyPart,
    settings: (value) => hasFields(value) && isJson(value, SETTINGS_DEPTH),
  }),
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setPool', kind: 'pool', objects: [name] }),
  apply: set,
};

/** Why these settings would be refused now. The dry run asks this too. */
export function refusePool(state: ClusterState, name: string, settings: PoolSettings): Refusal | null {
  const known = state.pools.get(name);
  if (known === undefined && state.pools.size >= LIMITS.pools)
    return refuse('tooManyRequests', `the cluster has ${LIMITS.pools} pools (pools)`);
  return refuseUnusable(state, settings) ?? (known === undefined ? null : refuseMove(state, known, settings.driver));
}

/** The new driver would not list the existing machines, so they would be forgotten while they run. */
function refuseMove(state: ClusterState, { name, settings }: Pool, driver: DriverSettings): Refusal | null {
  const placeOf = ({ kind, engine, place }: DriverSettings): Record<string, unknown> => ({ kind, engine, ...place });
  const [before, after] = [placeOf(settings.driver), placeOf(driver)];
  const moved = Object.keys({ ...before, ...after }).find((key) => !isSame(before[key], after[key]));
  if (moved === undefined || machinesOf(state, name).length === 0) return null;
  const how = 'use another name and delete this pool, or first set its "max" to 0 and wait until they are gone';
  return refuse('conflict', `driver.${moved}: cannot change while the pool has machines: ${how}`, `driver.${moved}`);
}

function set(changes: ChangeSet, { name, settings: given }: SetPoolCommand): CommandResult {
  const { state } = changes;
  const refusal = refusePool(state, name, given);
  if (refusal !== null) return refusal;
  const settings = withPlatform(state, given);
  const known = state.pools.get(name);
  if (known === undefined) {
    changes.put(state.pools, name, {
      name,
      settings,
      revision: 1,
      state: 'active',
      manager: null,
      problem: null,
      startMs: null,
    });
    return DONE;
  }
  const pool: Pool = known.state === 'deleting' ? { ...known, state: 'active' } : known;
  if (!isSame(known.settings, settings)) replaceSettings(changes, pool, settings);
  else if (pool !== known) changes.put(state.pools, name, pool);
  return { ok: true, existed: true };
}

function replaceSettings(changes: ChangeSet, known: Pool, settings: PoolSettings): void {
  const { state } = changes;
  const revision = known.revision + 1;
  const member = known.manager === null ? undefined : state.nodes.get(known.manager.node);
  const manager = member !== undefined && hasEngine(member, settings.driver) ? known.manager : null;
  changes.put(state.pools, known.name, { ...known, settings, revision, manager, problem: null });
  const areAlike = isSame(blueprintOf(known.settings), blueprintOf(settings));
  const { urls } = known.settings;
  const before = { blueprint: hashOf(blueprintOf(known.settings)), ...(urls && { urls }) };
  const after = hashOf(blueprintOf(settings));
  const hasOtherProjects = !isSame(known.settings.projects, settings.projects);
  for (const machine of machinesOf(state, known.name)) {
    const { blueprint, urls: _, ...rest } = machine;
    const wasCurrent = machine.revision === known.revision;
    if (wasCurrent ? areAlike : blueprint === after) putMachine(changes, { ...rest, revision });
    else if (wasCurrent && clusterHas(state, 'revertedPoolSettings')) putMachine(changes, { ...machine, ...before });
    if (hasOtherProjects) updateRunnerOf(changes, machine);
  }
}

/** The settings that a machine gets when it starts. */
function blueprintOf({ driver, machine, urls, ca, lifetimeMs, jobsPerMachine }: PoolSettings): unknown {
  return { driver, machine, urls, ca, lifetimeMs, jobsPerMachine };
}

function hashOf(json: unknown): string {
  const sorted = (_: string, part: unknown): unknown =>
    isObject(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part;
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify(json, sorted))));
}

/** Compares JSON without regard to the order of keys. */
function isSame(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((part, i) => isSame(part, b[i]));
  if (!isObject(a) || !isObject(b)) return a === b;
  return Object.keys({ ...a, ...b }).every((key) => isSame(a[key], b[key]));
}
