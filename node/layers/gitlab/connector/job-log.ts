import { SYSTEM } from '../../../../src/access/auth.ts';
import type { JobView } from '../../../../src/api/views/views.ts';
import { describeNotice, LOG_PATIENCE_MS, WaitNotices } from '../../../../src/api/wording/wait-notices.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { GitlabJob, LogStart } from '../../../../src/gitlab/connection.ts';
import type { WorkContext } from '../../../server/layer-port.ts';
import { throwIfRefused } from '../../../server/replica/state-access.ts';
import { type JobCalls, JobGone } from './job-calls.ts';
import type { GitlabTimes } from './times.ts';
import { inBatches, LogLost, type Trace } from './trace.ts';

const LOG_BATCH_BYTES = 256 * 1024;
const LOST_LOG = 'The log was lost with the machine that ran the job';

export interface JobLogOptions {
  readonly trace: Trace;
  readonly calls: JobCalls;
  /** Further prefixes of tokens. Null: no tokens are masked, because version 0.2 has sent the beginning of the log. */
  readonly maskPrefixes: readonly string[] | null;
  readonly times: GitlabTimes;
  readonly signal: AbortSignal;
}

/** Sends what a job writes to GitLab, while it runs. */
export class JobLog {
  readonly #context: WorkContext;
  readonly #job: GitlabJob;
  readonly #options: JobLogOptions;
  readonly #notices: WaitNotices;
  #log: LogStart;
  #explainedAt = performance.now();

