import { assert } from '../base/errors.ts';
import { shorten } from '../base/text.ts';
import { type BatchOutcome, resultsOf, withNoteOnNeighbours } from './batch-outcome.ts';
import { DividedFailures } from './divided-failures.ts';
import { failingInTurns, noteEvidence, unconfirmedMembers } from './hidden-failures.ts';
import { PoolQueue, type QueueOptions, type BatchSelection } from './pool-queue.ts';
import type { BatchReport, CaseReport, Conclusion, Report } from './report.ts';
import { DEFAULT_STRATEGIES, type Strategies } from './strategies.ts';
import { type BatchRest, unitsToTake } from './take-over.ts';
import { isWorthRecording, membersForRecheck, type TaskMember, type Task } from './task.ts';
import type { CaseResult, History, Test, TestResult } from './test.ts';
import { hasFailure, judge, numberRepeated, type VerdictRules } from './verdicts.ts';

export interface SchedulerOptions extends Partial<Strategies> {
  /** The tests to run. Their ids must be unique. */
  readonly tests: readonly Test[];
  readonly history?: History;
  /** The names of the pools, each of which runs all tests. Default: one pool with an empty name. */
  readonly pools?: readonly string[];
  /** A first guess of the time that the framework needs for each batch besides its tests. */
  readonly startupMs?: number;
  /** The maximum number of tests in one batch, unless a single unit has more. */
  readonly batchTests?: number;
  /**
   * Whether a unit can make others of its batch fail. If so, a failure is flaky only if the test passes in the same
   * batch again.
   */
  readonly sharesProcess?: boolean;
  /** Whether workers can give up the units of a batch that have not started: see `findTakeOver`. */
  readonly claimsUnits?: boolean;
  /** If false, a failure of a batch that no test explains is never flaky. */
  readonly excusesBatches?: boolean;
  /** If false, the tests of a unit do not run if an earlier one always ends their process. */
  readonly runsUnreached?: boolean;
  /** If true, the run is incomplete until `finishCheck` is called. */
  readonly hasFinalCheck?: boolean;
  /** If false, no retry waits for a worker that is still starting. */
  readonly awaitsStartingWorkers?: boolean;
  /** No batch starts once this many cases of a pool have failed in all their retries. It must be at least 1. */
  readonly maxFailures?: number;
  readonly isQuarantined?: VerdictRules['isQuarantined'];
  /** Called for a run that is repeated within `uncompletedRetries`, and which the report therefore lacks. */
  readonly onUncompleted?: (cases: readonly CaseResult[], worker: Worker) => void;
}

/** A job or process that runs one batch at a time. */
export interface Worker {
  readonly id: string;
  readonly machine: string;
  readonly pool: string;
  /** The type of the worker's device. Devices of one type are suited to the same tests. */
  readonly deviceType?: string | undefined;
}

/** The tests that a worker runs with one start of the framework. */
export interface Batch {
  readonly index: number;
  readonly worker: Worker;
  /** The tests in the order in which they are to run. */
  readonly tests: readonly Test[];
  /** The number of units that these tests form. */
  readonly units: number;
  /** Whether some of the tests have run before. They must not find the files that they left then. */
  readonly isRetry: boolean;
  readonly startMs: number;
  readonly expectedMs: number;
}

/** The units that an idle worker may take from a running batch: from `first` to its `last`, counted from 0. */
export interface TakeOver {
  readonly batch: Batch;
  readonly first: number;
  readonly last: number;
}

interface RunningBatch extends BatchSelection {
  /** The tasks in the order in which they run, without those that other workers have taken over. */
  tasks: readonly Task[];
  /** All tasks that the batch began with, including those that were taken over or only accompany a repetition. */
  readonly all: readonly Task[];
  dueMs: number;
  /** When others may next try to take units over. */
  offeredFromMs: number;
  /** How long the framework had been starting before the batch began. */
  readonly startedMs: number;
  /** How many of the tasks have ended, and since when. It is null while the batch is not known to have begun. */
  progress: { readonly ended: number; readonly sinceMs: number } | null;
}

/** For how long after the first batch a retry waits for a worker that is still starting. The first one may be broken. */
const STARTING_WORKER_MS = 2 * 60_000;

const DEFAULTS = {
  history: () => [],
  startupMs: 0,
  batchTests: Infinity,
  sharesProcess: false,
  claimsUnits: false,
  excusesBatches: true,
  runsUnreached: true,
  maxFailures: Infinity,
  isQuarantined: () => false,
};

