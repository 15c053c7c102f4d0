import { z } from 'zod';
import type { Index } from '../../../raft/index.ts';
import { Semaphore } from '../../../src/async/semaphore.ts';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { isFinal, type Job } from '../../../src/jobs/job.ts';
import { decodeRecord, type StateRecord } from '../../../src/state/member.ts';
import { TERM_ROWS, termKeysOf } from './job-terms.ts';
import type { EnsureRoom } from './log-room.ts';
import { seal, unseal } from './sealed.ts';
import { type StateOperation, readApplied, type DatabaseRow, type StateDatabase } from './state-database.ts';
import { JOB_RECORDS } from './state-keys.ts';

/**
 * The key of the build's progress. It sorts first in the index, so a program that clears the index removes it before
 * any term.
 */
const PROGRESS_KEY = '#!terms';
const [FINAL_JOBS] = JOB_RECORDS;
const NOTHING = new Uint8Array(0);

/** The most that one step of the build reads. A step delays other writes for a few milliseconds. */
const STEP_JOBS = 128;
const STEP_TERMS = 1024;
const STEP_BYTES = 256 * 1024;
/** The pause after a step as a multiple of its duration. */
const PAUSE_FACTOR = 2;

/** The progress of the build. `from` is the first key that the phase has not handled. */
const progressSchema = z.discriminatedUnion('phase', [
  z.object({ phase: z.literal('removing'), from: z.string() }),
  z.object({ phase: z.literal('adding'), from: z.string() }),
  z.object({ phase: z.literal('complete') }),
]);
type Progress = z.output<typeof progressSchema>;

const storedSchema = z.object({ applied: z.int(), progress: progressSchema });

interface TermIndexDependencies {
  readonly database: StateDatabase;
  readonly ensureRoom: EnsureRoom;
}

/**
 * Keeps the rows of job-terms.ts in step with the final jobs. Version 0.4.0 ignores these rows, and snapshots lack
 * them, so they are built in the background while the node works.
 * Each batch stores the progress of the build together with the applied index. If that index differs from the
 * database's, an earlier version has written since, and the build starts again.
 */
export class TermIndex {
  readonly #dependencies: TermIndexDependencies;
  /** A step of the build must not overlap a write, or it could add the terms of a job that the write purges. */
  readonly #turns = new Semaphore(1);
  readonly #stopping = new AbortController();
  #progress: Progress;
  #building: Promise<void> = Promise.resolve();

  private constructor(dependencies: TermIndexDependencies, progress: Progress) {
    this.#dependencies = dependencies;
    this.#progress = progress;
  }

  static async open(dependencies: TermIndexDependencies): Promise<TermIndex> {
    return new TermIndex(dependencies, await readProgress(dependencies.database));
  }

  /** Whether every final job has its rows. */
  get isComplete(): boolean {
    return this.#progress.phase === 'complete';
  }

  /** Builds what is missing, until the index is complete or `stop` is called. */
  start(onFailure: (error: unknown) => void): void {
    this.#building = this.#build().catch(onFailure);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#building;
  }

  /** Runs a write of records, from its first read to its batch, between two steps of the build. */
  inTurn(write: () => Promise<void>): Promise<void> {
    return this.#turns.run(write);
  }

  /**
   * Adds the term changes of these records, and the build's progress, to a batch.
   * @param formerJobs the result of `readFormerJobs`
   */
  addOperations(
    operations: StateOperation[],
    records: Iterable<StateRecord>,
    formerJobs: ReadonlyMap<string, Job>,
    applied: Index,
  ): void {
    for (const former of formerJobs.values()) {
      if (isFinal(former)) for (const key of termKeysOf(former)) operations.push({ type: 'del', key });
    }
    for (const { table, value } of records) if (table === 'job' && value !== null) addTerms(operations, value);
    operations.push(putProgress(this.#progress, applied));
  }

  async #build(): Promise<void> {
    const { signal } = this.#stopping;
    while (!this.isComplete && !signal.aborted) {
      const began = performance.now();
      await this.#turns.run(() => this.#step());
      await sleepOrAbort((performance.now() - began) * PAUSE_FACTOR, { signal, ref: false });
    }
  }

  async #step(): Promise<void> {
    const { database, ensureRoom } = this.#dependencies;
    const operations: StateOperation[] = [];
    const progress = await advance(database, this.#progress, operations);
    operations.push(putProgress(progress, await readApplied(database)));
    await ensureRoom();
    await database.batch(operations);
    this.#progress = progress;
  }
}

async function readProgress(database: StateDatabase): Promise<Progress> {
  const stored = tryUnseal(await database.get(PROGRESS_KEY));
  if (stored?.applied === (await readApplied(database))) return stored.progress;
  if ((await readStep(database, TERM_ROWS, 1)).length > 0) return { phase: 'removing', from: TERM_ROWS.gte };
  if ((await readStep(database, FINAL_JOBS, 1)).length > 0) return { phase: 'adding', from: FINAL_JOBS.gte };
  return { phase: 'complete' };
}

/** Decodes the stored progress, or returns null if it is missing or unreadable. */
function tryUnseal(stored: Uint8Array | undefined): z.output<typeof storedSchema> | null {
  try {
    return stored === undefined ? null : unseal(stored, storedSchema, 'the progress of the index');
  } catch {
    // An unreadable value counts as missing, because the index can be built again.
    return null;
  }
}

/** Adds the operations of the next step, and returns the progress after them. */
async function advance(database: StateDatabase, progress: Progress, operations: StateOperation[]): Promise<Progress> {
  if (progress.phase === 'complete') return progress;
  if (progress.phase === 'removing') {
    const rows = await readStep(database, { ...TERM_ROWS, gte: progress.from }, STEP_TERMS);
    for (const [key] of rows) operations.push({ type: 'del', key });
    return after(rows, progress.phase) ?? { phase: 'adding', from: FINAL_JOBS.gte };
  }
  const rows = await readStep(database, { ...FINAL_JOBS, gte: progress.from }, STEP_JOBS);
  for (const [, value] of rows) addTerms(operations, decodeRecord('job', value));
  return after(rows, progress.phase) ?? { phase: 'complete' };
}

/** Returns null if there are no rows, which ends the phase. */
function after(rows: readonly DatabaseRow[], phase: 'removing' | 'adding'): Progress | null {
  const last = rows.at(-1);
  return last === undefined ? null : { phase, from: `${last[0]}\0` };
}

async function readStep(
  database: StateDatabase,
  range: { readonly gte: string; readonly lt: string },
  limit: number,
): Promise<DatabaseRow[]> {
  const rows = database.iterator({ ...range, fillCache: false, highWaterMarkBytes: STEP_BYTES });
  try {
    return await rows.nextv(limit);
  } finally {
    await rows.close();
  }
}

function addTerms(operations: StateOperation[], job: Job): void {
  if (isFinal(job)) for (const key of termKeysOf(job)) operations.push({ type: 'put', key, value: NOTHING });
}

function putProgress(progress: Progress, applied: Index): StateOperation {
  return { type: 'put', key: PROGRESS_KEY, value: seal({ applied, progress }) };
}
