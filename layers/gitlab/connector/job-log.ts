import { SYSTEM } from '../../../src/access/auth.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import { describeNotice, LOG_PATIENCE_MS, WaitNotices } from '../../../src/api/wording/wait-notices.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { GitlabJob, LogStart } from '../rules/connection.ts';
import { throwIfRefused } from '../../../node/server/index.ts';
import type { ConnectorContext } from './connector-context.ts';
import { type JobCalls, JobGone } from './job-calls.ts';
import { maskTokens } from './mask-tokens.ts';
import type { GitlabTimes } from './times.ts';
import { batchLogChunks, LogLost, type Trace } from './trace.ts';

const LOG_BATCH_BYTES = 256 * 1024;
const LOST_LOG = 'The log was lost with the machine that ran the job';

export interface JobLogOptions {
  readonly trace: Trace;
  readonly calls: JobCalls;
  /**
   * The prefixes of tokens to mask besides GitLab's usual ones. Null turns masking off for a job of version 0.2. That
   * version sent the beginning of the log unmasked, and masking now would shift the offsets.
   */
  readonly maskPrefixes: readonly string[] | null;
  readonly times: GitlabTimes;
  readonly signal: AbortSignal;
}

/** Sends what a job writes to GitLab, while it runs. */
export class JobLog {
  readonly #context: ConnectorContext;
  readonly #job: GitlabJob;
  readonly #options: JobLogOptions;
  readonly #notices: WaitNotices;
  #log: LogStart;
  #explainedAt = performance.now();

  constructor(context: ConnectorContext, job: GitlabJob, options: JobLogOptions) {
    this.#context = context;
    this.#job = job;
    this.#options = options;
    this.#log = job.log ?? { attempt: 1, start: 0 };
    // The explanation is only a notice in the log, so a failure to get it must not stop the log.
    const explain = (id: string) => context.core.jobs.explain(id as JobId, 'stale').catch(() => null);
    this.#notices = new WaitNotices(explain, { patienceMs: LOG_PATIENCE_MS });
  }

