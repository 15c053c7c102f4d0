import { assert } from '../base/errors.ts';
import type { Outlook } from './batching.ts';
import { Estimates } from './estimates.ts';
import { failingInTurns } from './hidden-failures.ts';
import type { Conclusion } from './report.ts';
import type { Strategies } from './strategies.ts';
import { SuspectWorkers } from './suspect-workers.ts';
import {
  isWorthRecording,
  membersForRecheck,
  failedPatterns,
  type TaskMember,
  newTask,
  type Task,
  unitsOf,
} from './task.ts';
import { type History, qualifiedName, type Test } from './test.ts';
import { hasFailure, isWhollyQuarantined, judge, type RecordedRun, type VerdictRules } from './verdicts.ts';

export interface QueueOptions extends Strategies, VerdictRules {
  readonly tests: readonly Test[];
  readonly history: History;
  readonly startupMs: number;
  readonly batchTests: number;
  readonly sharesProcess: boolean;
  readonly claimsUnits: boolean;
  readonly excusesBatches: boolean;
  readonly runsUnreached: boolean;
  readonly maxFailures: number;
}

interface WorkerPlace {
  readonly id: string;
  readonly machine: string;
}

/** The worker that requests a batch, and the others of its pool. */
export interface BatchDemand extends Pick<Outlook, 'workers' | 'runningMs' | 'hasStarted'> {
  readonly worker: WorkerPlace;
  /** All workers of the pool, including this one. */
  readonly joined: readonly WorkerPlace[];
  /** Whether a retry should wait for a worker that is about to join. */
  readonly awaitsWorker: boolean;
  readonly deviceType: string;
}

/** The tasks that a batch runs. */
export interface BatchSelection {
  readonly tasks: readonly Task[];
  /**
   * An earlier batch that is repeated for the sake of `tasks`, or null. The results of its other tasks do not count
   * again.
   */
  readonly repeats: readonly Task[] | null;
}

/** Where a task has run. */
export interface Circumstances extends Pick<BatchSelection, 'repeats'> {
  readonly batch: number;
  readonly workerId: string;
  readonly machine: string;
  /** The tasks of the batch if they shared a process, and otherwise null. */
  readonly neighbours: readonly Task[] | null;
  /** Whether the process has ended before it had reported all tests of the task. */
  readonly isCutShort: boolean;
}

const MIN_TOTAL_RETRIES = 100;

/** The reasons against giving a retry to a worker. Each outweighs all those before it. */
const DOUBTS = { suspectWorker: 1, failedOnMachine: 2, failedInWorker: 4, suspectAgain: 8 } as const;

/** Tracks which tests of a pool still have to run, and how often. */
export class PoolQueue {
  readonly estimates: Estimates;
  readonly suspects = new SuspectWorkers();
  readonly #options: QueueOptions;
  readonly #tasks: Task[];
  /**
   * Parts of batches that hung or crashed, and repetitions of batches. Each runs as a batch of its own, the last one
   * first.
   */
  readonly #parts: BatchSelection[] = [];
  #retriesLeft: number;
  /** The types of devices that the run can get in this pool. */
  deviceTypes: readonly string[] = [];

  constructor(options: QueueOptions) {
    const { tests, history, repetition, sorting, totalRetries } = options;
    this.#options = options;
    const ranked = unitsOf(tests, history).map((members) => {
      const task = newTask(
        members,
        members.reduce((most, { samples }) => Math.max(most, repetition(samples)), 0),
      );
      return { task, rank: sorting(members[0].test, task.samples) };
    });
    this.#tasks = ranked.sort((a, b) => a.rank - b.rank).map(({ task }) => task);
    this.estimates = new Estimates(this.members, options.startupMs);
    this.#retriesLeft = totalRetries ?? Math.max(tests.length, MIN_TOTAL_RETRIES);
  }

  /** All tests, in the order of the list. */
  get members(): readonly TaskMember[] {
    return this.#tasks.flatMap(({ members }) => members).sort((a, b) => a.position - b.position);
  }

