import { matchesAnyName } from '../../access/grants.ts';
import type { NodeId } from '../../base/ids.ts';
import { demandsByResource } from '../../matching/feasibility.ts';
import type { WorkerTerms } from '../../matching/worker.ts';
import type { PoolMachine } from '../../pools/machine.ts';
import type { PoolMachineSettings } from '../../pools/pool.ts';
import { PLATFORM_LABELS, platformName } from '../../resources/constraint.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { RunnerRecord, WorkerCredentialRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

/** This file keeps the record of a machine and the records of its worker in agreement. */

/** Returns the machines of a pool by name, so that every replica has the same order. */
export function machinesOf({ machines }: Pick<ClusterState, 'machines'>, pool: string): PoolMachine[] {
  return [...machines.values()].filter((machine) => machine.pool === pool).sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function putMachine(changes: ChangeSet, machine: PoolMachine): void {
  const { name, pool } = machine;
  changes.put(changes.state.machines, name, machine);
  changes.events.push({ kind: 'machine', name, pool, machine });
}

/**
 * Returns the pool and the projects of a worker. On a managed machine, both the worker's token and the pool must allow
 * a project.
 */
export function workerTermsOf(
  { tokens, machines, pools }: Pick<ClusterState, 'tokens' | 'machines' | 'pools'>,
  { token, machine }: WorkerCredentialRecord,
): Pick<WorkerTerms, 'pool' | 'projects'> | undefined {
  const shared = token === undefined ? undefined : tokens.get(token)?.workers;
  if (machine === undefined) return shared;
  const pool = pools.get(machines.get(machine)?.pool ?? '');
  if (pool === undefined) return undefined;
  const projects = intersect(pool.settings.projects, shared?.projects);
  return { pool: pool.name, ...(projects && { projects }) };
}

function intersect(a: readonly string[] | undefined, b: readonly string[] | undefined): readonly string[] | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return [...new Set([...a.filter((name) => matchesAnyName(b, name)), ...b.filter((name) => matchesAnyName(a, name))])];
}

/**
 * Copies the pool's projects to the machine's runner, and starts or cancels the runner's drain to match the machine's
 * state. Does nothing if the machine has no runner.
 */
export function updateMachineRunner(changes: ChangeSet, { name, worker: id, state: wanted }: PoolMachine): void {
  const { state } = changes;
  const credential = id && state.workerCredentials.get(id);
  const runner = id && state.runners.get(id);
  if (credential?.machine !== name || runner?.worker === undefined) return;
  const { projects: _, drainedByPool, ...rest } = runner.worker;
  const projects = workerTermsOf(state, credential)?.projects;
  const wasDrained = drainedByPool === true && runner.state === 'draining';
  const isOpen = (runner.state === 'ready' || wasDrained) && rest.jobsLeft !== 0;
  const isDrained = isOpen && wanted === 'draining';
  changes.putRunner({
    ...runner,
    ...(isOpen && { state: isDrained ? 'draining' : 'ready' }),
    worker: { ...rest, machine: name, ...(projects && { projects }), ...(isDrained && { drainedByPool: true }) },
  });
}

/**
 * Updates a machine from its runner. Call this when a worker has registered, and when a worker that already has a
 * runner is bound to its machine.
 */
export function noteJoined(changes: ChangeSet, name: string): void {
  const { state, now } = changes;
  const known = state.machines.get(name);
  const runner = known?.worker && state.runners.get(known.worker);
  const pool = known && state.pools.get(known.pool);
  if (known === undefined || runner === undefined || pool === undefined) return;
  const { lostAt: _, lacks: __, ...rest } = known;
  const { message: ___, ...silent } = rest;
  const isNew = known.joinedAt === undefined;
  const lacks = known.revision === pool.revision ? describeLack(pool.settings.machine, runner) : undefined;
  const machine: PoolMachine = {
    ...(isNew ? { ...silent, state: 'running', changedAt: now.at, joinedAt: now.at } : rest),
    ...(runner.worker?.lostAt !== undefined && { lostAt: runner.worker.lostAt }),
    ...(lacks !== undefined && { lacks }),
  };
  putMachine(changes, machine);
  if (lacks !== undefined && runner.state === 'ready' && clusterHas(state, 'drainingOfLackingMachines'))
    changes.putRunner({ ...runner, state: 'draining' });
  updateMachineRunner(changes, machine);
  if (!isNew) return;
  const tookMs = Math.max(0, now.at - known.requestedAt);
  // The start time of a pool is a moving average, in which the newest machine counts for a quarter.
  changes.put(state.pools, pool.name, { ...pool, startMs: Math.round((3 * (pool.startMs ?? tookMs) + tookMs) / 4) });
}

