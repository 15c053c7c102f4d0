import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { sleep, sleepOrAbort } from '../../../src/async/sleep.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { AttemptEnd, Job, LiveJob, AttemptOutputTree } from '../../../src/jobs/job.ts';
import { ranOutOfMemory } from '../../../src/jobs/more-memory.ts';
import { type JobStoringOutputs, keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import { attemptOf } from '../control/control.ts';
import {
  attemptEndForInputError,
  endWithoutOutputs,
  isMachineFault,
  isUnavailable,
  RETRY_PAUSES,
  storingWaitMs,
} from './file-failures.ts';
import type { JobWithOutputs } from './input-parts.ts';
import type { InputWaits } from './input-waits.ts';
import { InputWriter } from './input-writer.ts';
import type { JobCaches } from './job-caches.ts';
import { KeptInputs, type LoanEnd, type LoanPlan } from './kept-inputs.ts';
import { TransferLog } from './transfer-log.ts';
import { detachCaches, overlayOf } from './earlier-overlays.ts';
import { isDebugCopy } from '../../../src/jobs/debug-copy.ts';
import { expectInside } from '../../../src/jobs/files.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import {
  attemptLayout,
  attemptName,
  runnerLayout,
  runnerRoot,
  type AttemptKey,
} from '../../platform/attempts/attempt-layout.ts';
import { showsAllChanges } from '../../platform/fs/change-times.ts';
import { isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import type { InputSharing, JobTreeStore, OutputLocations } from '../../blobs/index.ts';

// Overview: how the inputs of a job reach its work folder.
//
// The inputs of a job, such as a Bazel action, are trees of blobs. The machine turns them into an ordinary folder
// before the job starts. The paths below that begin with `inputs/` are in `node/worker/trees/`.
//
// 1. `node/worker/attempts/starter.ts` calls `JobFiles.prepare`, which chooses a path in the folder `staging`.
//    `input-parts.ts` lists the trees: the job's own, the outputs of other jobs, and empty folders.
// 2. `input-writer.ts` chooses one of three ways, which `node/worker/trees/job-trees.ts` carries out:
//    - Links. A plain process gets read-only hard links to the machine's cache of files (`inputs/input-files.ts`).
//    - Copies. An isolated job gets files of its own, and so does a job whose inputs must be writable or need a new
//      time (`choose-input-time.ts`). If the copies do not fit, a job that can do without them gets links.
//    - Kept inputs. Large inputs of an isolated job are copies too, but are assembled from the folders of earlier jobs
//      if `planLoan` allows that. Only the differences are written (`inputs/input-loans.ts`, `folder-update.ts`).
// 3. `inputs/materialise.ts` creates the entries. Files that are not cached come from the blob store, which a worker
//    reaches through `node/worker/remote/files/`. Then `job-caches.ts` adds the job's caches.
// 4. The runner process renames the folder to the attempt's work folder (`node/runner/folders/attempt-folder.ts`).
// 5. When the attempt's end is committed, `kept-inputs.ts` returns a borrowed folder. `inputs/salvage-folder.ts` moves
//    the unchanged entries to a kept folder, and the rest is removed with the attempt.
//
// No overlay is mounted for inputs. `earlier-overlays.ts` only reads those of attempts that version 0.5 has started.
//
// Invariants:
// - A job never sees partial inputs, because the runner process gets the folder only when it is complete.
// - A job cannot damage a blob through its inputs, because even the cached files are copies of the blobs.
// - Symbolic links are created last, so no input is written through one.
// - A kept folder serves one attempt at a time. It passes only between jobs with the same project, isolation and user,
//   and never between a protected ref and an unprotected one.
// - A folder is kept only if all processes of its job have ended, so that nothing changes it after it was checked. It
//   is returned only after the commit, because the outputs may be collected again until then.
//
// If the node's process dies, the next one empties `staging`, and again prepares the attempts that have not started. It
// also removes all kept folders, because their contents were known only in memory, but reuses the cache of files. A
// running attempt keeps its work folder, which is then removed after its end instead of being kept.

export interface JobFilesDependencies {
  readonly trees: JobTreeStore;
  /** Finds a job, unfinished or final. Returns null if there is none with this id. */
  readonly findJob: (id: JobId) => Promise<JobWithOutputs | null>;
  readonly caches: Pick<JobCaches, 'restore' | 'store'>;
  readonly waits: Pick<InputWaits, 'set' | 'clear'>;
  /** Returns the size of the caches that no job uses. */
  readonly idleBytes: () => number;
  /** Returns the level of the cluster. */
  readonly level: () => number;
  /** Also removes folders that are read-only or belong to a user of an image, which a resident cache may have. */
  readonly removeFolder: (path: string) => Promise<void>;
  readonly logger: Logger;
}

/**
 * The result of preparing inputs. `hasOwner`: the folder already belongs to the job's user. `transfers`: the text of a
 * `TransferLog`. `stopped`: the attempt no longer needs them.
 */
export type PreparedInputs =
  | { readonly kind: 'ready'; readonly folder: string; readonly hasOwner: boolean; readonly transfers: string }
  | { readonly kind: 'failed'; readonly end: AttemptEnd }
  | { readonly kind: 'stopped' };

type EndedJob = JobStoringOutputs & Partial<Pick<LiveJob, 'cancel'>>;

/**
 * How long an ended attempt waits while this machine cannot store its outputs: another job may fill the disk briefly.
 */
const STORE_WAIT_MS = 60_000;
const WITHOUT_CACHES = 'it ran without its caches, because copies of its inputs would take too much of the disk';

/** The inputs and outputs of the attempts on this machine. */
export class JobFiles {
  readonly #dependencies: JobFilesDependencies;
  readonly #staging: string;
  readonly #attempts: string;
  readonly #kept: KeptInputs;
  readonly #writer: InputWriter;
  /** Attempts that prepare their inputs, or wait for members to store their outputs. */
  readonly #working = new Map<string, AbortController>();
  /** The attempts that run without their caches. */
  readonly #withoutCaches = new Set<string>();
  #isDiskFailing = false;
  #checking: Promise<void> | null = null;

  private constructor(dependencies: JobFilesDependencies, folders: { staging: string; attempts: string }) {
    this.#dependencies = dependencies;
    this.#staging = folders.staging;
    this.#attempts = folders.attempts;
    this.#kept = new KeptInputs(dependencies, folders.attempts);
    const mayKeepInputs = showsAllChanges(folders.staging);
    this.#writer = new InputWriter({ ...dependencies, kept: this.#kept }, { mayKeepInputs });
  }

  /**
   * Creates the staging folder, and removes inputs that an earlier process prepared and did not pass to the runner.
   * @throws a system error
   */
  static async open(dependencies: JobFilesDependencies, dataDir: string): Promise<JobFiles> {
    const staging = join(dataDir, 'staging');
    await dependencies.removeFolder(staging);
    await mkdir(staging, { mode: 0o700 });
    return new JobFiles(dependencies, { staging, attempts: runnerLayout(runnerRoot(dataDir)).attempts });
  }

  /**
   * Creates a folder with the inputs and caches of a job, which the runner then moves. Never rejects.
   * @param loan if set, large inputs are made from a kept folder, which `release` takes back
   */
  async prepare(
    job: LiveJob,
    sharing: Exclude<InputSharing, 'cache'> = 'shared',
    loan: LoanPlan | null = null,
  ): Promise<PreparedInputs> {
    const key = attemptOf(job);
    const name = attemptName(key);
    const folder = join(this.#staging, name);
    const stopped = new AbortController();
    this.#working.set(name, stopped);
    try {
      const log = new TransferLog();
      const caches = await this.#writer.write(job, { folder, sharing, loan, log, signal: stopped.signal });
      if (caches === 'leftOut') this.#withoutCaches.add(name);
      stopped.signal.throwIfAborted();
      const hasOwner = this.#kept.has(key) && loan?.owner !== null && job.spec.caches === undefined;
      return { kind: 'ready', folder, hasOwner, transfers: log.text };
    } catch (error) {
      await this.release(key, 'abandoned');
      await this.discard(folder);
      if (stopped.signal.aborted) return { kind: 'stopped' };
      const end = attemptEndForInputError(error, job);
      if (end.outcome === 'lost')
        this.#dependencies.logger.warn({ err: error }, 'the inputs of a job could not be fetched');
      return { kind: 'failed', end: await this.#confirmCause(end, []) };
    } finally {
      this.#working.delete(name);
      this.#dependencies.waits.clear(key);
    }
  }

  /** Aborts the preparation of an attempt's inputs, or its wait for members to store its outputs. */
  stop(attempt: AttemptKey): void {
    this.#working.get(attemptName(attempt))?.abort();
  }

  /** Ends an attempt's loan of kept inputs: see `KeptInputs.giveBack`. */
  release(attempt: AttemptKey, end: LoanEnd): Promise<void> | null {
    this.#withoutCaches.delete(attemptName(attempt));
    return this.#kept.giveBack(attempt, end);
  }

  /** Removes prepared inputs that are no longer needed. */
  async discard(folder: string): Promise<void> {
    await this.#dependencies.removeFolder(folder).catch((err: unknown) => {
      this.#dependencies.logger.warn({ err, folder }, 'unused inputs cannot be removed');
    });
  }

  /**
   * Stores the outputs and caches of an attempt, and returns its end with the outputs added. If something cannot be
   * stored, the end's `reason` says why.
   */
  async withOutputs(
    attempt: AttemptKey,
    ended: EndedJob,
    end: AttemptEnd,
    isolation: 'isolated' | 'plain' = 'plain',
  ): Promise<AttemptEnd> {
    const log = new TransferLog();
    const whole = await this.#store(attempt, ended, end, { isolation, log });
    if (ended.spec.logTransfers !== true) return whole;
    return await log.complete(attemptLayout(this.#attempts, attempt), whole).catch((err: unknown) => {
      this.#dependencies.logger.warn({ err, job: attempt.job }, 'the transfers of a job could not be added to its log');
      return whole;
    });
  }

  async #store(
    { job, attempt }: AttemptKey,
    ended: EndedJob,
    end: AttemptEnd,
    { isolation, log }: { readonly isolation: 'isolated' | 'plain'; readonly log: TransferLog },
  ): Promise<AttemptEnd> {
    const { spec, plan, shared, cancel = null } = ended;
    const layout = attemptLayout(this.#attempts, { job, attempt });
    const { work, outputs, tmp, overlay } = layout;
    const patterns = spec.outputs ?? [];
    const keepUntil = keepOutputsUntil(ended, Date.now());
    // A shared job is run again when its outputs are gone, so they need not be durable.
    const acknowledge = shared === undefined ? 'durable' : 'written';
    let kept: AttemptOutputTree | null;
    try {
      patterns.forEach(expectInside);
      const places: OutputLocations = {
        work,
        outputs,
        patterns,
        keepUntil,
        project: plan.project,
        acknowledge,
        owner: { job, kind: 'outputs' },
        ...overlayOf(layout),
        ...(isolation === 'isolated' && { isIsolated: true }),
        ...digestFunctionOf(spec),
      };
      // A copy for debugging stores nothing. A user who cancels a job waits for its end, not for its outputs.
      if (isDebugCopy(spec)) kept = null;
      else if (end.outcome === 'cancelled' || cancel !== null) kept = await this.#keep(places, 0);
      else kept = await this.#keepWithCopies({ job, attempt }, places);
    } catch (error) {
      this.#dependencies.logger.warn({ err: error, job, attempt }, 'the outputs of a job could not be kept');
      const runner = !levelHas(this.#dependencies.level(), 'pausedRunners') ? 'staysActive' : 'mayBePaused';
      return await this.#confirmCause(endWithoutOutputs(error, end, runner), [work, outputs, tmp, overlay]);
    }
    const whole = kept === null ? end : { ...end, outputs: kept };
    if (kept !== null) log.outputsStored(kept.bytes);
    const problem = await this.#storeCaches({ job, attempt }, { spec, plan }, end, log);
    return problem === null ? whole : { ...whole, reason: end.reason === null ? problem : `${end.reason}; ${problem}` };
  }

  /** Stores the caches of an attempt, and returns a warning for the user, or null. */
  async #storeCaches(
    attempt: AttemptKey,
    { spec, plan }: Pick<Job, 'spec' | 'plan'>,
    end: AttemptEnd,
    log: TransferLog,
  ): Promise<string | null> {
    const outcome = end.outcome !== 'lost' && ranOutOfMemory(end) ? 'outOfMemory' : end.outcome;
    const layout = attemptLayout(this.#attempts, attempt);
    try {
      await detachCaches(this.#dependencies.trees, layout, spec);
    } catch (error) {
      return `its caches were not stored: ${errorMessage(error)}`;
    }
    const store = (some: JobSpec): Promise<string | null> =>
      this.#dependencies.caches.store({ id: attempt.job, spec: some, plan }, layout.work, outcome, log);
    if (!this.#withoutCaches.has(attemptName(attempt))) return await store(spec);
    // The caches were not restored, so their folders must not replace the stored ones, which may have much more.
    const problem = await store({ ...spec, caches: (spec.caches ?? []).filter(({ mode }) => mode === 'write') });
    return problem === null ? WITHOUT_CACHES : `${WITHOUT_CACHES}; ${problem}`;
  }

  /**
   * Stores the outputs, and retries while too few members are reachable or their disks wait for the bucket.
   * @throws the error of the last try
   */
  async #keepWithCopies(attempt: AttemptKey, places: OutputLocations): Promise<AttemptOutputTree | null> {
    const { waits, logger } = this.#dependencies;
    const began = performance.now();
    const stopped = new AbortController();
    this.#working.set(attemptName(attempt), stopped);
    // A try can take long, so a stop abandons it. The first try is always completed, because it usually succeeds.
    const abandoned = Promise.withResolvers<never>();
    try {
      for (let retries = 0; ; retries += 1) {
        try {
          return await Promise.race([this.#keep(places, STORE_WAIT_MS), abandoned.promise]);
        } catch (err) {
          const isOver = performance.now() - began >= storingWaitMs(err);
          if (!isUnavailable(err) || isOver || stopped.signal.aborted) throw err;
          if (retries === 0) stopped.signal.addEventListener('abort', () => abandoned.reject(err));
          if (isBucketFault(err)) waits.set(attempt, `room for its outputs: ${err.message}`);
          else waits.clear(attempt);
          logger.warn({ err, ...attempt }, 'the outputs of a job wait until they can be stored');
          const pauseMs = backoffMs(retries, RETRY_PAUSES);
          await sleepOrAbort(pauseMs, { signal: stopped.signal, ref: false });
          if (stopped.signal.aborted) throw err;
        }
      }
    } finally {
      this.#working.delete(attemptName(attempt));
      waits.clear(attempt);
    }
  }

  /**
   * Stores the outputs, and retries for up to `waitMs` while this machine is at fault.
   * @throws the error of the last try
   */
  async #keep(places: OutputLocations, waitMs: number): Promise<AttemptOutputTree | null> {
    const { trees, logger } = this.#dependencies;
    const giveUpAt = performance.now() + waitMs;
    for (;;) {
      try {
        return await trees.keep(places);
      } catch (err) {
        if (!isMachineFault(err)) throw err;
        this.#isDiskFailing = true;
        logger.info({ err, work: places.work }, 'the outputs of a job cannot be stored yet');
        // The disk is checked first, because each try reads all outputs.
        do {
          if (performance.now() >= giveUpAt) throw err;
          await sleep(RETRY_PAUSES.minMs);
        } while (!(await this.canStore()));
      }
    }
  }

  /** Whether this machine can write inputs and store outputs. The check also evicts cached files to free space. */
  async canStore(): Promise<boolean> {
    this.#checking ??= this.#checkDisk().finally(() => (this.#checking = null));
    await this.#checking;
    return !this.#isDiskFailing;
  }

  async #checkDisk(): Promise<void> {
    try {
      await this.#dependencies.trees.checkDisk();
      this.#isDiskFailing = false;
    } catch (err) {
      this.#dependencies.logger.info({ err }, 'this machine still cannot store files');
    }
  }

  /**
   * Checks whether the machine is really the cause of an end. The machine is not to blame if it can store files once
   * the attempt's files are removed. Without this check, a job that is too large for the disk would pause one runner
   * after another.
   */
  async #confirmCause({ causedBy, ...end }: AttemptEnd, folders: readonly string[]): Promise<AttemptEnd> {
    if (causedBy === undefined) return end;
    try {
      const bytes = await this.#dependencies.trees.checkDisk(folders);
      return bytes === 0
        ? end
        : { ...end, reason: `${end.reason}; the files of the job take ${bytes} bytes of the disk` };
    } catch {
      // The check has failed even without the attempt's files, so the machine is the cause.
      this.#isDiskFailing = true;
      return { ...end, causedBy };
    }
  }
}

/**
 * Returns the digest function for the outputs. It is that of the inputs, because the client looks the outputs up by it.
 */
function digestFunctionOf({ inputs }: JobSpec): Pick<OutputLocations, 'digestFunction'> {
  return inputs?.rootDigest === undefined ? {} : { digestFunction: parseName(inputs.rootDigest).function };
}