  /** Sends the logs of all attempts, as far as GitLab lacks them, and returns once the job is final. */
  async send(): Promise<void> {
    const { core, logger } = this.#context;
    const { trace, calls, times, signal } = this.#options;
    for (;;) {
      const { attempts, finalAt } = await readJobView(this.#context.core, this.#job.job);
      if (finalAt !== null && Date.now() - Date.parse(finalAt) > times.giveUpMs) {
        throw new JobGone('its result could not be reported in time');
      }
      trace.restart(this.#log.start);
      const current = attempts.find(({ attempt }) => attempt >= this.#log.attempt)?.attempt;
      if (current === undefined) {
        if (finalAt !== null) return;
        await this.#explainWait(this.#log.attempt);
        await calls.keepAlive();
        await core.jobs.wait(this.#job.job, calls.intervalMs, signal);
        continue;
      }
      try {
        await this.#sendAttempt(current);
        const next = await this.#attemptAfter(current);
        if (next === null) return;
        // GitLab may have more of a lost attempt than the copy of its log, which this node has read.
        await this.#beginLog({ attempt: next, start: Math.max(trace.end, trace.known) });
      } catch (error) {
        if (!(error instanceof LogLost) && !(error instanceof Fault)) throw error;
        logger.debug({ err: error, job: this.#job.job }, 'the log of a GitLab job is read again');
        // GitLab has lost a part of the log before this attempt, so the attempt's log is moved to the end of what
        // remains. If a notice was written, the stored start is already that of the next attempt, and stays.
        if (trace.known < this.#log.start && this.#log.attempt <= current)
          await this.#beginLog({ attempt: current, start: trace.known });
        await calls.pause();
        await calls.keepAlive();
      }
    }
  }

  /**
   * Sends the line that says how the job ended.
   * @throws LogLost
   */
  async sendLastLine(line: Uint8Array): Promise<void> {
    const { trace } = this.#options;
    const hasOutput = trace.end > this.#log.start;
    try {
      await trace.write(line);
    } catch (error) {
      if (!(error instanceof LogLost) || hasOutput) throw error;
      // GitLab lacks only a wait notice, which cannot be reproduced, so the line is appended to whatever GitLab has.
      await trace.append(line);
    }
  }

  /** Writes to the log why the job gets no machine for this attempt. */
  async #explainWait(attempt: number): Promise<void> {
    const { trace, times } = this.#options;
    const now = performance.now();
    if (now - this.#explainedAt < times.explainMs) return;
    this.#explainedAt = now;
    for (const notice of await this.#notices.check({ jobs: [{ id: this.#job.job }] }, now)) {
      const text = Buffer.from(`${describeNotice(notice).join('\n')}\n`);
      // The new start is stored before the notice is sent. In the other order, the next leader could mistake the notice
      // for output, and omit as many bytes of the output.
      await this.#beginLog({ attempt, start: trace.end + text.length });
      try {
        await trace.write(text);
      } catch (error) {
        if (!(error instanceof LogLost)) throw error;
        await this.#beginLog({ attempt, start: trace.known + text.length });
        await trace.append(text);
      }
    }
  }

  async #sendAttempt(attempt: number): Promise<void> {
    const { trace, calls, maskPrefixes } = this.#options;
    try {
      const batches = { maxBytes: LOG_BATCH_BYTES, pauseMs: () => calls.intervalMs };
      const log = maskPrefixes === null ? this.#readLog(attempt) : maskTokens(this.#readLog(attempt), maskPrefixes);
      for await (const bytes of batchLogChunks(log, batches)) {
        if (bytes.length > 0) await trace.write(bytes);
        else await calls.keepAlive();
      }
    } catch (error) {
      if (!(error instanceof Fault) || error.code !== 'logUnavailable') throw error;
      const { finalAt, attempts } = await readJobView(this.#context.core, this.#job.job);
      // While this is the last attempt of an unfinished job, its machine may come back, so the caller retries.
      if (finalAt === null && !attempts.some((other) => other.attempt > attempt)) throw error;
      await trace.append(Buffer.from(`${LOST_LOG}\n`));
    }
  }

  /** Waits for an attempt after `last`. Returns its number, or null if the job is final. */
  async #attemptAfter(last: number): Promise<number | null> {
    const { calls, signal } = this.#options;
    for (;;) {
      const { attempts, finalAt } = await this.#context.core.jobs.wait(this.#job.job, calls.intervalMs, signal);
      const next = attempts.find(({ attempt }) => attempt > last);
      if (next !== undefined) return next.attempt;
      if (finalAt !== null) return null;
      await this.#explainWait(last + 1);
      await calls.keepAlive();
    }
  }

  /**
   * Stores where the log of an attempt starts in GitLab's log. This must precede its first byte, so that the next
   * leader neither repeats nor omits any.
   */
  async #beginLog(log: LogStart): Promise<void> {
    const { connection, id } = this.#job;
    const command = { kind: 'noteGitlabLog', connection, id, ...log } as const;
    throwIfRefused(await this.#context.replica.propose(SYSTEM, [command]));
    this.#log = log;
  }

  /**
   * Yields the standard output of an attempt, and then its standard error. The script writes only to the former, while
   * its services and its entrypoint also write to the latter.
   */
  async *#readLog(attempt: number): AsyncGenerator<Uint8Array, void> {
    for (const stream of ['stdout', 'stderr'] as const) {
      const query = { stream, follow: true, tail: null, attempt } as const;
      for await (const { data } of await this.#context.core.logs.read(this.#job.job, query, this.#options.signal))
        yield data;
    }
  }
}

/**
 * Reads the current state of a job in the cluster.
 * @throws JobGone if the job was purged.
 */
export async function readJobView(core: ConnectorContext['core'], id: JobId): Promise<JobView> {
  try {
    return await core.jobs.get(id, 'linearizable');
  } catch (error) {
    throw error instanceof Rejection ? new JobGone(error.message) : error;
  }
}
