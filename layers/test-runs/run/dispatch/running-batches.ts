import { sleep } from '../../../../src/async/sleep.ts';
import type { BatchOutcome } from '../../../../src/testing/batch-outcome.ts';
import type { Batch, Scheduler, Worker } from '../../../../src/testing/scheduler.ts';
import type { Test } from '../../../../src/testing/test.ts';
import type { TestRunListener } from '../results/run-report.ts';
import type { Workspace } from '../workers/workspace.ts';
import type { Crew } from './crew.ts';
import type { RunningStep } from './running-step.ts';
import { type BatchRequest, DeviceLost, type Steps } from './steps.ts';

/** After this many batches without any result, splitting them further is pointless. */
const SILENT_BATCHES = 100;
/** When enough tests have failed, the other batches get this long to end by themselves, with their usual teardown. */
const STOP_MS = 5000;

interface Dependencies {
  readonly crew: Crew;
  readonly steps: Steps;
  readonly now: () => number;
  readonly onEvent: TestRunListener;
}

/** A batch whose command has not ended, so that other workers may take its last units. */
interface RunningBatch {
  readonly workspace: Workspace;
  /** The tests that stay in the batch. Resolves once the latest takeover by another worker is settled. */
  kept: Promise<readonly Test[]>;
}

/** Runs batches, gives their results to the scheduler, and moves their last units to idle workers. */
export class RunningBatches {
  readonly #dependencies: Dependencies;
  readonly #running = new Map<Batch, RunningBatch>();
  #lastEndMs = 0;
  /** The number of batches that have ended without any result, or null once a batch has reported something. */
  #silentBatches: number | null = 0;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  get size(): number {
    return this.#running.size;
  }

  get lastEndMs(): number {
    return this.#lastEndMs;
  }

  /**
   * Runs a batch on a worker, and gives its outcome to the scheduler.
   * @param waiting the process that has listed the tests, if it waits for this batch
   * @throws WorkerLost
   */
  async run(scheduler: Scheduler, workspace: Workspace, batch: Batch, waiting?: RunningStep): Promise<void> {
    const { crew, steps, now, onEvent } = this.#dependencies;
    const running = { workspace, kept: Promise.resolve(batch.tests) };
    this.#running.set(batch, running);
    const request: BatchRequest = {
      ...batch,
      waiting,
      kept: () => {
        this.#running.delete(batch);
        return running.kept;
      },
      onOutput: (text) => onEvent({ kind: 'output', batch, text }),
      onResults(results) {
        scheduler.noteProgress(batch, results, now());
        onEvent({ kind: 'testsEnded', batch, results });
      },
    };
    const outcome = await steps.batch(workspace, request, crew.signal).catch(async (error: unknown) => {
      await request.kept();
      const results = error instanceof DeviceLost ? error.failures : new Map();
      const failures = scheduler.finish(batch, { end: 'lost', results }, now());
      if (failures.length > 0) onEvent({ kind: 'batchEnded', batch, failures, open: scheduler.open() });
      throw error;
    });
    this.#finish(scheduler, batch, await request.kept(), outcome);
  }

  /** Queues the last units of another worker's batch again, for an idle worker. Returns whether there were any. */
  async takeOver(scheduler: Scheduler, worker: Worker): Promise<boolean> {
    const { crew, now } = this.#dependencies;
    const wanted = scheduler.findTakeOver(worker, now());
    if (wanted === null) return false;
    const running = this.#running.get(wanted.batch);
    if (running === undefined) {
      // The command has not begun yet or has just ended, so no units can be taken over.
      scheduler.release(wanted.batch, 0, now());
      return false;
    }
    const claimed = running.workspace.claim(wanted.first, wanted.last);
    running.kept = claimed.then((units) => scheduler.release(wanted.batch, units, now()));
    await running.kept;
    if ((await claimed) === 0) return false;
    crew.notify();
    return true;
  }

  #finish(scheduler: Scheduler, batch: Batch, kept: readonly Test[], outcome: BatchOutcome): void {
    const { crew, now, onEvent } = this.#dependencies;
    const { results, end } = outcome;
    this.#silentBatches = this.#silentBatches === null || results.size > 0 ? null : this.#silentBatches + 1;
    const givesUp = batch.units === 1 && end !== 'stopped' && (this.#silentBatches ?? 0) >= SILENT_BATCHES;
    const error = givesUp ? { error: 'giving up, because the command reports no results at all' } : {};
    this.#lastEndMs = now();
    const failures = scheduler.finish(batch, { ...outcome, ...error }, now());
    onEvent({ kind: 'testsEnded', batch, results });
    onEvent({ kind: 'batchEnded', batch, failures, open: scheduler.open() });
    if (results.size < kept.length && batch.units > 1 && end !== 'stopped') onEvent({ kind: 'batchSplit' });
    if (givesUp) crew.end();
    else if (scheduler.hasStopped() && scheduler.open() > 0) this.#endSoon();
    crew.notify();
  }

  #endSoon(): void {
    const { crew } = this.#dependencies;
    if (this.#running.size === 0) return crew.end();
    sleep(STOP_MS, { signal: crew.signal }).then(
      () => crew.end(),
      // The sleep rejects only if the run has already ended.
      () => undefined,
    );
  }
}