/** Decides which tests a worker runs next, and what their results mean. It has no clock and does no I/O. */
export class Scheduler {
  readonly #options: QueueOptions;
  readonly #pools: Map<string, PoolQueue>;
  readonly #workers = new Set<Worker>();
  readonly #running = new Map<Batch, RunningBatch>();
  readonly #batches: BatchReport[] = [];
  readonly #errors: CaseReport[] = [];
  readonly #divided: DividedFailures;
  readonly #onUncompleted: SchedulerOptions['onUncompleted'];
  readonly #startingWorkerMs: number;
  #awaitsCheck: boolean;

  constructor({ pools = [''], hasFinalCheck = false, onUncompleted, ...options }: SchedulerOptions) {
    this.#startingWorkerMs = options.awaitsStartingWorkers === false ? 0 : STARTING_WORKER_MS;
    this.#onUncompleted = onUncompleted;
    this.#options = { ...DEFAULT_STRATEGIES, ...DEFAULTS, ...options };
    this.#awaitsCheck = hasFinalCheck;
    this.#pools = new Map(pools.map((name) => [name, new PoolQueue(this.#options)]));
    this.#divided = new DividedFailures(this.#options);
  }

  /** Returns the number of tests that have no verdict yet, in one pool or in all. */
  open(pool?: string): number {
    return pool === undefined
      ? this.#pools.values().reduce((sum, { open }) => sum + open, 0)
      : this.#queueOf(pool).open;
  }

  /** Returns whether `maxFailures` is reached, so that the open tests will not run. */
  hasStopped(): boolean {
    return this.#pools.values().some((queue) => queue.hasStopped);
  }