/**
 * Returns the labels of a worker with the platform spelled as its pool spells it, because the jobs for that pool use
 * the pool's spelling.
 */
export function spellAsPool(state: ClusterState, worker: NodeId, labels: RunnerRecord['labels']): typeof labels {
  const machine = state.machines.get(state.workerCredentials.get(worker)?.machine ?? '');
  const declared = state.pools.get(machine?.pool ?? '')?.settings.machine.labels ?? {};
  const same = Object.entries(declared).filter(
    ([name, value]) => PLATFORM_LABELS.includes(name) && platformName(name, value) === labels[name],
  );
  return { ...labels, ...Object.fromEntries(same) };
}

/**
 * Describes a label or resource that the pool declares and the runner lacks, if there is one. Free disk space varies,
 * so it is not compared.
 */
function describeLack({ total, labels }: PoolMachineSettings, runner: RunnerRecord): string | undefined {
  const [label] = Object.keys(labels)
    .filter((name) => runner.labels[name] !== labels[name])
    .sort();
  if (label !== undefined) return `the label ${label}=${labels[label]}`;
  const short = demandsByResource({ demand: { ...total, diskBytes: 0 } }).find(
    ({ of, wanted }) => of(runner.total) < wanted,
  );
  return short && `the declared amount of ${short.resource}`;
}

export function noteLost(changes: ChangeSet, name: string): void {
  const machine = changes.state.machines.get(name);
  if (machine !== undefined) putMachine(changes, { ...machine, lostAt: changes.now.at });
}

/**
 * Marks a machine as stopping, because no other worker can replace its worker. Call this when the worker's credential
 * has ended.
 */
export function noteLeft(changes: ChangeSet, name: string): void {
  const machine = changes.state.machines.get(name);
  if (machine === undefined || machine.state === 'stopping') return;
  const { at } = changes.now;
  putMachine(changes, { ...machine, state: 'stopping', changedAt: at, leftAt: at, message: whyLeft(machine) });
}

function whyLeft({ joinedAt, lostAt }: PoolMachine): string {
  if (joinedAt === undefined) return 'its worker ended before it could run jobs';
  return lostAt === undefined ? 'its worker has left' : 'its worker was lost';
}

/** Returns whether a worker with a shared token runs on this machine. */
export function hostsWorker(
  { id, addresses }: Pick<PoolMachine, 'id' | 'addresses'>,
  worker: Pick<WorkerCredentialRecord, 'name' | 'addresses'>,
): boolean {
  if (addresses === undefined) return false;
  return worker.name === id || (worker.addresses ?? []).some((address) => addresses.includes(address));
}

export function awaitsWorker({ state, worker }: PoolMachine): boolean {
  return worker === undefined && (state === 'requested' || state === 'starting');
}

/** Binds a worker that has a credential to a machine that awaits its worker. */
export function bindWorker(changes: ChangeSet, machine: PoolMachine, worker: NodeId): void {
  const { workerCredentials } = changes.state;
  const credential = workerCredentials.get(worker);
  if (credential === undefined) return;
  const { addresses: _, ...rest } = credential;
  changes.put(workerCredentials, worker, { ...rest, machine: machine.name });
  putMachine(changes, { ...asAccepted(machine, changes.now.at), worker });
  noteJoined(changes, machine.name);
}

/** Returns the machine as it is once its engine has accepted the request for it. */
export function asAccepted(machine: PoolMachine, at: number): PoolMachine {
  return { acceptedAt: at, ...machine, ...(machine.state === 'requested' && { state: 'starting', changedAt: at }) };
}
