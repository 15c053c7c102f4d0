import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { formatDuration } from '../../../src/base/units.ts';
import { ISOLATION_PROBLEM_LABEL } from '../../../src/jobs/isolation.ts';
import { type PoolMachine, PROVEN_MS } from '../../../src/pools/machine.ts';
import type { Pool, PoolProblem } from '../../../src/pools/pool.ts';
import { NOT_STOPPED } from '../../../src/pools/problem.ts';
import type { MachineChange } from '../../../src/state/member.ts';
import type { RunnerRecord } from '../../../src/state/index.ts';
import type { Driver, EngineMachine } from '../../pools/index.ts';
import { DEADLINE_MARGIN_MS } from '../../worker/remote/worker-config.ts';
import { MANAGER_LIMITS, MANAGER_TIMES } from './limits.ts';

const HAS_LEFT = 'its worker has left: ';

/**
 * What a manager has observed of a machine, kept only in memory. A new manager starts without these notes, which only
 * makes it wait longer.
 */
export interface MachineNotes {
  /**
   * When the last request for the machine ended, or when this manager first saw its record. Infinite during a request.
   */
  readonly askedAt: Timestamp;
  /** When the engine last listed the machine. Absent if it never has. */
  readonly listedAt?: Timestamp;
  /** The engine's last message about the machine, after its start and before its stop. */
  readonly said?: string;
  /** When the machine's worker began to drain, although the pool had not asked for that. */
  readonly leavingAt?: Timestamp;
  /** Set once the engine has confirmed a stop. */
  readonly isStopped?: true;
  /** Set once the machine's failure has been counted against the pool. */
  readonly isCounted?: true;
  /** The latest pauses of the machine's worker. */
  readonly pauses?: readonly NonNullable<RunnerRecord['paused']>[];
}

export interface WatchedMachine {
  readonly machine: PoolMachine;
  /** The machine's worker, or undefined if it has not joined or has left. */
  readonly runner: RunnerRecord | undefined;
  readonly notes: MachineNotes;
}

/** The machines that an engine reported in one list call. */
export interface EngineListing {
  /** When the engine was asked. The state includes all that was committed before its answer. */
  readonly at: Timestamp;
  readonly machines: readonly EngineMachine[];
}

/** Everything that `compareMachines` reads. */
export interface ComparisonInput {
  readonly self: NodeId;
  readonly now: Timestamp;
  readonly pool: Pool;
  readonly driver: Pick<Driver, 'isOnMember' | 'isAnonymous'>;
  /** The records of the pool, oldest first. */
  readonly machines: readonly WatchedMachine[];
  /** The latest list of the engine, or null if it has not answered yet. */
  readonly listing: EngineListing | null;
  /** The ids for which this manager has asked for a stop. */
  readonly stopped: Pick<ReadonlySet<string>, 'has'>;
}

/**
 * Why a machine is removed. `failed` and `refused` make the pool back off from requesting machines. `suspect`: a job
 * may have broken the machine. `ended`: nothing has failed.
 */
type Outcome = 'failed' | 'refused' | 'suspect' | 'ended';

export interface PoolFailure extends Pick<PoolProblem, 'kind' | 'message'> {
  /**
   * Where the failure comes from. `list`: from listing the engine's machines, so a later successful listing can clear
   * it. `job`: a job may have caused it, so it must not delay other jobs.
   */
  readonly source: 'list' | 'job' | 'other';
}

/** Something that the manager must do to bring its records and the engine into agreement. */
export type MachineStep =
  /** Repeat a request whose outcome is unknown. */
  | { readonly kind: 'start'; readonly name: string }
  /** Start the worker of an anonymous machine that runs and has none yet. */
  | { readonly kind: 'startWorker'; readonly name: string; readonly id: string }
  | { readonly kind: 'record'; readonly change: MachineChange }
  /** Drain the machine, and stop it once it is idle. */
  | { readonly kind: 'remove'; readonly name: string; readonly reason: string; readonly outcome: Outcome }
  | { readonly kind: 'report'; readonly failure: PoolFailure }
  /** Ask the engine to stop a machine. `machine` names the record that waits for this stop. */
  | { readonly kind: 'stop'; readonly target: Pick<EngineMachine, 'id' | 'name'>; readonly machine?: string };

