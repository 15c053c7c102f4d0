import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import {
  type ChecksOf,
  isAmount,
  isCount,
  isId,
  isKeyPart,
  isName,
  isNodeId,
  isObject,
  isPositive,
  isString,
  listOf,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
  textUpTo,
  where,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import {
  DRIVER_KINDS,
  type DriverSettings,
  indexOfPool,
  type PoolMachineSettings,
  type Pool,
  type PoolSettings,
  type SparePeriod,
} from '../../pools/pool.ts';
import { isJson, isLabels, isResources } from '../admission/field-checks.ts';
import { refuseStaleChange } from '../admission/stale-change.ts';
import { machinesOf, putMachine, updateMachineRunner } from '../cluster/machines.ts';
import { hasEngine, refuseUnusable, withPlatform } from '../cluster/pool-members.ts';
import { abandonMachines, removePoolIfDeleted } from '../cluster/removal.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

/** The maximum nesting depth of a pool's settings. The templates of engines have about ten levels. */
const SETTINGS_DEPTH = 32;

const isPoolSettings = shape({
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
        privileged: optional(oneOf(true)),
      }),
    ),
  } satisfies ChecksOf<PoolMachineSettings>),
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

/** Creates a pool, or replaces its settings. A paused pool stays paused, and the deletion of a pool is cancelled. */
export const setPool = defineLogCommand({
  kind: 'setPool',
  fields: {
    name: isKeyPart,
    settings: where<PoolSettings>(isPoolSettings, (settings) => isJson(settings, SETTINGS_DEPTH)),
    written: optional(textUpTo(LIMITS.poolSettingsLength)),
    ifIndex: optional(isCount),
  },
  feature: 'pools',
  featuresOfFields: ({ settings, written, ifIndex }) => [
    settings.machine.declared?.privileged === true && 'spec.services.privileged',
    written !== undefined && 'writtenPoolSettings',
    ifIndex !== undefined && 'conditionalChanges',
  ],
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name }) => ({ action: 'setPool', kind: 'pool', objects: [name] }),
  apply(changes, { name, settings: given, written, ifIndex }) {
    const { state } = changes;
    const refusal = refusePool(state, name, given);
    if (refusal !== null) return refusal;
    const settings = withPlatform(state, given);
    const known = state.pools.get(name);
    const kept = known?.state === 'deleting' ? undefined : known;
    // Equal settings are accepted before `ifIndex` is checked, because a client repeats a request whose answer was
    // lost.
    if (kept !== undefined && kept.written === written && isSame(kept.settings, settings))
      return { ok: true, existed: true };
    const stale = refuseStaleChange(`the pool ${name}`, kept && indexOfPool(kept), ifIndex);
    if (stale !== null) return stale;
    const edit = {
      ...(written !== undefined && { written }),
      ...(clusterHas(state, 'conditionalChanges') && { index: changes.now.index }),
    };
    if (known === undefined) {
      changes.put(state.pools, name, {
        name,
        settings,
        revision: 1,
        state: 'active',
        manager: null,
        problem: null,
        startMs: null,
        ...edit,
      });
      return DONE;
    }
    const { written: _, ...rest } = known;
    const pool: Pool = { ...rest, ...edit, state: kept?.state ?? 'active' };
    if (isSame(known.settings, settings)) changes.put(state.pools, name, pool);
    else replaceSettings(changes, pool, settings);
    return { ok: true, existed: true };
  },
});

/** Returns why these settings would be refused now, or null. A dry run uses this too. */
export function refusePool(state: ClusterState, name: string, settings: PoolSettings): Refusal | null {
  const known = state.pools.get(name);
  if (known === undefined && state.pools.size >= LIMITS.pools)
    return refuse('tooManyRequests', `the cluster has ${LIMITS.pools} pools (pools)`);
  return refuseUnusable(state, settings) ?? (known === undefined ? null : refuseMove(state, known, settings.driver));
}

/**
 * Refuses to change the engine, or where it creates machines (`DriverSettings.place`), while the pool has machines. The
 * new driver would not list them, so they would be forgotten while they run.
 */
function refuseMove(state: ClusterState, { name, settings }: Pool, driver: DriverSettings): Refusal | null {
  const placeOf = ({ kind, engine, place }: DriverSettings): Record<string, unknown> => ({ kind, engine, ...place });
  const before = placeOf(settings.driver);
  const after = placeOf(driver);
  const moved = Object.keys({ ...before, ...after }).find((key) => !isSame(before[key], after[key]));
  if (moved === undefined || machinesOf(state, name).length === 0) return null;
  const how = 'use another name and delete this pool, or first set its "max" to 0 and wait until they are gone';
  return refuse('conflict', `driver.${moved}: cannot change while the pool has machines: ${how}`, `driver.${moved}`);
}