  constructor(context: WorkContext, job: GitlabJob, options: JobLogOptions) {
    this.#context = context;
    this.#job = job;
    this.#options = options;
    this.#log = job.log ?? { attempt: 1, start: 0 };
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
        await this.#beginLog({ attempt: next, start: trace.end });
      } catch (error) {
        if (!(error instanceof LogLost) && !(error instanceof Fault)) throw error;
        logger.debug({ err: error, job: this.#job.job }, 'the log of a GitLab job is read again');
        // GitLab has lost what was before this attempt. After a notice, the start is already that of the next one.
        if (trace.known < this.#log.start && this.#log.attempt <= current)
          await this.#beginLog({ attempt: current, start: trace.known });
        await calls.pause();
        await calls.keepAlive();
      }
    }
  }

  /** @throws LogLost */
  async sendLastLine(line: Uint8Array): Promise<void> {
    const { trace } = this.#options;
    const hasOutput = trace.end > this.#log.start;
    try {
      await trace.write(line);
    } catch (error) {
      if (!(error instanceof LogLost) || hasOutput) throw error;
      // GitLab lacks a notice, which cannot be read again.
      await trace.append(line);
    }
  }

  /** Writes why the job gets no machine for this attempt. */
  async #explainWait(attempt: number): Promise<void> {
    const { trace, times } = this.#options;
    const now = performance.now();
    if (now - this.#explainedAt < times.explainMs) return;
    this.#explainedAt = now;
    for (const notice of await this.#notices.check({ jobs: [{ id: this.#job.job }] }, now)) {
      const text = Buffer.from(`${describeNotice(notice).join('\n')}\n`);
      // In the other order, the next leader could mistake the notice for output, and omit as much of that.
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
      for await (const bytes of inBatches(log, batches)) {
        if (bytes.length > 0) await trace.write(bytes);
        else await calls.keepAlive();
      }
    } catch (error) {
      if (!(error instanceof Fault) || error.code !== 'logUnavailable') throw error;
      const { finalAt, attempts } = await readJobView(this.#context.core, this.#job.job);
      // Its machine may come back.
      if (finalAt === null && !attempts.some((other) => other.attempt > attempt)) throw error;
      await trace.append(Buffer.from(`${LOST_LOG}\n`));
    }
  }

  /** Waits for another attempt. @returns its number; null: the job is final */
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

  /** Stored before the first byte is sent, so that the next leader neither repeats nor omits any. */
  async #beginLog(log: LogStart): Promise<void> {
    const { connection, id } = this.#job;
    const command = { kind: 'noteGitlabLog', connection, id, ...log } as const;
    throwIfRefused(await this.#context.replica.propose(SYSTEM, [command]));
    this.#log = log;
  }

  async *#readLog(attempt: number): AsyncGenerator<Uint8Array, void> {
    const query = { stream: 'stdout', follow: true, tail: null, attempt } as const;
    for await (const { data } of await this.#context.core.logs.read(this.#job.job, query, this.#options.signal))
      yield data;
  }
}

/** @throws JobGone when the job was purged */
export async function readJobView(core: WorkContext['core'], id: JobId): Promise<JobView> {
  try {
    return await core.jobs.get(id, 'linearizable');
  } catch (error) {
    throw error instanceof Rejection ? new JobGone(error.message) : error;
  }
}

/** GitLab's tokens begin with one of these. A server may name further ones. */
const TOKEN_PREFIXES = [
  ...['pat', 'oas', 'dt', 'rt', 'rtr', 'cbt', 'ptt', 'ft', 'imt', 'agent', 'soat', 'ffct', 'tok'].map(
    (kind) => `gl${kind}-`,
  ),
  '_gitlab_session=',
];
const SECRET_PARAMETERS = [
  'private_token',
  'authenticity_token',
  'rss_token',
  'x-amz-signature',
  'x-amz-credential',
  'x-amz-security-token',
].flatMap((name) => [`?${name}=`, `&${name}=`]);

const TOKEN = String.raw`[\w.=-]+`;
const PARAMETER = String.raw`[^&\x00-\x20]+`;
const MASK = '[MASKED]';

/**
 * Hides what gitlab-runner hides without knowing its value: words with the prefix of a token, and secrets in URLs. The
 * result does not depend on where the chunks end, so another node can continue a log at the same offset.
 */
export async function* maskTokens(
  chunks: AsyncIterable<Uint8Array>,
  furtherPrefixes: readonly string[],
): AsyncGenerator<Uint8Array, void> {
  const prefixes = [...TOKEN_PREFIXES, ...furtherPrefixes.filter((prefix) => prefix !== '')];
  const anyOf = (texts: readonly string[]): string => texts.map(RegExp.escape).join('|');
  const secrets = new RegExp(`(${anyOf(prefixes)})${TOKEN}|(${anyOf(SECRET_PARAMETERS)})${PARAMETER}`, 'gi');
  const markers = [...prefixes, ...SECRET_PARAMETERS].map((marker) => marker.toLowerCase());
  let held = '';
  /** Matches the rest of a secret with which the last chunk ended. */
  let rest: RegExp | null = null;
  for await (const chunk of chunks) {
    let text: string = held + Buffer.from(chunk).toString('latin1');
    if (rest !== null) text = text.replace(rest, '');
    if (text === '') continue;
    rest = null;
    let shown = '';
    let end = 0;
    for (const { 0: whole, 1: prefix, 2: parameter, index } of text.matchAll(secrets)) {
      shown += `${text.slice(end, index)}${prefix ?? parameter}${MASK}`;
      end = index + whole.length;
      if (end === text.length) rest = new RegExp(`^${prefix === undefined ? PARAMETER : TOKEN}`);
    }
    held = beginningOfMarker(text.slice(end), markers);
    yield Buffer.from(shown + text.slice(end, text.length - held.length), 'latin1');
  }
  yield Buffer.from(held, 'latin1');
}

/** The longest end of the text with which a marker begins. */
function beginningOfMarker(text: string, markers: readonly string[]): string {
  const longest = Math.max(...markers.map(({ length }) => length));
  for (let end = text.slice(-longest); end !== ''; end = end.slice(1)) {
    const lower = end.toLowerCase();
    if (markers.some((marker) => marker.startsWith(lower))) return end;
  }
  return '';
}
