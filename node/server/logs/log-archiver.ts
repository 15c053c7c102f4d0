import { mkdir, readdir } from 'node:fs/promises';
import type { Registry } from 'prom-client';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleepOrAbort, sleep } from '../../../src/async/sleep.ts';
import { Backoff } from '../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LOGS_PER_ARCHIVE } from '../../../src/state/member.ts';
import type { LogArchives, LogTerms } from '../../blobs/index.ts';
import {
  attemptName,
  OWN_FOLDER_MODE,
  parseAttemptName,
  type AttemptKey,
} from '../../platform/attempts/attempt-layout.ts';
import type { Member } from '../member/member.ts';
import { collectedMetrics } from '../observability/collected-metrics.ts';
import { LOG_ARCHIVE_LIMITS, type LogArchiveLimits } from './limits.ts';
import { type LogOwner, logTermsOf } from './log-terms.ts';

const FLUSH_POLL_MS = 10;

export interface LogArchiverDependencies {
  readonly archives: LogArchives;
  /** Whether the job is kept and the location of this attempt's log is not recorded yet. */
  readonly lacksLog: (attempt: AttemptKey) => Promise<boolean>;
  readonly ownerOf: (attempt: AttemptKey) => Promise<LogOwner>;
}

export interface LogArchiverOptions {
  /** The folder of the logs, in the layout of the runner. */
  readonly folder: string;
  /** `copied`: partial or complete copies of logs from other machines. */
  readonly logs: 'own' | 'copied';
  readonly limits?: Partial<LogArchiveLimits>;
}

/**
 * A queue of logs that writes one archive at a time. The small lane puts many logs into an archive. The large lane
 * archives logs singly, because they are large or have failed before.
 */
interface Lane {
  readonly waiting: Map<string, AttemptKey>;
  /** The most attempts in one archive request. */
  readonly batchSize: number;
  readonly backoff: Backoff;
  state: 'idle' | 'busy';
}

/**
 * Archives the logs that `DurableEnds` has not stored, such as those of lost attempts: many small logs in one blob, a
 * large log in its own. Then it records their location in the replicated state. Each step can be repeated safely, so
 * no progress is stored: the next start finds the remaining logs on disk.
 */
export class LogArchiver {
  readonly #member: Member;
  readonly #dependencies: LogArchiverDependencies;
  readonly #options: LogArchiverOptions;
  readonly #limits: LogArchiveLimits;
  readonly #small: Lane;
  readonly #large: Lane;
  readonly #stopped = new AbortController();
  /** Aborting this ends the wait for further logs to share an archive. */
  readonly #flushing = new AbortController();
  /** Whether attempts were dropped because the queue was full. Their logs are found on disk later. */
  #missed = false;
  #archived = 0;