function replaceSettings(changes: ChangeSet, known: Pool, settings: PoolSettings): void {
  const { state } = changes;
  const revision = known.revision + 1;
  const member = known.manager === null ? undefined : state.nodes.get(known.manager.node);
  const manager = member !== undefined && hasEngine(member, settings.driver) ? known.manager : null;
  changes.put(state.pools, known.name, { ...known, settings, revision, manager, problem: null });
  const areAlike = isSame(pickBlueprint(known.settings), pickBlueprint(settings));
  const { urls } = known.settings;
  const before = { blueprint: hashJson(pickBlueprint(known.settings)), ...(urls && { urls }) };
  const after = hashJson(pickBlueprint(settings));
  const hasOtherProjects = !isSame(known.settings.projects, settings.projects);
  for (const machine of machinesOf(state, known.name)) {
    const { blueprint, urls: _, ...rest } = machine;
    const wasCurrent = machine.revision === known.revision;
    if (wasCurrent ? areAlike : blueprint === after) putMachine(changes, { ...rest, revision });
    else if (wasCurrent && clusterHas(state, 'revertedPoolSettings')) putMachine(changes, { ...machine, ...before });
    if (hasOtherProjects) updateMachineRunner(changes, machine);
  }
}

/** Returns the settings that a machine gets when it starts. */
function pickBlueprint({ driver, machine, urls, ca, lifetimeMs, jobsPerMachine }: PoolSettings): unknown {
  return { driver, machine, urls, ca, lifetimeMs, jobsPerMachine };
}

function hashJson(json: unknown): string {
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

/** Pauses or resumes a pool. A paused pool starts no machines. Resuming also ends the wait after a problem. */
export const pausePool = defineLogCommand({
  kind: 'pausePool',
  fields: { name: isId, mode: oneOf('pause', 'resume') },
  feature: 'pools',
  scope: 'runners:write',
  system: 'mayNot',
  audit: ({ name, mode }) => ({ action: `${mode}Pool`, kind: 'pool', objects: [name] }),
  apply(changes, { name, mode }) {
    const { pools } = changes.state;
    const pool = pools.get(name);
    if (pool === undefined) return refuse('notFound', `there is no pool ${name}`);
    if (pool.state === 'deleting')
      return refuse('wrongState', `the pool ${name} is being deleted; set it again to keep it`);
    const problem = pool.problem && { ...pool.problem, retryAt: Math.min(pool.problem.retryAt, changes.now.at) };
    const { isHeld: _, ...free } = pool;
    changes.put(pools, name, mode === 'pause' ? { ...pool, state: 'paused' } : { ...free, state: 'active', problem });
    return DONE;
  },
});

/**
 * Begins the deletion of a pool. Its manager drains and stops the machines, and the pool is removed with the last one.
 */
export const deletePool = defineLogCommand({
  kind: 'deletePool',
  fields: {
    name: isId,
    /**
     * Removes all records at once, which is meant for an engine that is gone. The attempts on the machines are lost.
     */
    force: optional(oneOf(true)),
  },
  feature: 'pools',
  scope: 'admin',
  system: 'mayNot',
  audit: ({ name, force }) => ({ action: force ? 'forceDeletePool' : 'deletePool', kind: 'pool', objects: [name] }),
  apply(changes, { name, force }) {
    const { pools } = changes.state;
    const pool = pools.get(name);
    if (pool === undefined) return refuse('notFound', `there is no pool ${name}`);
    changes.put(pools, name, { ...pool, state: 'deleting' });
    if (force) abandonMachines(changes, name);
    else removePoolIfDeleted(changes, name);
    return DONE;
  },
});

/**
 * Names the manager of a pool. The leader proposes this. The epoch of a new manager is the index of this entry, so no
 * epoch is used twice, even by a later pool of the same name. Naming the current manager changes nothing.
 */
export const setPoolManager = defineLogCommand({
  kind: 'setPoolManager',
  fields: {
    pool: isId,
    /** The new manager, or null if no live member has the engine. */
    node: orNull(isNodeId),
  },
  feature: 'pools',
  scope: null,
  system: 'may',
  apply(changes, { pool: name, node }) {
    const { pools, nodes } = changes.state;
    const pool = pools.get(name);
    if (pool === undefined) return refuse('notFound', `there is no pool ${name}`);
    const member = node === null ? null : nodes.get(node);
    if (member === undefined || (member !== null && !hasEngine(member, pool.settings.driver)))
      return refuse('wrongState', `${node} is not a member with the engine ${pool.settings.driver.engine}`);
    if ((pool.manager?.node ?? null) !== node)
      changes.put(pools, name, { ...pool, manager: node === null ? null : { node, epoch: changes.now.index } });
    return DONE;
  },
});
export type SetPoolManagerCommand = CommandOf<typeof setPoolManager>;
