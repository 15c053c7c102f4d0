import { assert } from '../base/errors.ts';
import type { Outlook } from './batching.ts';
import { Estimates } from './estimates.ts';
import type { Conclusion } from './report.ts';
import { durationOf } from './statistics.ts';
import type { Strategies } from './strategies.ts';
import type { History, Sample, Test } from './test.ts';
import { hasFailure, judge, type Run, type VerdictRules } from './verdicts.ts';

/** A test in one pool. */
export interface Task {
  readonly test: Test;
  readonly samples: readonly Sample[];
  /** Its place in the list of tests. */
  readonly position: number;
  readonly runs: Run[];
  /** The machines on which it has not passed. */
  readonly failedOn: Set<string>;
  usualMs: number | null;
  /** Its runs that wait in the queue. */
  queued: number;
  /** Its runs that are in a batch, which may be waiting. */
  batched: number;
  retries: number;
  losses: number;
}

export interface QueueOptions extends Strategies, VerdictRules {
  readonly tests: readonly Test[];
  readonly history: History;
  readonly startupMs: number;
  readonly batchTests: number;
}

/** The worker that requests a batch, and the others of its pool. */
export interface Demand extends Pick<Outlook, 'workers' | 'runningMs'> {
  readonly machine: string;
  readonly machines: readonly string[];
}

const MIN_TOTAL_RETRIES = 100;

/** Which tests of a pool still have to run, and how often. */
export class PoolQueue {
  readonly tasks: readonly Task[];
  readonly estimates: Estimates;
  readonly #options: QueueOptions;
  readonly #sorted: readonly Task[];
  /** Parts of batches that hung or crashed. They run as they are, the last one first. */
  readonly #parts: (readonly Task[])[] = [];
  #retriesLeft: number;

  constructor(options: QueueOptions) {
    const { tests, history, repetition, sorting, totalRetries } = options;
    this.#options = options;
    this.tasks = tests.map((test, position) => {
      const samples = history(test);
      const counts = { queued: repetition(samples), batched: 0, retries: 0, losses: 0 };
      return { test, samples, position, runs: [], failedOn: new Set(), usualMs: durationOf(samples), ...counts };
    });
    const ranked = this.tasks.map((task) => ({ task, rank: sorting(task.test, task.samples) }));
    this.#sorted = ranked.sort((a, b) => a.rank - b.rank).map(({ task }) => task);
    this.estimates = new Estimates(this.tasks, options.startupMs);
    this.#retriesLeft = totalRetries ?? Math.max(tests.length, MIN_TOTAL_RETRIES);
  }

  /** The number of tests that have no verdict yet. */
  get open(): number {
    return this.tasks.filter(({ queued, batched }) => queued + batched > 0).length;
  }

  /** The next batch in the order of the list, on which tests of one file often rely. Empty: there is none now. */
  take({ machine, machines, ...others }: Demand): readonly Task[] {
    const fits = ({ failedOn }: Task): boolean => !failedOn.has(machine) || machines.every((one) => failedOn.has(one));
    const part = this.#parts.findLastIndex((tasks) => tasks.some(fits));
    if (part !== -1) return this.#parts.splice(part, 1).flat();
    const { estimates } = this;
    const eligible = this.#preferred(this.#sorted.filter((task) => task.queued > 0 && fits(task)));
    if (eligible.length === 0) return [];
    const queue = eligible.map((task) => ({
      task,
      test: task.test,
      samples: task.samples,
      expectedMs: estimates.expectedMs(task),
    }));
    const queuedMs = this.tasks.reduce((sum, task) => sum + this.#neededRuns(task) * estimates.expectedMs(task), 0);
    const chosen = this.#options.batching(queue, { ...others, queuedMs, startupMs: estimates.startupMs });
    assert(chosen.length > 0, 'a batch has at least one test');
    const batch = chosen.slice(0, this.#options.batchTests).map(({ task }) => task);
    for (const task of batch) [task.queued, task.batched] = [task.queued - 1, task.batched + 1];
    return batch.sort((a, b) => a.position - b.position);
  }

  /** Records a result, and queues a retry or drops further runs. */
  complete(task: Task, run: Run, machine: string): void {
    const { passes, dropsUnneeded, retries } = this.#options;
    task.batched -= 1;
    task.runs.push(run);
    if (hasFailure(run)) task.failedOn.add(machine);
    else this.estimates.recordTest(task, run.ms);
    task.usualMs ??= run.ms;
    const isFailing = this.#isFailing(task);
    if (dropsUnneeded && isFailing === (passes === 'all')) task.queued = 0;
    const needsRetry = isFailing && passes === 'any' && task.queued + task.batched === 0;
    if (!needsRetry || task.retries >= retries || this.#retriesLeft === 0) return;
    this.#retriesLeft -= 1;
    task.retries += 1;
    task.queued += 1;
  }

  /** Queues a run again that had no result through no fault of its test. */
  putBack(task: Task): void {
    task.batched -= 1;
    task.queued += 1;
  }

  lose(task: Task): void {
    task.losses += 1;
    if (task.losses <= this.#options.lostRetries) this.putBack(task);
    else task.batched -= 1;
  }

  /** Runs these tests in two halves, to find the one that hangs or crashes. */
  split(tasks: readonly Task[]): void {
    const middle = tasks.length >> 1;
    this.#parts.push(...[tasks.slice(middle), tasks.slice(0, middle)].filter((part) => part.length > 0));
  }

  conclusionOf(task: Task): Conclusion {
    const { passes, lostRetries } = this.#options;
    const lacksRuns = task.queued + task.batched > 0 || task.losses > lostRetries;
    if (this.#isFailing(task)) return lacksRuns && passes === 'any' ? 'incomplete' : 'failed';
    return task.runs.length === 0 || (lacksRuns && passes === 'all') ? 'incomplete' : 'passed';
  }

  #isFailing({ test, runs, failedOn }: Task): boolean {
    return failedOn.size > 0 && judge(test, '', runs, this.#options).some(({ verdict }) => verdict === 'failed');
  }

  /** A preventive repetition waits while there is other work: it is dropped if the run before it passes. */
  #preferred(tasks: readonly Task[]): readonly Task[] {
    const hasFailed = ({ samples, runs }: Task): boolean =>
      runs.length === 0 && samples.some(({ at, passed }) => !passed && at === samples.at(-1)?.at);
    const needed = tasks.filter((task) => this.#neededRuns(task) > 0);
    const first = this.#options.failedFirst ? needed.filter(hasFailed) : [];
    return [first, needed].find((some) => some.length > 0) ?? tasks;
  }

  /** How many of its queued runs take place if all pass. */
  #neededRuns({ queued, batched }: Task): number {
    const { passes, dropsUnneeded } = this.#options;
    if (passes === 'all' || !dropsUnneeded) return queued;
    return batched > 0 ? 0 : Math.min(queued, 1);
  }
}