/** Compares the records of a pool with its workers and the engine's list, in both directions. */
export function compareMachines(input: ComparisonInput): readonly MachineStep[] {
  const listed = input.listing?.machines ?? [];
  const isAnonymous = input.driver.isAnonymous === true;
  const unclaimed = Map.groupBy(listed, ({ id, name }) => (isAnonymous ? id : (name ?? id)));
  const claim = (key: string | undefined): readonly EngineMachine[] => {
    const entries = unclaimed.get(key ?? '') ?? [];
    unclaimed.delete(key ?? '');
    return entries;
  };
  const claimed = input.machines.map(({ machine }) => claim(isAnonymous ? machine.id : machine.name));
  const fresh = [...unclaimed.values()]
    .flat()
    .filter(({ id, state }) => state !== 'stopping' && !input.stopped.has(id))
    .sort((a, b) => Number(isAlive(b)) - Number(isAlive(a)));
  const unbound = input.machines.filter(({ machine }) => isAnonymous && machine.id === undefined).sort(compareClaims);
  const found = new Map(unbound.map((watched, at) => [watched, claim(fresh[at]?.id)]));
  const steps = input.machines.flatMap((watched, at) =>
    machineSteps(input, watched, found.get(watched) ?? claimed[at] ?? []),
  );
  return [...steps, ...[...unclaimed.values()].flat().map((entry) => stop(entry))];
}

/**
 * Orders the records that compete for a new anonymous machine. Requests that the engine has accepted come first: they
 * are not repeated, so they must not be left without a machine. The other requests follow newest first, because the
 * engine's answer to the newest may still be in flight.
 */
function compareClaims(a: WatchedMachine, b: WatchedMachine): number {
  const rankOf = ({ machine }: WatchedMachine): number =>
    machine.acceptedAt === undefined ? 2 : Number(machine.state === 'stopping');
  if (rankOf(a) !== 2 || rankOf(b) !== 2) return rankOf(a) - rankOf(b);
  return Number(b.notes.askedAt > a.notes.askedAt) - Number(b.notes.askedAt < a.notes.askedAt);
}

function machineSteps(
  input: ComparisonInput,
  watched: WatchedMachine,
  entries: readonly EngineMachine[],
): readonly MachineStep[] {
  const { machine } = watched;
  if (machine.state === 'stopping')
    return (
      recordEndReason(input, watched, entries) ?? [
        ...unexpectedEnd(input, watched),
        ...stoppingSteps(input, watched, entries),
      ]
    );
  if (machine.joinedAt === undefined) return startingSteps(input, watched, entries);
  return [...joinedSteps(input, watched, entries), ...surplusCopies(input, watched, entries)];
}

