import {
  type Checked,
  type ChecksOf,
  isCount,
  isId,
  isName,
  isNodeId,
  isString,
  isTime,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  shape,
  variants,
} from '../../base/checks.ts';
import { unreachable } from '../../base/errors.ts';
import type { NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { isRefusal, type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { withEndOfMachine } from '../../jobs/interruptions.ts';
import { type PoolMachine, MACHINE_NAME } from '../../pools/machine.ts';
import { type Pool, type PoolProblem, PROBLEM_KINDS } from '../../pools/pool.ts';
import { NOT_STOPPED } from '../../pools/problem.ts';
import {
  asAccepted,
  awaitsWorker,
  bindWorker,
  hostsWorker,
  machinesOf,
  putMachine,
  updateMachineRunner,
} from '../cluster/machines.ts';
import { removeMachine, removeMachineWorker, removePoolIfDeleted } from '../cluster/removal.ts';
import { type ChangeSet, type CommandResult, DONE } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';

const isMachineName = matching(MACHINE_NAME);
const isProblem = shape({
  kind: oneOf(...PROBLEM_KINDS),
  message: isString,
  since: isTime,
  failures: isCount,
  retryAt: isTime,
} satisfies ChecksOf<PoolProblem>);

/**
 * Checks a change of a pool's machines. Each change may be repeated. A change does nothing if it concerns a forgotten
 * machine or comes too late, such as the drain of a machine whose worker has left. Messages are cut to
 * `engineMessageLength`.
 */
const isMachineChange = variants({
  /** Requests a machine, whose name comes from `machineName`. This is refused unless the pool is active. */
  request: { name: isMachineName },
  /** The engine has the machine. */
  accept: { name: isMachineName, id: optional(isName) },
  /**
   * Accepts a machine that the engine identifies only by its own id and addresses. It is repeated when the addresses
   * change. It is refused if the machine has another id, or if another machine has this id.
   */
  bind: { name: isMachineName, id: isName, addresses: listOf(LIMITS.machineAddresses, isName) },
  message: { name: isMachineName, message: orNull(isString) },
  /** Only a running machine drains. Its worker gets no jobs, but stays. */
  drain: { name: isMachineName, message: optional(isString) },
  cancelDrain: { name: isMachineName },
  /** Stops a machine in any state, unless it has a job. Its worker and its token end at once. */
  stop: { name: isMachineName, message: optional(isString) },
  /**
   * Removes the record of a machine that is `requested` or `stopping`, and is refused otherwise. A deleted pool is
   * removed with its last machine.
   */
  forget: { name: isMachineName },
  problem: { problem: orNull(isProblem) },
  mismatch: { message: orNull(isString) },
});
export type MachineChange = Checked<typeof isMachineChange>;

/**
 * Applies the changes that the manager of a pool proposes. If one change is refused, none is made, so changes that must
 * not hold each other up belong in separate commands of one proposal. A former manager gets `conflict`.
 */
export const changeMachines = defineLogCommand({
  kind: 'changeMachines',
  fields: {
    pool: isId,
    manager: shape({ node: isNodeId, epoch: isCount }),
    changes: listOf(LIMITS.machineChanges, isMachineChange),
  },
  feature: 'pools',
  scope: null,
  system: 'may',
  apply(changes, command): CommandResult {
    const { state, now } = changes;
    const pool = state.pools.get(command.pool);
    if (pool === undefined) return refuse('notFound', `there is no pool ${command.pool}`);
    const { node, epoch } = command.manager;
    if (pool.manager?.node !== node || pool.manager.epoch !== epoch)
      return refuse('conflict', `${node} no longer manages the pool ${pool.name}`);
    const plan = planChanges(state, pool, command, now.at);
    if (isRefusal(plan)) return plan;
    const reported = command.changes.reduce(withReport, pool);
    if (reported !== pool) changes.put(state.pools, pool.name, reported);
    for (const [key, after] of plan) storeMachine(changes, state.machines.get(key), after);
    if (command.changes.some(({ kind }) => kind === 'bind')) bindEarlyWorkers(changes, pool.name, plan);
    removePoolIfDeleted(changes, pool.name);
    return DONE;
  },
});
type ChangeMachinesCommand = CommandOf<typeof changeMachines>;

/** The changed machines by name, as they will be after the command. A machine that is forgotten has the value null. */
type Plan = Map<string, PoolMachine | null>;

function withReport(pool: Pool, change: MachineChange): Pool {
  if (change.kind === 'problem') return { ...pool, problem: change.problem && toStoredProblem(change.problem) };
  if (change.kind !== 'mismatch') return pool;
  const { mismatch: _, ...rest } = pool;
  return change.message === null ? rest : { ...rest, mismatch: shortenMessage(change.message) };
}

function planChanges(state: ClusterState, pool: Pool, command: ChangeMachinesCommand, at: Timestamp): Plan | Refusal {
  const plan: Plan = new Map();
  let count = state.machines.size;
  for (const change of command.changes) {
    if (change.kind === 'problem' || change.kind === 'mismatch') continue;
    const before = (plan.has(change.name) ? plan.get(change.name) : state.machines.get(change.name)) ?? null;
    if (before !== null && before.pool !== pool.name)
      return refuse('forbidden', `${change.name} belongs to another pool`);
    if (before === null && (change.kind !== 'request' || plan.has(change.name))) continue;
    if (before === null && ++count > LIMITS.machines)
      return refuse('tooManyRequests', `the cluster has ${LIMITS.machines} machines (machines)`);
    const after =
      before === null
        ? requestMachine(pool, change.name, command.manager.node, at)
        : changeMachine(state, before, change, at);
    if (isRefusal(after)) return after;
    if (after !== before) plan.set(change.name, after);
  }
  const bindsMachines = command.changes.some(({ kind }) => kind === 'bind');
  if (!bindsMachines) return plan;
  return refuseSharedId(state, pool.name, plan) ?? plan;
}

function requestMachine(pool: Pool, machine: string, requestedBy: NodeId, at: Timestamp): PoolMachine | Refusal {
  const { name: of, state, revision } = pool;
  if (state !== 'active') return refuse('wrongState', `the pool ${of} is ${state}`);
  return { name: machine, pool: of, revision, state: 'requested', requestedBy, requestedAt: at, changedAt: at };
}

function changeMachine(
  state: ClusterState,
  machine: PoolMachine,
  change: Exclude<MachineChange, { kind: 'problem' | 'mismatch' }>,
  at: Timestamp,
): PoolMachine | null | Refusal {
  const enter = (next: PoolMachine['state'], message?: string): PoolMachine =>
    withMessage({ ...machine, state: next, changedAt: at }, message);
  switch (change.kind) {
    case 'request':
      return machine;
    case 'accept':
      return { ...asAccepted(machine, at), ...(change.id !== undefined && { id: change.id }) };
    case 'bind':
      if ((machine.id ?? change.id) !== change.id)
        return refuse('wrongState', `the machine ${machine.name} has another id`);
      return { ...asAccepted(machine, at), id: change.id, addresses: change.addresses };
    case 'message':
      return withMessage(machine, change.message ?? undefined);
    case 'drain':
      return machine.state === 'running' ? enter('draining', change.message) : machine;
    case 'cancelDrain':
      return machine.state === 'draining' ? enter('running') : machine;
    case 'stop':
      if (machine.state === 'stopping') return machine;
      if (machine.worker !== undefined && (state.allocations.get(machine.worker)?.jobs.size ?? 0) > 0)
        return refuse('wrongState', `the machine ${machine.name} has a job`);
      return enter('stopping', change.message ?? machine.message);
    case 'forget':
      if (machine.state === 'requested' || machine.state === 'stopping') return null;
      return refuse('wrongState', `the machine ${machine.name} is ${machine.state}, and must be stopped first`);
    default:
      return unreachable(change);
  }
}

function refuseSharedId(state: ClusterState, pool: string, plan: Plan): Refusal | null {
  const all = [...machinesOf(state, pool).filter((machine) => !plan.has(machine.name)), ...plan.values()];
  const ids = all.flatMap((machine) => (machine?.addresses === undefined ? [] : [machine.id]));
  return new Set(ids).size === ids.length ? null : refuse('wrongState', 'two machines cannot have the same id');
}

function storeMachine(changes: ChangeSet, before: PoolMachine | undefined, after: PoolMachine | null): void {
  if (after === null) {
    if (before !== undefined) removeMachine(changes, before);
    return;
  }
  putMachine(changes, after);
  if ((after.lostAt ?? after.leftAt) !== undefined) explainInterruptions(changes, after);
  if (after.state === 'stopping') removeMachineWorker(changes, after);
  else if (after.state !== before?.state) updateMachineRunner(changes, after);
}

function explainInterruptions(changes: ChangeSet, machine: PoolMachine): void {
  if (machine.message?.startsWith(NOT_STOPPED) === true) return;
  for (const id of machine.interrupted ?? []) {
    const job = changes.state.jobs.get(id);
    if (job !== undefined) changes.putJob(job, withEndOfMachine(job, machine, changes.now));
  }
}

/** Binds workers with a shared token that were admitted before the engine listed their machines. */
function bindEarlyWorkers(changes: ChangeSet, pool: string, plan: Plan): void {
  const { workerCredentials, tokens } = changes.state;
  const waiting = new Set([...plan.values()].filter((machine) => machine !== null).filter(awaitsWorker));
  const early = [...workerCredentials].filter(
    ([, { token, machine }]) =>
      machine === undefined && token !== undefined && tokens.get(token)?.workers?.pool === pool,
  );
  for (const [id, credential] of early.sort(([a], [b]) => (a < b ? -1 : 1))) {
    const machine = waiting.values().find((candidate) => hostsWorker(candidate, credential));
    if (machine === undefined) continue;
    waiting.delete(machine);
    bindWorker(changes, machine, id);
  }
}

function withMessage({ message: _, ...machine }: PoolMachine, message: string | undefined): PoolMachine {
  return message === undefined ? machine : { ...machine, message: shortenMessage(message) };
}

function toStoredProblem({ kind, message, since, failures, retryAt }: PoolProblem): PoolProblem {
  return { kind, message: shortenMessage(message), since, failures, retryAt };
}

function shortenMessage(message: string): string {
  return message.slice(0, LIMITS.engineMessageLength).toWellFormed();
}
