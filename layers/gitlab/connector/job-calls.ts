import { constants } from 'node:os';
import { z } from 'zod';
import type { JobView } from '../../../src/api/views/views.ts';
import { retry } from '../../../src/async/retry.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { shorten } from '../../../src/base/text.ts';
import { type GitlabAnswer, type GitlabClient, GitlabUnavailable } from './gitlab-client.ts';
import type { GitlabTimes } from './times.ts';
import type { PieceAnswer } from './trace.ts';

/** GitLab accepts no further updates of the job: it was cancelled or deleted, or has ended there. */
export class JobGone extends Error {}

/** The id and token of a job at GitLab, which every request about the job needs. */
export interface JobHandle {
  readonly id: number;
  readonly token: string;
}

interface JobUpdate {
  readonly state: 'running' | 'success' | 'failed';
  readonly failure_reason?: string;
  readonly exit_code?: number;
  readonly checksum?: string;
  readonly output?: { readonly checksum: string; readonly bytesize: number };
}

/** How a job ended, in GitLab's words. */
export type GitlabResult = Pick<JobUpdate, 'failure_reason' | 'exit_code'> & {
  readonly state: 'success' | 'failed';
  /** The last line of the log. */
  readonly message: string;
};

/**
 * The HTTP statuses with which GitLab may answer a job's result: accepted (200), the log is still being processed
 * (202), the log must be sent again (412), and the job has already ended there (403, 404). Any other is retried.
 */
const END_ANSWERS: ReadonlySet<number> = new Set([200, 202, 412, 403, 404]);
/** The longest interval that a server can ask for, in seconds. */
const INTERVAL_MAX_S = 60;

/** The reasons that GitLab 19.1 has split from `runner_system_failure`, which earlier servers get instead. */
const SPECIFIC_REASONS: ReadonlySet<string> = new Set([
  'runner_configuration_error',
  'runner_external_dependency_failure',
  'runner_interrupted',
]);
/** The prefix of an attempt's reason if its machine could not prepare the image. */
const IMAGE_PROBLEM = 'its image: ';
/** Shells and containers report the end by a signal as this exit code plus the signal's number. */
const SIGNAL_EXIT_CODE = 128;

const apiError = z.object({ message: z.string() }).or(z.object({ error: z.string() }));

/** The result that is reported to GitLab for a cancelled job. */
export const CANCELLED_RESULT: GitlabResult = {
  state: 'failed',
  failure_reason: 'job_canceled',
  message: 'Job failed: it was cancelled',
};

/** The result that is reported to GitLab for a job whose script exceeded `RUNNER_SCRIPT_TIMEOUT`. */
export const SCRIPT_TIMEOUT_RESULT: GitlabResult = {
  state: 'failed',
  failure_reason: 'job_execution_timeout',
  message: 'Job failed: its script ran longer than RUNNER_SCRIPT_TIMEOUT',
};

/** Sends the requests about one job to GitLab, and retries them while the server is unavailable. */
export class JobCalls {
  readonly #client: GitlabClient;
  readonly #job: JobHandle;
  readonly #times: GitlabTimes;
  readonly #signal: AbortSignal;
  readonly #onCancel: () => Promise<void>;
  #intervalMs: number;
  #isCancelled = false;
  #lastContactAt = performance.now();

  /** `options.onCancel` is called when a user has cancelled the job at GitLab, which then waits for its end. */
  constructor(
    client: GitlabClient,
    job: JobHandle,
    options: { readonly times: GitlabTimes; readonly signal: AbortSignal; readonly onCancel: () => Promise<void> },
  ) {
    this.#client = client;
    this.#job = job;
    this.#times = options.times;
    this.#signal = options.signal;
    this.#onCancel = options.onCancel;
    this.#intervalMs = options.times.intervalMs;
  }

  /** How often GitLab expects an update of the job. */
  get intervalMs(): number {
    return this.#intervalMs;
  }