function startingSteps(
  input: ComparisonInput,
  watched: WatchedMachine,
  entries: readonly EngineMachine[],
): readonly MachineStep[] {
  const { now, pool } = input;
  const { machine, notes } = watched;
  const { name } = machine;
  const remove = (outcome: Outcome, reason: string): MachineStep[] => [{ kind: 'remove', name, outcome, reason }];
  const alive = entries.find(({ state }) => state === 'running') ?? entries.find(isAlive);
  if (alive === undefined && entries.length > 0)
    return remove('failed', withEngineMessage('ended before it joined', entries));
  const problem = alive?.state === 'pending' ? alive.problem : undefined;
  if (problem === 'refused') return remove('refused', withEngineMessage('cannot start', entries));
  if (now - machine.requestedAt >= pool.settings.startTimeoutMs) {
    const reason = `did not join within ${formatDuration(pool.settings.startTimeoutMs)}`;
    const url = pool.settings.urls?.join(', ') ?? "the members' addresses (the pool has no url)";
    const isUnheard = alive?.state === 'running' && machine.worker === undefined;
    const advice = isUnheard ? `; check that it can reach ${url}, and read the log of the next machine's worker` : '';
    return remove('failed', withEngineMessage(reason, [...entries, machine]) + advice);
  }
  if (isForeign(input, machine)) {
    const isOverdue = now - notes.askedAt >= MANAGER_TIMES.foreignStartMs;
    return isOverdue ? remove('ended', 'was requested by a member that no longer manages the pool') : [];
  }
  if (alive !== undefined) {
    const { id, state } = alive;
    const needsWorker = input.driver.isAnonymous === true && state === 'running' && machine.worker === undefined;
    const start: MachineStep[] = needsWorker && machine.id === id ? [{ kind: 'startWorker', name, id }] : [];
    const message = withEngineMessage(`the machine ${name} cannot start at present`, entries);
    const report: MachineStep[] = problem
      ? [{ kind: 'report', failure: { kind: problem, message, source: 'list' } }]
      : [];
    return [...changesFromListing(input, machine, alive).map(record), ...start, ...report];
  }
  // An engine with anonymous machines lists nothing while it lacks capacity, but keeps trying, so we wait.
  if (input.driver.isAnonymous === true && machine.id === undefined && machine.state === 'starting') return [];
  if (machine.state === 'starting' || notes.listedAt !== undefined) {
    const isGone = missingMs(input, notes) >= MANAGER_TIMES.listLagMs;
    return isGone ? remove('failed', withEngineMessage('disappeared before it joined', [machine])) : [];
  }
  if (missingMs(input, notes) < MANAGER_TIMES.repeatMs || now < (pool.problem?.retryAt ?? 0)) return [];
  // An engine recognises a retry only if the request is identical, so we cannot retry after the settings changed.
  if (machine.revision !== pool.revision) return remove('ended', 'was requested with earlier settings');
  return pool.state === 'active' ? [{ kind: 'start', name }] : remove('ended', 'is no longer needed');
}

function changesFromListing(
  { driver }: ComparisonInput,
  machine: PoolMachine,
  entry: EngineMachine,
): readonly MachineChange[] {
  const { name } = machine;
  const { id, message = null } = entry;
  const news: MachineChange[] = [];
  if (driver.isAnonymous === true) {
    const addresses = (entry.addresses ?? []).slice(0, LIMITS.machineAddresses).toSorted();
    const isKnown = machine.id === id && machine.addresses?.join() === addresses.join();
    if (!isKnown) news.push({ kind: 'bind', name, id, addresses });
    // Recording the missing message would erase the reason why the machine's worker could not be started.
    if (message === null) return news;
  } else if (machine.state === 'requested' || machine.id === undefined) news.push({ kind: 'accept', name, id });
  return message === (machine.message ?? null) ? news : [...news, { kind: 'message', name, message }];
}

/**
 * Returns the steps for a machine whose worker has joined. A worker that keeps its lease proves that its machine runs,
 * whatever the engine says.
 */
function joinedSteps(
  input: ComparisonInput,
  watched: WatchedMachine,
  entries: readonly EngineMachine[],
): readonly MachineStep[] {
  const { machine, notes } = watched;
  const { name, lostAt } = machine;
  if (lostAt !== undefined) {
    const isListed = !isForeign(input, machine) && (input.listing?.at ?? 0) >= lostAt;
    const isGone = isListed && (entries.length > 0 || notes.listedAt !== undefined) && !entries.some(isAlive);
    if (!isGone && input.now - lostAt < MANAGER_TIMES.lostMs) return [];
    const isFailure = isEarly(input, machine, lostAt);
    const reason = withEngineMessage(isFailure ? 'lost its worker in its first minute' : 'lost its worker', [
      ...entries,
      { message: notes.said },
    ]);
    return [{ kind: 'remove', name, outcome: isFailure ? earlyOutcome(machine) : 'ended', reason }];
  }
  const defect = findDefect(input, watched);
  const outcome = machine.hasWorked === true && machine.lacks === undefined ? 'suspect' : 'failed';
  if (defect !== null) return [{ kind: 'remove', name, outcome, reason: defect }];
  const [entry] = entries;
  if (entry === undefined || machine.id !== undefined) return [];
  return changesFromListing(input, machine, entry)
    .filter(({ kind }) => kind !== 'message')
    .map(record);
}