  /** The tests that have a verdict, in the order of the list. */
  get decided(): readonly TaskMember[] {
    const closed = this.#tasks.filter(({ queued, batched }) => queued + batched === 0);
    return closed.flatMap(({ members }) => members).sort((a, b) => a.position - b.position);
  }

  /** The number of tests that have no verdict yet. */
  get open(): number {
    return this.#tasks.reduce(
      (sum, { queued, batched, members }) => sum + (queued + batched > 0 ? members.length : 0),
      0,
    );
  }

  get hasQueued(): boolean {
    return this.#parts.length > 0 || this.#tasks.some(({ queued }) => queued > 0);
  }

  /** Whether `maxFailures` cases have failed for good. */
  get hasStopped(): boolean {
    return this.#reachesLimit((task) => this.#hasFailedForGood(task));
  }

  /**
   * Returns whether some type of device may suit a task. A device that was lost during the task counts too, so that
   * unplugging it does not skip the task.
   */
  hasDeviceFor({ suits }: Task): boolean {
    return [...this.deviceTypes, ...suits.keys()].some((type) => suits.get(type) !== false);
  }

  expectedMs({ members }: Task): number {
    return members.reduce((sum, member) => sum + this.estimates.expectedMs(member), 0);
  }

  /**
   * Removes the tasks of the next batch from the queue, and returns them by priority. Returns null if there are none
   * now.
   */
  takeBatch(demand: BatchDemand): BatchSelection | null {
    const { worker, joined, awaitsWorker, deviceType, ...others } = demand;
    this.suspects.setPool(
      joined.map(({ id }) => id),
      awaitsWorker,
    );
    const suspects = this.suspects.find();
    const fits = (task: Task): boolean => {
      const { suits, failedOn, uncompletedOn } = task;
      if (suits.size > 0 && [...suits.values()].includes(false))
        return suits.get(deviceType) !== false || !this.hasDeviceFor(task);
      // A task that had no result prefers another worker, so that a broken device cannot use up all of its runs.
      if (uncompletedOn.includes(worker.id))
        return !awaitsWorker && joined.every(({ id }) => uncompletedOn.includes(id));
      if (uncompletedOn.length > 0 || failedOn.size === 0) return true;
      const doubt = this.#doubtAbout(worker, task, suspects);
      if (awaitsWorker && (doubt >= DOUBTS.failedInWorker || suspects.has(worker.id))) return false;
      return joined.every((other) => this.#doubtAbout(other, task, suspects) >= doubt);
    };
    const part = this.#parts.findLastIndex(({ tasks }) => tasks.some(fits));
    if (part !== -1) return this.#parts.splice(part, 1)[0] ?? null;
    // While enough cases are failing to stop the run, only their retries start.
    const mayStop = this.#reachesLimit((task) => task.queued + task.batched > 0 || this.#hasFailedForGood(task));
    const mayStart = (task: Task): boolean => task.queued > 0 && (!mayStop || this.#isFailing(task));
    const eligible = this.#preferred(this.#tasks.filter((task) => mayStart(task) && fits(task)));
    if (eligible.length === 0) return null;
    const queue = eligible.map((task) => ({
      task,
      test: task.members[0].test,
      samples: task.samples,
      expectedMs: this.expectedMs(task),
    }));
    const { batching, batchTests, claimsUnits } = this.#options;
    const queuedMs = this.#tasks.reduce((sum, task) => sum + this.#neededRuns(task) * this.expectedMs(task), 0);
    const chosen = batching(queue, {
      ...others,
      queuedMs,
      startupMs: this.estimates.startupMs,
      canTakeOver: claimsUnits,
    });
    assert(chosen.length > 0, 'a batch has at least one test');
    let tests = 0;
    const tasks = chosen
      .map(({ task }) => task)
      .filter((task, index) => {
        tests += task.members.length;
        return tests <= batchTests || index === 0;
      });
    for (const task of tasks) {
      task.queued -= 1;
      task.batched += 1;
    }
    return { tasks, repeats: null };
  }

  /**
   * Records results, and queues a retry or drops further runs. If a task has failed in a shared process and then passes
   * without its `neighbours`, that batch is repeated: the failure is flaky only if the task passes there too.
   * @param runs the result of each test; some may lack one, as after a crash
   */
  complete(
    task: Task,
    runs: ReadonlyMap<TaskMember, RecordedRun>,
    { batch, workerId, machine, neighbours, repeats, isCutShort }: Circumstances,
  ): void {
    const { passes, dropsUnneeded, retries } = this.#options;
    if (task.neighbours !== null && repeats === null && this.#excusesFailure(runs)) {
      task.passesAlone = true;
      return this.repeat([task], task.neighbours);
    }
    task.batched -= 1;
    if (task.recheck === 'running') {
      task.recheck = 'none';
      if (!runs.entries().some(([member, run]) => isWorthRecording(member, run))) return;
    }
    for (const [member, run] of runs) {
      member.runs.push(run);
      if (!hasFailure(run)) this.estimates.recordTest(member, run.ms);
      member.usualMs ??= run.ms;
    }
    const hasFailed = runs.values().some(hasFailure);
    task.runs.push({ batch, hasFailed });
    if (hasFailed) {
      task.failedOn.add(machine);
      task.failedIn.add(workerId);
    }
    // Failures that the quarantine excuses say nothing about the worker.
    if (!hasFailed || this.#isFailing(task)) this.suspects.recordRun(workerId, hasFailed);
    if (hasFailed && neighbours !== null && neighbours.length > 1) task.neighbours ??= neighbours;
    const isFailing = this.#isFailing(task) || failingInTurns(task.members, this.#options).length > 0;
    if (dropsUnneeded && isFailing === (passes === 'all')) task.queued = 0;
    if (task.queued + task.batched > 0) return;
    if (!isFailing || passes === 'all' || task.retries >= retries || !this.#hasRetryLeft())
      return this.#detachRest(task, isCutShort && hasFailed && !isFailing ? runs : new Map());
    this.#retriesLeft -= 1;
    task.retries += 1;
    task.batched += 1;
    this.#keepLaterSteps(task, runs);
    if (task.passesAlone && task.neighbours !== null) this.repeat([task], task.neighbours);
    else this.putBack(task);
  }

  /** Queues the tasks again whose process may have hidden an error. Passing there is not recorded as an attempt. */
  recheck(): void {
    for (const task of this.#tasks.filter(({ recheck }) => recheck === 'due')) {
      task.recheck = 'none';
      // Wholly quarantined tests that have failed are left out if possible, because they would hide the error again.
      const able = membersForRecheck(task);
      const rest = able.filter(
        (member) => failedPatterns(member).length === 0 || !isWhollyQuarantined(member.test, this.#options),
      );
      const repeated = this.#detach(task, rest.length > 0 ? rest : able) ?? task;
      repeated.recheck = 'running';
      repeated.queued = 1;
      repeated.starts = task.starts;
      const partial = repeated.members.filter((member) => failedPatterns(member).length > 0);
      if (partial.length === 0) continue;
      for (const member of partial) member.omitted.push(failedPatterns(member));
      // The task runs alone, because a pattern would also match the cases of other units.
      repeated.queued = 0;
      repeated.batched = 1;
      this.#parts.push({ tasks: [repeated], repeats: null });
    }
  }

  /** Queues a run again that had no result through no fault of its tests. */
  putBack(task: Task): void {
    task.batched -= 1;
    task.queued += 1;
  }

  /** Handles a run whose worker was lost. It is queued again, up to `lostRetries` times. */
  lose(task: Task, repeats: BatchSelection['repeats']): void {
    task.losses += 1;
    if (task.losses > this.#options.lostRetries) task.batched -= 1;
    else if (repeats === null) this.putBack(task);
    else this.repeat([task], repeats);
  }

  /**
   * Queues a run again that had no result.
   * @returns false if the task has already had `uncompletedRetries` such runs
   */
  retryUncompleted(task: Task, workerId: string): boolean {
    if (task.uncompletedOn.length >= (this.#options.uncompletedRetries ?? 0)) return false;
    task.uncompletedOn.push(workerId);
    this.putBack(task);
    return true;
  }

  /**
   * Runs these tasks again with their whole suites. Queued tasks for other parameters of the same methods join them,
   * because each would otherwise run the suite again.
   */
  repeatWithSuite(tasks: readonly Task[]): void {
    const methodOf = ({ members: [{ test }] }: Task): string => `${test.group}#${test.method ?? ''}`;
    const methods = new Set(tasks.map(methodOf));
    const joining = this.#tasks.filter((task) => task.queued > 0 && task.batched === 0 && methods.has(methodOf(task)));
    for (const task of joining) {
      task.queued -= 1;
      task.batched += 1;
    }
    const all = [...tasks, ...joining];
    for (const task of all) task.runsWithSuite = true;
    this.#parts.push({ tasks: all, repeats: null });
  }

  /** Runs these tasks in two halves, to find the one that hangs or crashes. */
  split(tasks: readonly Task[], repeats: BatchSelection['repeats']): void {
    const middle = tasks.length >> 1;
    const halves = [tasks.slice(middle), tasks.slice(0, middle)].filter((half) => half.length > 0);
    this.#parts.push(...halves.map((half) => ({ tasks: half, repeats })));
  }

  /** Queues a repetition of an earlier batch to retry these tasks. Tasks that already wait for that batch join them. */
  repeat(tasks: readonly Task[], batch: readonly Task[]): void {
    const index = this.#parts.findIndex(
      (part) => part.repeats === batch && !part.tasks.some((task) => tasks.includes(task)),
    );
    const waiting = index === -1 ? [] : this.#parts.splice(index, 1).flatMap((part) => part.tasks);
    this.#parts.push({ tasks: [...waiting, ...tasks], repeats: batch });
  }

  /** Returns one conclusion for each task. */
  conclusions(): readonly Conclusion[] {
    const { passes } = this.#options;
    const isOpen = this.open > 0;
    return this.#tasks.map((task) => {
      if (this.#isFailing(task)) return this.#hasFailedForGood(task) ? 'failed' : 'incomplete';
      const lacksResult =
        task.recheck === 'running' ||
        (task.recheck === 'due' && isOpen) ||
        task.members.some(({ runs }) => runs.length === 0);
      return lacksResult || (this.#lacksRuns(task) && passes === 'all') ? 'incomplete' : 'passed';
    });
  }

  /** Returns the sum of the `DOUBTS` about the retry of a task in a worker. */
  #doubtAbout({ id, machine }: WorkerPlace, { failedIn, failedOn }: Task, suspects: ReadonlySet<string>): number {
    // A flaky test that has failed in the only sound worker must not spend all its retries in broken ones.
    const hasTriedBoth = !failedIn.isDisjointFrom(suspects) && !failedIn.isSubsetOf(suspects);
    const suspicion = hasTriedBoth && this.suspects.failsMostly(id) ? DOUBTS.suspectAgain : DOUBTS.suspectWorker;
    return (
      (suspects.has(id) ? suspicion : 0) +
      (failedOn.has(machine) ? DOUBTS.failedOnMachine : 0) +
      (failedIn.has(id) ? DOUBTS.failedInWorker : 0)
    );
  }

  /** Broken workers fail fast, and could use up the retries. So the default limit does not apply while one is suspect. */
  #hasRetryLeft(): boolean {
    return this.#retriesLeft > 0 || (this.#options.totalRetries === null && this.suspects.find().size > 0);
  }

  /** Keeps the results of the steps that have passed after the last failure of a unit, so that a retry leaves them out. */
  #keepLaterSteps(task: Task, runs: ReadonlyMap<TaskMember, RecordedRun>): void {
    const last = task.members.findLastIndex((member) => {
      const run = runs.get(member);
      if (member.test.isStep !== true || run === undefined || hasFailure(run)) return true;
      // A case that has failed earlier and was skipped now is still a failure.
      return this.#failedCases(member.test, member.runs).length > 0;
    });
    const later = this.#detach(task, task.members.slice(last + 1));
    if (later !== null) later.queued = 0;
  }

  /**
   * Makes a unit of its own from the tests that never ran, because an earlier test of their unit always crashed.
   * @param excused the results of a run whose crash the quarantine excuses. The tests that have passed there run again
   *   with the others, because a hook that follows the unit's tests may check them together.
   */
  #detachRest(task: Task, excused: ReadonlyMap<TaskMember, RecordedRun>): void {
    const rest = task.members.filter((member) => {
      const run = excused.get(member);
      return member.runs.length === 0 || (run !== undefined && !hasFailure(run) && member.test.isStep !== true);
    });
    const detached = this.#options.runsUnreached ? this.#detach(task, rest) : null;
    if (detached === null) return;
    // The batch of these tests then counts as a retry, so they do not find what the crash has left.
    detached.starts = task.starts;
    // A pass in a process that did not reach its end must not excuse a failure or a loss of the further run.
    for (const { runs } of detached.members) if (!runs.some(hasFailure)) runs.length = 0;
  }

  /**
   * Moves some tests of a task into a new, queued task. Returns null and does nothing if they are none or all of its
   * tests.
   */
  #detach(task: Task, members: readonly TaskMember[]): Task | null {
    const [first, ...others] = members;
    const [kept, ...rest] = new Set(task.members).difference(new Set(members));
    if (first === undefined || kept === undefined) return null;
    task.members = [kept, ...rest];
    const detached = newTask([first, ...others], 1);
    this.#tasks.push(detached);
    return detached;
  }

  #isFailing({ members, failedOn }: Task): boolean {
    return failedOn.size > 0 && members.some(({ test, runs }) => this.#failedCases(test, runs).length > 0);
  }

  #lacksRuns({ queued, batched, losses }: Task): boolean {
    return queued + batched > 0 || losses > this.#options.lostRetries;
  }

  /** Returns whether no further run can excuse a failing task. */
  #hasFailedForGood(task: Task): boolean {
    return this.#options.passes === 'all' || !this.#lacksRuns(task);
  }

  /** Returns whether the tasks that `counts` selects have at least `maxFailures` failed cases. */
  #reachesLimit(counts: (task: Task) => boolean): boolean {
    const { maxFailures } = this.#options;
    if (maxFailures === Infinity) return false;
    const members = this.#tasks.flatMap((task) => (task.failedOn.size > 0 && counts(task) ? task.members : []));
    return members.flatMap(({ test, runs }) => this.#failedCases(test, runs)).length >= maxFailures;
  }

  #excusesFailure(runs: ReadonlyMap<TaskMember, RecordedRun>): boolean {
    return runs.entries().some(([{ test, runs: before }, run]) => {
      const after = new Set(this.#failedCases(test, [...before, run]));
      return this.#failedCases(test, before).some((name) => !after.has(name));
    });
  }

  #failedCases(test: Test, runs: readonly RecordedRun[]): readonly string[] {
    return judge(test, '', runs, this.#options).flatMap((report) =>
      report.verdict === 'failed' ? qualifiedName(report) : [],
    );
  }

  /**
   * Returns the tasks that should start first. A preventive repetition waits while there is other work, because it is
   * dropped if the run before it passes.
   */
  #preferred(tasks: readonly Task[]): readonly Task[] {
    const hasFailed = ({ samples, runs }: Task): boolean =>
      runs.length === 0 && samples.some(({ at, passed }) => !passed && at === samples.at(-1)?.at);
    const needed = tasks.filter((task) => this.#neededRuns(task) > 0);
    const first = this.#options.failedFirst ? needed.filter(hasFailed) : [];
    return [first, needed].find((some) => some.length > 0) ?? tasks;
  }

  /** Returns how many of a task's queued runs take place if all of them pass. */
  #neededRuns({ queued, batched }: Task): number {
    const { passes, dropsUnneeded } = this.#options;
    if (passes === 'all' || !dropsUnneeded) return queued;
    return batched > 0 ? 0 : Math.min(queued, 1);
  }
}