  /** Whether GitLab has asked to cancel the job, and waits for its end. */
  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  async keepAlive(): Promise<void> {
    if (performance.now() - this.#lastContactAt >= this.#times.keepAliveMs) await this.update({ state: 'running' });
  }

  /**
   * Reports the state of the job.
   * @returns The status of the answer. For the end of the job, it is one of `END_ANSWERS`.
   * @throws JobGone
   */
  async update(update: JobUpdate): Promise<number> {
    const { id, token } = this.#job;
    const isEnd = update.state !== 'running';
    const request = { method: 'PUT', path: `jobs/${id}`, signal: this.#signal } as const;
    const answer = await this.repeat(async () => {
      const given = await this.#client.sendJson(request, { token, ...update });
      if (!isEnd || END_ANSWERS.has(given.status)) return given;
      throw new GitlabUnavailable(`the server answered ${given.status} to the end of the job`);
    });
    if (!isEnd) await this.#applyStatus(answer);
    else if (answer.status === 403 || answer.status === 404) throw new JobGone('GitLab has ended the job');
    return answer.status;
  }

  /**
   * Sends a piece of the log that begins at the offset `start`.
   * @throws JobGone
   */
  async sendLog(start: number, bytes: Uint8Array): Promise<PieceAnswer> {
    const { id, token } = this.#job;
    const headers = {
      'job-token': token,
      'content-type': 'text/plain',
      'content-range': `${start}-${start + bytes.length - 1}`,
    };
    const request = { method: 'PATCH', path: `jobs/${id}/trace`, headers, body: bytes, signal: this.#signal } as const;
    const answer = await this.repeat(() => this.#client.send(request));
    await this.#applyStatus(answer);
    if (answer.status === 416) {
      const size = Number(/^\d+-(\d+)$/.exec(String(answer.headers['range']))?.[1] ?? 0);
      return { kind: 'misplaced', size };
    }
    // Any other status counts as accepted, so that a server that rejects the log cannot keep the job from ending.
    return { kind: 'accepted' };
  }

  /**
   * Fails a job that the cluster has not stored. Otherwise GitLab would wait for it for an hour.
   * @throws JobGone
   */
  async refuse(why: string): Promise<void> {
    const { message, ...update } = refusalResult(why);
    await this.sendLog(0, Buffer.from(`${message}\n`));
    await this.update(update);
  }

  /**
   * Uploads an artifact. `begin` creates the body again for each try.
   * @returns Why the server rejected the artifact, or null if it accepted it.
   * @throws GitlabUnavailable after the last try.
   */
  async upload(
    query: Readonly<Record<string, string>>,
    begin: () => { readonly contentType: string; readonly body: AsyncIterable<Uint8Array> },
    tries: number,
  ): Promise<string | null> {
    const { id, token } = this.#job;
    const path = `jobs/${id}/artifacts?${new URLSearchParams(query).toString()}`;
    const send = async (): Promise<GitlabAnswer> => {
      const { contentType, body } = begin();
      const headers = { 'job-token': token, 'content-type': contentType };
      return await this.#client.send({ method: 'POST', path, headers, body, signal: this.#signal });
    };
    const answer = await this.repeat(send, tries);
    if (answer.status < 300) return null;
    const text = shorten(errorTextOf(answer).replaceAll(token, '[MASKED]').replaceAll(/\s+/g, ' ').trim());
    return `the server answered with ${answer.status}${text && `: ${text}`}`;
  }

  /**
   * Retries an action while the server is unavailable.
   * @throws GitlabUnavailable after the last try, or JobGone if the server stays unavailable for `giveUpMs`.
   */
  async repeat<Value>(action: () => Promise<Value>, tries = Infinity): Promise<Value> {
    const giveUpAt = performance.now() + this.#times.giveUpMs;
    const { retryMs: minMs, retryMaxMs: maxMs } = this.#times;
    const delayMs = (error: unknown, retries: number): number | null => {
      if (!(error instanceof GitlabUnavailable) || retries + 1 >= tries) return null;
      if (performance.now() > giveUpAt) throw new JobGone(error.message);
      return Math.max(error.pauseMs, backoffMs(retries, { minMs, maxMs }));
    };
    const value = await retry(action, { delayMs, signal: this.#signal });
    this.#lastContactAt = performance.now();
    return value;
  }

  async pause(): Promise<void> {
    await sleep(this.#times.intervalMs, { signal: this.#signal });
  }

  /**
   * Acts on what an answer says about the job: that it has ended, that it is being cancelled, or when to report next.
   */
  async #applyStatus({ status, headers }: GitlabAnswer): Promise<void> {
    const state = headers['job-status'];
    if (status === 403 || status === 404 || state === 'canceled') throw new JobGone('GitLab has ended the job');
    const seconds = Number(headers['x-gitlab-trace-update-interval']);
    if (seconds > 0) this.#intervalMs = Math.min(seconds, INTERVAL_MAX_S) * 1000;
    if (state !== 'canceling' || this.#isCancelled) return;
    await this.#onCancel();
    this.#isCancelled = true;
  }
}

/**
 * Returns the message of an error response. GitLab sends JSON, and GitLab Workhorse sends plain text. The result is
 * empty for anything else, such as a proxy's HTML page.
 */
function errorTextOf({ headers, body }: GitlabAnswer): string {
  const text = body.toString('utf8');
  const { data } = apiError.safeParse(parseJsonOrNull(text));
  if (data !== undefined) return 'message' in data ? data.message : data.error;
  return String(headers['content-type']).startsWith('text/plain') ? text : '';
}

/**
 * Returns the result of a job that the cluster does not run.
 * @param cause The error, which shows whether the job itself is at fault.
 */
export function refusalResult(why: string, cause?: unknown): GitlabResult {
  const isInvalid = cause instanceof Rejection && ['invalidRequest', 'tooLarge'].includes(cause.code);
  const reason = isInvalid ? 'runner_configuration_error' : 'runner_system_failure';
  return { state: 'failed', failure_reason: reason, message: `Job failed: ${why}` };
}

/**
 * Replaces a failure reason that the server does not know with a more general one.
 * @param reasons The failure reasons that the server supports, or none if it does not list them.
 */
export function withKnownReason(result: GitlabResult, reasons: readonly string[]): GitlabResult {
  const { failure_reason: reason } = result;
  if (reason === undefined || reasons.includes(reason)) return result;
  if (SPECIFIC_REASONS.has(reason)) return { ...result, failure_reason: 'runner_system_failure' };
  return reasons.length === 0 ? result : { ...result, failure_reason: 'unknown_failure' };
}

/** Translates the end of a final job into GitLab's terms. */
export function toGitlabResult({ state, exitCode, signal, reason, attempts }: JobView): GitlabResult {
  if (state === 'succeeded') return { state: 'success', message: 'Job succeeded' };
  const code = exitCode === null ? {} : { exit_code: exitCode };
  const failed = (why: string, message: string): GitlabResult => ({
    state: 'failed',
    failure_reason: why,
    message: `Job failed: ${message}`,
    ...code,
  });
  if (state === 'cancelled') return { ...CANCELLED_RESULT, ...code };
  if (state === 'timedOut') return failed('job_execution_timeout', 'it ran longer than its timeout');
  if (exitCode !== null) return failed('script_failure', `exit code ${exitCode}`);
  const last = attempts.at(-1);
  const message = reason ?? (signal === null ? state : `signal ${signal}`);
  if (last?.reason?.startsWith(IMAGE_PROBLEM)) {
    // The attempt fails if the image does not exist or is forbidden, and is lost if it could not be fetched.
    return failed(state === 'failed' ? 'runner_configuration_error' : 'runner_external_dependency_failure', message);
  }
  if (state === 'lost' && last?.startedAt) return failed('runner_interrupted', message);
  const number = (constants.signals as Readonly<Record<string, number>>)[signal ?? ''];
  if (state !== 'failed' || number === undefined) return failed('runner_system_failure', message);
  return { ...failed('script_failure', message), exit_code: SIGNAL_EXIT_CODE + number };
}