function findDefect(
  { now }: ComparisonInput,
  { machine, runner, notes: { pauses = [] } }: WatchedMachine,
): string | null {
  // A machine that lacks what the pool declares is defective. Otherwise the pool would grow to its maximum for jobs
  // that none of its machines accepts.
  if (machine.lacks !== undefined) return describeLack(machine.lacks, runner?.labels);
  const { paused } = runner ?? {};
  // Do not wait for `pausedMs` on a draining machine, because a short idle time would remove it first and hide the
  // failure.
  const patienceMs = machine.state === 'draining' ? 0 : MANAGER_TIMES.pausedMs;
  if (paused !== undefined && now - paused.since >= patienceMs) return `cannot run jobs: ${paused.reason}`;
  const recent = pauses.filter(({ since }) => now - since < MANAGER_TIMES.pausesWithinMs);
  return recent.length >= MANAGER_LIMITS.pauses ? `cannot run jobs: ${recent.at(-1)?.reason}` : null;
}

function describeLack(lacks: string, labels: RunnerRecord['labels'] = {}): string {
  const problem = labels[ISOLATION_PROBLEM_LABEL];
  if (problem !== undefined) return `lacks the isolation ${problem}`;
  const own = Object.entries(labels).find(([name]) => lacks.startsWith(`the label ${name}=`));
  return `lacks ${lacks}${own === undefined ? '' : `: it has ${own.join('=')}`}`;
}

/**
 * Returns the steps that record the engine's reason for an end that the pool has not asked for, or null when the
 * machine can be stopped. Interrupted attempts need that reason, and a stop would erase it.
 */
function recordEndReason(
  input: ComparisonInput,
  { machine, notes }: WatchedMachine,
  entries: readonly EngineMachine[],
): readonly MachineStep[] | null {
  const { name, leftAt, interrupted, message = '' } = machine;
  const isRecorded = message.startsWith(HAS_LEFT) || message.startsWith(NOT_STOPPED);
  if (leftAt === undefined || interrupted === undefined || isRecorded || isForeign(input, machine)) return null;
  const mayTellMore = entries.some(({ state }) => state !== 'ended');
  const isAwaited = (input.listing?.at ?? 0) < leftAt + (mayTellMore ? MANAGER_TIMES.lastWordsMs : 0);
  if (isAwaited && input.now - leftAt < MANAGER_TIMES.lostMs) return [];
  return notes.said === undefined ? null : [record({ kind: 'message', name, message: HAS_LEFT + notes.said })];
}

/** Returns the step that counts a failure if the machine's worker left early, before the manager stopped it. */
function unexpectedEnd(input: ComparisonInput, { machine, notes }: WatchedMachine): readonly MachineStep[] {
  const { name, leftAt, lostAt, joinedAt } = machine;
  if (leftAt === undefined || notes.isCounted === true || !isEarly(input, machine, lostAt ?? leftAt)) return [];
  const reason = joinedAt === undefined ? 'ended before it joined' : 'ended in its first minute';
  return [
    {
      kind: 'remove',
      name,
      outcome: earlyOutcome(machine),
      reason: withEngineMessage(reason, [{ message: notes.said }]),
    },
  ];
}

/**
 * Returns the outcome of an early end. If the machine ran a job, that job is suspected and the pool need not back off:
 * a job that kills its machines soon runs out of attempts.
 */
function earlyOutcome({ attempts = 0 }: PoolMachine): Outcome {
  return attempts > 0 ? 'suspect' : 'failed';
}

/**
 * Whether a machine that ends at this time counts as failed. It does not if it has proved to work, or has reached the
 * job count or lifetime in the pool's settings.
 */