  /** Adds a pool, in which all tests run too. Adding it again has no effect. */
  addPool(name: string): void {
    if (!this.#pools.has(name)) this.#pools.set(name, new PoolQueue(this.#options));
  }

  /** Returns whether tests of this pool wait for a worker. */
  hasQueued(pool: string): boolean {
    return this.#queueOf(pool).hasQueued;
  }

  /** Sets the types of devices that a pool can get. A test that is not meant for one type waits for the others. */
  setDeviceTypes(pool: string, deviceTypes: readonly string[]): void {
    this.#queueOf(pool).deviceTypes = deviceTypes;
  }

  /** Returns whether a worker seems broken. */
  isSuspect({ id, pool }: Worker): boolean {
    return this.#queueOf(pool).suspects.find().has(id);
  }

  /** Adds a worker to its pool. */
  join(worker: Worker): void {
    this.#workers.add(worker);
  }

  /** Removes a worker. Retries that waited for its machine may then go to other workers. */
  leave(worker: Worker): void {
    this.#workers.delete(worker);
  }

  /**
   * Returns the next batch for a worker, or null if there is nothing for it until a batch finishes or a worker leaves.
   * @param starting the number of workers that are about to join its pool
   * @param startedMs how long the framework has taken to start, if it is already waiting for this batch
   */
  next(worker: Worker, now: number, starting = 0, startedMs: number | null = null): Batch | null {
    if (this.hasStopped()) return null;
    const { machine, pool, deviceType = '' } = worker;
    const queue = this.#queueOf(pool);
    const joined = [...this.#workers].filter((other) => other.pool === pool);
    const runningMs = this.#runningIn(pool).map(([, running]) => restOf(running, queue, now).ms);
    const hasStarted = startedMs !== null;
    const workers = joined.length + starting;
    const selection = queue.takeBatch({
      worker,
      joined,
      awaitsWorker: starting > 0 && now < (this.#batches[0]?.startMs ?? now) + this.#startingWorkerMs,
      deviceType,
      workers,
      runningMs,
      hasStarted,
    });
    if (selection === null) return null;
    const { sharesProcess, claimsUnits } = this.#options;
    // If units can be taken over and share no process, they keep the order of priority, because short units at the end
    // are easier to take over. Otherwise they run in the order of the list, as they would with the framework alone.
    const inOrder = <Item>(items: readonly Item[], positionOf: (item: Item) => number): readonly Item[] =>
      claimsUnits && !sharesProcess ? items : items.toSorted((a, b) => positionOf(a) - positionOf(b));
    const tasks = inOrder(selection.tasks, positionOfTask);
    const all = inOrder([...new Set([...(selection.repeats ?? []), ...tasks])], positionOfTask);
    const startupMs = hasStarted ? 0 : queue.estimates.startupMs;
    const batch = {
      index: this.#batches.length,
      worker,
      tests: inOrder(all.flatMap(membersToRun), ({ position }) => position).map(({ test }) => test),
      units: all.length,
      isRetry: all.some(({ starts }) => starts > 0),
      startMs: now,
      expectedMs: all.reduce((sum, task) => sum + queue.expectedMs(task), startupMs),
    };
    for (const task of tasks) task.starts += 1;
    this.#running.set(batch, {
      ...selection,
      tasks,
      all,
      dueMs: now + batch.expectedMs,
      offeredFromMs: now + startupMs,
      // N processes that start together on a machine take 1 to N times as long as a later one. The square root is the
      // geometric mean of these bounds.
      startedMs: (startedMs ?? 0) / Math.sqrt(joined.filter((other) => other.machine === machine).length || 1),
      progress: hasStarted ? { ended: 0, sinceMs: now } : null,
    });
    this.#batches.push(reportOf(batch, { endMs: now, failed: 0, end: 'stopped' }));
    return batch;
  }

  /**
   * Reports the results so far of a running batch. This is optional, and lets the scheduler divide the work better.
   * Only the results that are passed to `finish` count for verdicts.
   */
  noteProgress(batch: Batch, results: BatchOutcome['results'], now: number): void {
    const running = this.#running.get(batch);
    if (running === undefined) return;
    const ended = running.tasks.filter(({ members }) => members.every(({ test }) => results.has(test.id))).length;
    if (ended > (running.progress?.ended ?? 0)) running.progress = { ended, sinceMs: now };
  }

  /**
   * Returns units that are worth taking from another worker, for a worker to which `next` has given nothing. The answer
   * changes with time. The caller must find out how many of these units have not started, keep them from starting, and
   * call `release`.
   */
  findTakeOver({ pool }: Worker, now: number): TakeOver | null {
    if (!this.#options.claimsUnits) return null;
    const queue = this.#queueOf(pool);
    const longestFirst = this.#runningIn(pool)
      .map(([batch, running]) => ({ batch, running, rest: restOf(running, queue, now) }))
      .sort((a, b) => b.rest.ms - a.rest.ms);
    for (const { batch, running, rest } of longestFirst) {
      const { tasks, repeats, offeredFromMs } = running;
      if (repeats !== null || now < offeredFromMs) continue;
      const count = unitsToTake(rest, queue.estimates.startupMs);
      if (count === 0) continue;
      running.offeredFromMs = Infinity;
      return { batch, first: tasks.length - count, last: tasks.length - 1 };
    }
    return null;
  }

  /**
   * Queues the last units of a batch again. It must be called before `finish`.
   * @returns the tests that the batch keeps
   */
  release(batch: Batch, units: number, now: number): readonly Test[] {
    const running = this.#running.get(batch);
    assert(running !== undefined && units < running.tasks.length, 'a running batch keeps its first unit');
    const queue = this.#queueOf(batch.worker.pool);
    for (const task of running.tasks.slice(running.tasks.length - units)) {
      task.starts -= 1;
      queue.putBack(task);
      if (running.dueMs > now) running.dueMs = Math.max(running.dueMs - queue.expectedMs(task), now);
    }
    running.tasks = running.tasks.slice(0, running.tasks.length - units);
    // If no unit was released, the batch is either at its last unit or has not begun. Asking less and less often suits
    // both cases.
    running.offeredFromMs = units > 0 ? now : now + (now - batch.startMs);
    const kept = new Set(running.tasks.flatMap(({ members }) => members.map(({ test }) => test.id)));
    return batch.tests.filter(({ id }) => kept.has(id));
  }

  /**
   * Records the outcome of a batch. A second outcome of the same batch is ignored.
   * @returns the cases that have failed in the batch
   */
  finish(batch: Batch, outcome: BatchOutcome, now: number): readonly CaseResult[] {
    const running = this.#running.get(batch);
    if (running === undefined) return [];
    this.#running.delete(batch);
    const { index, worker, startMs } = batch;
    const { tasks, repeats, all } = running;
    const queue = this.#queueOf(worker.pool);
    const found = new Map(
      tasks.map((task) => [task, resultsOf(task, outcome, { tasks: tasks.length, ms: now - startMs })]),
    );
    const isWhole = ({ members }: Task): boolean => members.every(({ test }) => outcome.results.has(test.id));
    // A unit that has crashed is no neighbour, because it would keep those after it from running. Units that were taken
    // over are neighbours, because the process had loaded them.
    const neighbours = this.#options.sharesProcess ? all.filter((task) => !found.has(task) || isWhole(task)) : null;
    // Tests that have passed in a process that was too slow are unconfirmed without its exit code. They run again in
    // halves, each of which is likely to end in time.
    const wasTooSlow = outcome.end === 'timedOut' && !outcome.hasFailed && outcome.mayHideError === true;
    const hasPassed = (task: Task): boolean => found.get(task)?.values().some(hasFailure) === false;
    const unconfirmed = wasTooSlow && repeats === null && !tasks.every(isWhole) ? tasks.filter(hasPassed) : [];
    for (const task of unconfirmed) found.delete(task);
    queue.split(unconfirmed, null);
    for (const task of this.#handOver(worker, tasks, outcome)) found.delete(task);
    for (const task of this.#retryWithoutResult(batch, found, outcome)) found.delete(task);
    for (const task of all)
      noteEvidence(
        task.members,
        (member) => found.get(task)?.get(member) ?? outcome.results.get(member.test.id),
        outcome,
      );
    const results: TestResult[] = [];
    for (const [task, own] of found) {
      if (own === null) continue;
      const noted = Array.from(own, ([member, result]) => {
        return [member, { ...(task.passesAlone ? withNoteOnNeighbours(result) : result), batch: index }] as const;
      });
      for (const [, result] of noted) results.push(result);
      queue.complete(task, new Map(noted), {
        batch: index,
        workerId: worker.id,
        machine: worker.machine,
        neighbours,
        repeats,
        isCutShort: task.members.some(({ test }) => !outcome.results.has(test.id)),
      });
    }
    const missing = tasks.filter((task) => found.get(task) === null);
    if (missing.length > 0) this.#runAgain(batch, running, missing, outcome);
    else if (repeats === null && tasks.every(isWhole))
      queue.estimates.recordStartup(results.reduce((rest, { ms }) => rest - ms, now - startMs + running.startedMs));
    const { end, attachments, error } = outcome;
    const tests = (repeats === null ? tasks : all).reduce((sum, { members }) => sum + members.length, 0);
    const report = reportOf(batch, { endMs: now, failed: results.filter(hasFailure).length, end });
    this.#batches[index] = { ...report, tests, ...(attachments && { attachments }) };
    const failures = results.flatMap(({ cases }) => cases.filter(({ status }) => status === 'failed'));
    if (error !== undefined) failures.push(this.#recordError(index, worker.pool, error));
    const ended = all.filter((task) => isWhole(task) || found.get(task));
    if (end === 'exited' || (end === 'timedOut' && outcome.mayHideError)) noteRechecks(ended, running, outcome);
    if (queue.open > 0 || queue.conclusions().includes('failed') || this.#errors.length > 0) return failures;
    queue.recheck();
    if (queue.open > 0 || queue.conclusions().includes('incomplete')) return failures;
    const neverPassed = failingInTurns(queue.members, this.#options).map(({ id }) => id);
    const cause = `${shorten(neverPassed.join(', '))} ${neverPassed.length === 1 ? 'has' : 'have'} failed in each attempt, although in different cases`;
    if (neverPassed.length > 0)
      failures.push(this.#recordError(index, worker.pool, `${cause}; repair them, or raise --retries`));
    return failures;
  }

  /**
   * Fails the run for a reason outside of its batches. Only the first error is kept, because all workers usually report
   * the same one.
   */
  fail({ pool }: Pick<Worker, 'pool'> & Partial<Worker>, error: string | null): void {
    if (error !== null && this.#errors.length === 0)
      this.#recordError(Math.max(this.#batches.length - 1, 0), pool, error);
  }

  /** Returns whether it is time for the final check. */
  needsCheck(): boolean {
    return this.#awaitsCheck && this.open() === 0 && this.lacksOnlyCheck();
  }

  /** Returns whether a final check is all that is missing for the run to pass. */
  lacksOnlyCheck(): boolean {
    return this.#awaitsCheck && this.#conclusionOfTests() === 'passed';
  }

  /** Omits the final check, because the results have left nothing to check. */
  skipCheck(): void {
    this.#awaitsCheck = false;
  }

  /**
   * Records a check of the whole run, such as that of its coverage.
   * @param error the failure of the check, or null if it has passed
   */
  finishCheck({ pool }: Worker, error: string | null): void {
    this.#awaitsCheck = false;
    if (error !== null) this.#recordError(this.#batches.length - 1, pool, error);
  }

  /** Returns the result that the run would have if it ended now. */
  conclusion(): Conclusion {
    const ofTests = this.#conclusionOfTests();
    return ofTests === 'passed' && this.#awaitsCheck ? 'incomplete' : ofTests;
  }

  /**
   * Returns the tests that could not be repeated without their quarantined cases, whose failures may hide another one.
   */
  unconfirmedQuarantines(): readonly Test[] {
    const members = [...this.#pools.values()].flatMap((queue) => unconfirmedMembers(queue.members, this.#options));
    return members.map(({ test }) => test);
  }

  /** Returns the results so far. */
  report(): Report {
    const pools = [...this.#pools];
    const cases = pools.flatMap(([pool, { members }]) => this.#casesOf(pool, members));
    const tests = pools.flatMap(([pool, { members }]) =>
      members.map(({ test, runs }) => ({
        test,
        pool,
        runs: runs.map((run) => ({ ms: run.ms, passed: !hasFailure(run) })),
      })),
    );
    return { cases, tests, batches: [...this.#batches] };
  }

  /** Returns the results so far, without the tests that may still run. */
  decided(): Pick<Report, 'cases' | 'batches'> {
    const cases = [...this.#pools].flatMap(([pool, { decided }]) => this.#casesOf(pool, decided));
    return { cases, batches: [...this.#batches] };
  }

  #casesOf(pool: string, members: readonly TaskMember[]): readonly CaseReport[] {
    const judged = members.flatMap(({ test, runs }) => judge(test, pool, runs, this.#options));
    return numberRepeated([...judged, ...this.#outsideOfTests().filter((error) => error.pool === pool)]);
  }

  #conclusionOfTests(): Conclusion {
    const all = new Set(this.#pools.values().flatMap((queue) => queue.conclusions()));
    if (all.has('failed') || this.#outsideOfTests().some(({ verdict }) => verdict === 'failed')) return 'failed';
    const lacksPass = this.#pools.values().some(({ members }) => failingInTurns(members, this.#options).length > 0);
    return all.has('incomplete') || lacksPass ? 'incomplete' : 'passed';
  }

  /** Requeues and returns the tasks that are not meant for this worker's device, but may suit another device. */
  #handOver({ pool, deviceType }: Worker, tasks: readonly Task[], { results }: BatchOutcome): readonly Task[] {
    if (deviceType === undefined) return [];
    const queue = this.#queueOf(pool);
    const unsuited = tasks.filter(({ members }) => members.every(({ test }) => results.get(test.id)?.isUnsuited));
    for (const { suits } of tasks) if (!suits.has(deviceType)) suits.set(deviceType, true);
    for (const { suits } of unsuited) suits.set(deviceType, false);
    const waiting = unsuited.filter((task) => queue.hasDeviceFor(task));
    for (const task of waiting) queue.putBack(task);
    return waiting;
  }

  /** Requeues and returns the tasks that have failed only because a result is missing. */
  #retryWithoutResult(
    { worker, tests }: Batch,
    found: ReadonlyMap<Task, ReadonlyMap<TaskMember, TestResult> | null>,
    { results }: BatchOutcome,
  ): readonly Task[] {
    const queue = this.#queueOf(worker.pool);
    const withSuite = new Set(tests.filter(({ runsWithSuite }) => runsWithSuite).map(({ id }) => id));
    const unselected: Task[] = [];
    const uncompleted: Task[] = [];
    for (const [task, own] of found) {
      const failed = [...(own ?? [])].filter(([, result]) => hasFailure(result));
      if (failed.length === 0) continue;
      if (failed.every(([{ test }, result]) => result.needsSuite && !withSuite.has(test.id))) {
        unselected.push(task);
        continue;
      }
      const lacksResult = failed.every(([{ test }, result]) => result.isUncompleted || !results.has(test.id));
      if (!lacksResult || !queue.retryUncompleted(task, worker.id)) continue;
      uncompleted.push(task);
      this.#onUncompleted?.(
        failed.flatMap(([, { cases }]) => cases),
        worker,
      );
    }
    if (unselected.length > 0) queue.repeatWithSuite(unselected);
    return [...unselected, ...uncompleted];
  }

  /** Requeues the tasks that have no result. This does not count as a failure of their tests. */
  #runAgain(batch: Batch, { all, repeats }: RunningBatch, missing: readonly Task[], outcome: BatchOutcome): void {
    const { end, unfinished, results } = outcome;
    const queue = this.#queueOf(batch.worker.pool);
    if (end === 'lost') return missing.forEach((task) => queue.lose(task, repeats));
    if (end === 'stopped') return missing.forEach((task) => queue.putBack(task));
    if (batch.tests.some(({ id }) => id === unfinished?.test && !results.has(id)) && repeats === null) {
      const suspects = missing.filter(({ members }) => members.some(({ test }) => test.id === unfinished?.test));
      queue.split(suspects, null);
      for (const task of missing) if (!suspects.includes(task)) queue.putBack(task);
      return;
    }
    const isExplained = end === 'exited' && (outcome.error !== undefined || results.values().some(hasFailure));
    const next = outcome.hasFailed && !isExplained ? this.#divided.add(batch, missing, outcome) : 'divided';
    if (next === 'repeated') queue.repeat(missing, all);
    else queue.split(missing, missing.some(({ passesAlone }) => passesAlone) ? repeats : null);
  }

  #runningIn(pool: string): readonly (readonly [Batch, RunningBatch])[] {
    return [...this.#running].filter(([{ worker }]) => worker.pool === pool);
  }

  #outsideOfTests(): readonly CaseReport[] {
    return [...this.#errors, ...this.#divided.unexplained()];
  }

  #recordError(index: number, pool: string, output: string): CaseResult {
    const names = { suite: '', name: 'error outside of the tests' };
    const attempt = { status: 'failed', ms: 0, message: output.trim().replace(/\n.*/s, ''), output } as const;
    this.#errors.push({ ...names, test: null, pool, verdict: 'failed', attempts: [{ ...attempt, batch: index }] });
    return { ...names, ...attempt };
  }

  #queueOf(pool: string): PoolQueue {
    const queue = this.#pools.get(pool);
    assert(queue !== undefined, 'a worker belongs to one of the pools');
    return queue;
  }
}

/**
 * Estimates what a running batch has left to do. The more a batch or its current unit is overdue, the longer it is
 * likely to continue.
 */
function restOf({ tasks, dueMs, progress }: RunningBatch, queue: PoolQueue, now: number): BatchRest {
  const [currentMs = 0, ...waitingMs] = tasks.slice(progress?.ended).map((task) => queue.expectedMs(task));
  if (progress === null) return { ms: Math.abs(dueMs - now), waitingMs };
  return { ms: waitingMs.reduce((sum, ms) => sum + ms, Math.abs(progress.sinceMs + currentMs - now)), waitingMs };
}

/**
 * Decides which tasks must run again because their process may have hidden an error. A task that has only accompanied a
 * retry has no recorded run, so it stays due if its result would matter.
 */
function noteRechecks(ended: readonly Task[], { tasks }: RunningBatch, outcome: BatchOutcome): void {
  const { end, results, mayHideError, hasFailed } = outcome;
  const isInDoubt = mayHideError && (hasFailed ?? (end === 'timedOut' || results.values().some(hasFailure)));
  for (const task of ended.filter(({ recheck }) => recheck !== 'running')) {
    const matters = task.members.some((member) => {
      const result = results.get(member.test.id);
      return result === undefined || isWorthRecording(member, result);
    });
    if (!matters) task.recheck = isInDoubt && mayHideError !== 'inUnit' ? 'due' : 'none';
    else if (tasks.includes(task)) task.recheck = isInDoubt && membersForRecheck(task).length > 0 ? 'due' : 'none';
  }
}

/**
 * Returns the tests of a task as the framework is to run them. Omitted cases also stay out of the retries after a
 * recheck, where they would hide its failure again.
 */
function membersToRun({ members, recheck, runsWithSuite }: Task): readonly TaskMember[] {
  if (runsWithSuite) return members.map((member) => ({ ...member, test: { ...member.test, runsWithSuite } }));
  if (recheck !== 'running' && members.every(({ omitted }) => omitted.length === 0)) return members;
  return members.map((member) => ({ ...member, test: { ...member.test, omits: member.omitted.flat() } }));
}

function positionOfTask({ members }: Task): number {
  return members[0].position;
}

function reportOf({ worker, tests, startMs }: Batch, end: Pick<BatchReport, 'endMs' | 'failed' | 'end'>): BatchReport {
  return { worker: worker.id, machine: worker.machine, pool: worker.pool, startMs, tests: tests.length, ...end };
}
