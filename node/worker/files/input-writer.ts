import type { Logger } from 'pino';
import { retry, type RetryOptions } from '../../../src/async/retry.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { errorMessage, Fault } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { namesOfPath } from '../../../src/jobs/caches.ts';
import { asksForStartTime } from '../../../src/jobs/input-time.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { InputSharing, JobTreeStore, TreePart } from '../../blobs/index.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { awaitBucket, isBucketFault } from '../../platform/object-storage/await-bucket.ts';
import { attemptOf } from '../control/control.ts';
import { mayShareInputs } from '../trees/inputs/file-kinds.ts';
import { chooseInputTime, type InputTime } from './choose-input-time.ts';
import { isRetryable, isUnavailable, RETRY_PAUSES } from './file-failures.ts';
import { inputParts, type JobWithOutputs } from './input-parts.ts';
import type { InputWaits } from './input-waits.ts';
import type { JobCaches } from './job-caches.ts';
import type { KeptInputs, LoanPlan } from './kept-inputs.ts';
import type { TransferLog } from './transfer-log.ts';

export interface InputWriterDependencies {
  readonly trees: JobTreeStore;
  readonly findJob: (id: JobId) => Promise<JobWithOutputs | null>;
  readonly caches: Pick<JobCaches, 'restore'>;
  readonly kept: Pick<KeptInputs, 'borrow'>;
  readonly waits: Pick<InputWaits, 'set'>;
  /** Returns the size of the caches that no job uses. */
  readonly idleBytes: () => number;
  readonly logger: Logger;
}

interface InputsTarget {
  readonly folder: string;
  readonly sharing: Exclude<InputSharing, 'cache'>;
  readonly loan: LoanPlan | null;
  readonly log: TransferLog;
  readonly signal: AbortSignal;
}

interface InputsRequest extends InputsTarget {
  readonly parts: readonly TreePart[];
  readonly time: InputTime;
}

/** Missing blobs are retried, because their holder may return. After the last retry the attempt is lost. */
const RETRIES = 2;
/** How long an attempt waits for inputs that are on unreachable members, before another attempt is made. */
const HOLDERS_WAIT_MS = 60 * 60_000;

/** Fills the folder of an attempt: chooses between shared files, copies and a kept folder, and adds the caches. */
export class InputWriter {
  readonly #dependencies: InputWriterDependencies;
  readonly #mayKeepInputs: boolean;

  constructor(dependencies: InputWriterDependencies, { mayKeepInputs }: { readonly mayKeepInputs: boolean }) {
    this.#dependencies = dependencies;
    this.#mayKeepInputs = mayKeepInputs;
  }

  /**
   * Creates the folder, and returns what has become of the job's caches. It waits for content that is unreachable.
   * @throws as `inputParts` and `JobTreeStore.materialise`
   */
  async write(job: LiveJob, target: InputsTarget): Promise<'restored' | 'leftOut'> {
    const { signal } = target;
    const parts = await inputParts(job.spec, this.#dependencies.findJob);
    const request = { ...target, parts, time: chooseInputTime(job) };
    const create = (): Promise<'copies' | 'shared'> => this.#createInputs(job, request);
    const onWait = this.#waitReporter(job);
    const delayMs = inputDelays(job, { signal, onWait });
    const files = await retry(() => awaitBucket(create, { signal, onWait }), { delayMs, signal });
    target.log.inputsWritten();
    // The fixed time of shared files could hide a change from a tool that has its cache.
    if (files === 'shared' && request.time === 'afterCaches') return 'leftOut';
    await this.#restoreCaches(job, request);
    return 'restored';
  }

  /**
   * Creates the inputs, and returns how the job has got them. It gets shared files if it needs no copies, or if it can
   * do without them and they do not fit.
   * @throws as `JobTreeStore.materialise`
   */
  async #createInputs(job: LiveJob, request: InputsRequest): Promise<'copies' | 'shared'> {
    const { parts, folder, signal } = request;
    if (request.sharing !== 'shared' || request.time !== 'fixed') {
      const isOptional = mayShare(request) && !asksForStartTime(job.spec);
      try {
        await this.#createCopies(attemptOf(job), request, isOptional);
        return 'copies';
      } catch (error) {
        const lacksRoom = error instanceof Fault && error.code === 'diskFull';
        if (!lacksRoom || !isOptional) throw error;
      }
    }
    await this.#dependencies.trees.materialise(parts, folder, signal, 'shared');
    return 'shared';
  }

  async #createCopies(attempt: AttemptKey, request: InputsRequest, isOptional: boolean): Promise<void> {
    const { parts, folder, time, loan, signal } = request;
    const { trees, kept, idleBytes } = this.#dependencies;
    const sharing = request.sharing === 'shared' ? 'own' : request.sharing;
    const terms = {
      isDated: time === 'start',
      ...(isOptional && { optionalBeside: idleBytes() }),
    };
    // Files that are dated later would all count as changed, so keeping their folder gains nothing.
    if (loan === null || !this.#mayKeepInputs || time === 'afterCaches')
      await trees.materialise(parts, folder, signal, sharing, terms);
    else await kept.borrow(attempt, parts, folder, { ...loan, ...terms, sharing }, signal);
  }

  /** @throws as `JobTreeStore.dateInputs` */
  async #restoreCaches(job: LiveJob, { folder, time, log, signal }: InputsRequest): Promise<void> {
    const { caches, trees } = this.#dependencies;
    const restored = await caches.restore(job, folder, signal, log);
    if (time !== 'afterCaches' || signal.aborted) return;
    const paths = restored.map(({ path }) => namesOfPath(path).join('/'));
    await trees.dateInputs(folder, paths);
  }

  /** Returns a function that shows why a job waits for its inputs, and logs the first reason. */
  #waitReporter(job: LiveJob): (error: unknown) => void {
    const { waits, logger } = this.#dependencies;
    let isLogged = false;
    return (error) => {
      waits.set(attemptOf(job), `its inputs: ${errorMessage(error)}`);
      if (!isLogged) logger.warn({ err: error, job: job.id }, 'a job waits for inputs that cannot be reached');
      isLogged = true;
    };
  }
}

/** Returns a function that decides, after each failure to write the inputs of a job, whether and when to retry. */
function inputDelays(
  job: LiveJob,
  { signal, onWait }: { readonly signal: AbortSignal; readonly onWait: (error: unknown) => void },
): RetryOptions['delayMs'] {
  const giveUpAt = performance.now() + HOLDERS_WAIT_MS;
  return (error, retries) => {
    // `awaitBucket` has already waited as long as it may.
    if (isBucketFault(error)) return null;
    const mayWait = isUnavailable(error) && job.shared === undefined;
    const isLast = mayWait ? performance.now() >= giveUpAt : retries >= RETRIES;
    if (signal.aborted || !isRetryable(error) || isLast) return null;
    if (mayWait) onWait(error);
    return backoffMs(Math.max(retries - RETRIES, 0), RETRY_PAUSES);
  };
}

function mayShare({ sharing, loan }: InputsRequest): boolean {
  return sharing === 'shared' || mayShareInputs(sharing, loan?.owner ?? null);
}