function isEarly(
  { pool }: ComparisonInput,
  { joinedAt, hasWorked, attempts = 0 }: PoolMachine,
  endedAt: Timestamp,
): boolean {
  if (joinedAt === undefined) return true;
  if (hasWorked === true) return false;
  const { jobsPerMachine = Infinity, lifetimeMs = Infinity } = pool.settings;
  const plannedMs = lifetimeMs - 2 * DEADLINE_MARGIN_MS;
  return attempts < jobsPerMachine && endedAt - joinedAt < Math.min(PROVEN_MS, plannedMs);
}

/**
 * Returns the stops for duplicates of a machine. When two machines have one name, only one can join, and the engine's
 * id does not show which. So a copy is stopped only if it cannot be the one that joined. Any other copy ends by itself
 * when its token is refused.
 */
function surplusCopies(
  { listing }: ComparisonInput,
  { machine }: WatchedMachine,
  entries: readonly EngineMachine[],
): MachineStep[] {
  const isAfterJoin = (listing?.at ?? 0) > (machine.joinedAt ?? Infinity);
  if (!isAfterJoin || !entries.some(({ state }) => state === 'running')) return [];
  return entries.filter(({ state }) => state === 'ended').map(({ id }) => stop({ id, name: null }));
}

function stoppingSteps(
  input: ComparisonInput,
  watched: WatchedMachine,
  entries: readonly EngineMachine[],
): readonly MachineStep[] {
  const { machine, notes } = watched;
  const { name, id } = machine;
  if (input.driver.isAnonymous === true && id === undefined) {
    // A request for an anonymous machine cannot be withdrawn, so we keep its record until there is a machine to stop,
    // or the wait times out.
    if (entries[0] !== undefined) return [record({ kind: 'bind', name, id: entries[0].id, addresses: [] })];
    const owedMs = machine.acceptedAt === undefined ? input.pool.settings.startTimeoutMs : MANAGER_TIMES.owedMs;
    if (input.now - machine.requestedAt < owedMs) return [];
  }
  if (entries.length > 0) return entries.map((entry) => stop(entry, name));
  // This member cannot stop another member's machine. The worker has lost its credential, so it exits by itself.
  if (isForeign(input, machine)) return [record({ kind: 'forget', name })];
  if (id !== undefined && notes.isStopped !== true)
    return [stop({ id, name: input.driver.isAnonymous ? null : name }, name)];
  const isSettled = notes.listedAt !== undefined || (input.driver.isOnMember === true && id !== undefined);
  const isGone = missingMs(input, notes) > (isSettled ? 0 : lagLeftMs(watched));
  return isGone ? [record({ kind: 'forget', name })] : [];
}

/**
 * Returns how long after the last request the engine's list may still lack the machine. The engine has had the machine
 * since its worker joined, so that part of the lag has already passed.
 */
function lagLeftMs({ machine, notes }: WatchedMachine): number {
  const sinceJoin = notes.askedAt - (machine.joinedAt ?? Infinity);
  return Math.max(0, MANAGER_TIMES.listLagMs - Math.max(0, sinceJoin));
}

/**
 * Returns for how long the lists have lacked a machine. The result is not positive if there is no list since the
 * machine's last request.
 */
function missingMs({ listing }: ComparisonInput, { askedAt, listedAt = 0 }: MachineNotes): number {
  return (listing?.at ?? 0) - Math.max(askedAt, listedAt);
}

/** Whether the machine runs on another member, where this manager's driver cannot reach it. */
function isForeign({ driver, self }: ComparisonInput, { requestedBy }: PoolMachine): boolean {
  return driver.isOnMember === true && requestedBy !== self;
}

function isAlive({ state }: EngineMachine): boolean {
  return state === 'pending' || state === 'running';
}

function stop({ id, name }: Pick<EngineMachine, 'id' | 'name'>, machine?: string): MachineStep {
  return { kind: 'stop', target: { id, name }, ...(machine !== undefined && { machine }) };
}

function record(change: MachineChange): MachineStep {
  return { kind: 'record', change };
}

function withEngineMessage(reason: string, sources: readonly { readonly message?: string | undefined }[]): string {
  const message = sources.find((source) => source.message !== undefined)?.message;
  return message === undefined ? reason : `${reason}: ${message}`;
}