  constructor(member: Member, dependencies: LogArchiverDependencies, options: LogArchiverOptions) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#options = options;
    this.#limits = { ...LOG_ARCHIVE_LIMITS, ...options.limits };
    this.#small = newLane(LOGS_PER_ARCHIVE, this.#limits);
    this.#large = newLane(1, this.#limits);
  }

  /** The number of logs waiting to be archived, and of those archived since the start. */
  get figures(): { readonly waiting: number; readonly archived: number } {
    return { waiting: this.#small.waiting.size + this.#large.waiting.size, archived: this.#archived };
  }

  /** Finds the logs that an earlier process did not archive. */
  start(): void {
    void this.#findMissed();
  }

  stop(): void {
    this.#stopped.abort();
    this.#flushing.abort();
  }

  /**
   * Archives the waiting logs without delay, and waits for them for at most `timeoutMs`. A stopping node calls this.
   */
  async flush(timeoutMs: number): Promise<void> {
    this.#flushing.abort();
    const deadline = performance.now() + timeoutMs;
    while (this.figures.waiting > 0 && performance.now() < deadline) await sleep(FLUSH_POLL_MS);
  }

  /** Queues the log of an attempt for archiving. It must be called once the end of the attempt is committed. */
  ended(attempt: AttemptKey): void {
    const { waiting } = this.#small;
    if (waiting.size >= this.#limits.waiting) this.#missed = true;
    else this.#add(this.#small, attempt);
  }

  #add(lane: Lane, { job, attempt }: AttemptKey): void {
    const key = { job, attempt };
    lane.waiting.set(attemptName(key), key);
    if (lane.state === 'busy' || this.#stopped.signal.aborted) return;
    lane.state = 'busy';
    void this.#work(lane);
  }

  async #work(lane: Lane): Promise<void> {
    while (lane.waiting.size > 0 && !this.#stopped.signal.aborted) {
      if (lane.waiting.size < lane.batchSize)
        await sleepOrAbort(this.#limits.gatherMs, { signal: this.#flushing.signal, ref: false });
      const attempts = [...lane.waiting.values().take(lane.batchSize)];
      try {
        const done = await this.#archive(attempts);
        for (const attempt of done) lane.waiting.delete(attemptName(attempt));
        lane.backoff.reset();
      } catch (error) {
        await this.#failed(lane, attempts, error);
      }
    }
    lane.state = 'idle';
    if (this.#missed && lane === this.#small) void this.#findMissed();
  }

  /** Archives the logs that need it, and returns the attempts that can leave this lane. */
  async #archive(waiting: readonly AttemptKey[]): Promise<readonly AttemptKey[]> {
    const { lacksLog, ownerOf } = this.#dependencies;
    const lacking = await Promise.all(waiting.map(lacksLog));
    const attempts = waiting.filter((_, at) => lacking[at]);
    const owned = await Promise.all(attempts.map(async (attempt) => ({ attempt, owner: await ownerOf(attempt) })));
    // An archive can only be evicted as a whole, so we group the logs by project and retention.
    const groups = Map.groupBy(owned, ({ owner }) => `${owner?.retentionMs} ${owner?.project}`);
    const later = new Set<string>();
    for (const group of groups.values()) {
      const terms = logTermsOf(group.map(({ owner }) => owner));
      const left = await this.#archiveTogether(
        group.map(({ attempt }) => attempt),
        terms,
      );
      for (const attempt of left) later.add(attemptName(attempt));
    }
    return waiting.filter((attempt) => !later.has(attemptName(attempt)));
  }

  /** Stores the logs in one archive, and returns the attempts that did not fit. */
  async #archiveTogether(attempts: readonly AttemptKey[], terms: LogTerms): Promise<readonly AttemptKey[]> {
    const { replica } = this.#member;
    const { archives } = this.#dependencies;
    const { blob, logs, left, large } = await archives.storeLogs(this.#options.folder, attempts, terms);
    if (blob !== null) {
      const copied = this.#options.logs === 'copied' ? ({ copied: true } as const) : {};
      const [result] = await replica.propose(SYSTEM, [{ kind: 'archiveLogs', blob, logs, ...copied }]);
      if (result?.ok === false) throw new Rejection(result.code, result.message);
      this.#archived += logs.length;
    }
    for (const attempt of large) this.#add(this.#large, attempt);
    return left;
  }

  /**
   * Handles a failed archive. A fault, such as a full disk or a missing leader, is temporary and is retried. After any
   * other error the logs are tried one by one, so that a bad log does not delay the others.
   */
  async #failed(lane: Lane, attempts: readonly AttemptKey[], error: unknown): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    const { logger } = this.#member;
    const isTransient = error instanceof Fault;
    if (!isTransient && attempts.length > 1) {
      logger.info({ err: error, count: attempts.length }, 'could not archive logs together; archiving them one by one');
      for (const attempt of attempts) {
        lane.waiting.delete(attemptName(attempt));
        this.#add(this.#large, attempt);
      }
      return;
    }
    const delayMs = lane.backoff.nextDelayMs();
    if (!isTransient && lane.backoff.failures >= this.#limits.tries) {
      logger.error({ err: error, count: attempts.length }, 'could not archive logs; only this machine has them');
      for (const attempt of attempts) lane.waiting.delete(attemptName(attempt));
      lane.backoff.reset();
    } else {
      logger.warn({ err: error, count: attempts.length }, 'could not archive logs; trying again');
      await this.#pause(delayMs);
    }
  }

  async #findMissed(): Promise<void> {
    this.#missed = false;
    try {
      await this.#member.replica.barrier();
      // Create the folder, because it does not exist if the runner has never run a job.
      const { folder } = this.#options;
      await mkdir(folder, { recursive: true, mode: OWN_FOLDER_MODE });
      for (const name of await readdir(folder)) {
        const attempt = parseAttemptName(name);
        if (this.#stopped.signal.aborted) return;
        if (attempt !== null && (await this.#dependencies.lacksLog(attempt))) this.ended(attempt);
      }
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      this.#member.logger.info({ err: error }, 'could not search for logs that are not archived');
      await this.#pause(this.#limits.retryMs);
      if (!this.#stopped.signal.aborted) void this.#findMissed();
    }
  }

  async #pause(ms: number): Promise<void> {
    await sleepOrAbort(ms, { signal: this.#stopped.signal, ref: false });
  }
}

function newLane(batchSize: number, { retryMs: minMs, retryMsMax: maxMs }: LogArchiveLimits): Lane {
  return { waiting: new Map(), batchSize, backoff: new Backoff(Math.random, { minMs, maxMs }), state: 'idle' };
}

export function registerLogMetrics(registry: Registry, archivers: readonly Pick<LogArchiver, 'figures'>[]): void {
  const sumOf = (figure: keyof LogArchiver['figures']) => (): number =>
    archivers.reduce((sum, { figures }) => sum + figures[figure], 0);
  const { gauge, counter } = collectedMetrics(registry);
  gauge(
    'quorate_logs_waiting',
    'Logs of ended attempts that are not archived yet: of this machine, and those that workers and hosted runners sent to it.',
    sumOf('waiting'),
  );
  counter(
    'quorate_logs_archived_total',
    'Logs that were archived: of this machine, and those that workers and hosted runners sent to it.',
    sumOf('archived'),
  );
}
