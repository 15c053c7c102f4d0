import { sleep } from '../../../../src/async/sleep.ts';
import { backoffMs } from '../../../../src/base/backoff.ts';
import { Fault, Rejection, type RejectionCode, type RejectionDetails } from '../../../../src/base/errors.ts';
import type { HttpAnswer } from '../../../platform/http/http-answer.ts';
import { HttpClient } from '../../../platform/http/http-client.ts';
import { FILES_PATH } from '../../protocol/files.ts';

export interface MemberRequestsOptions {
  /** The addresses of the API. After a failure, the next one is used. */
  readonly urls: readonly string[];
  /** The worker's own credential. */
  readonly token: string;
  /** The certificates that members are checked with, in PEM. Default: those of the system. */
  readonly ca?: string | undefined;
  /** How long requests are repeated without progress. Default: `PATIENCE_MS`. */
  readonly patienceMs?: number;
}

const PATIENCE_MS = 60_000;
const STALL_MS = 120_000;
const PAUSES = { minMs: 50, maxMs: 5_000 };
const PROBLEM_BYTES = 64 * 1024;
const NEVER = new AbortController().signal;

/** No member has answered, so every job of this machine would fail alike. */
export function isUnreachable(error: unknown): error is Fault {
  return error instanceof Fault && error.code === 'peerUnreachable';
}

/** The requests of a worker for files. All of them are safe to repeat, at any member. */
export class MemberRequests {
  readonly #options: MemberRequestsOptions;
  readonly #http: HttpClient;
  #turn: number;

  constructor(options: MemberRequestsOptions) {
    this.#options = options;
    this.#http = new HttpClient({ trusts: () => true, stallMs: STALL_MS, ca: options.ca });
    this.#turn = Math.floor(Math.random() * options.urls.length);
  }

  /** @param path below `FILES_PATH`, with the query @throws the member's Rejection or Fault; Fault `peerUnreachable` */
  async post(path: string, body: object | AsyncIterable<Uint8Array>): Promise<HttpAnswer> {
    const { urls, token } = this.#options;
    const base = urls[this.#turn % urls.length] ?? '';
    const isStream = Symbol.asyncIterator in body;
    const answer = await this.#http.send(new URL(`${base.replace(/\/$/, '')}${FILES_PATH}/${path}`), {
      method: 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        'content-type': isStream ? 'application/octet-stream' : 'application/json',
      },
      body: isStream ? body : Buffer.from(JSON.stringify(body)),
      signal: NEVER,
    });
    if (answer.status === 200) return answer;
    throw await errorOf(answer);
  }

  /** Repeats a step as `retries` decides. */
  async repeat<Result>(step: () => Promise<Result>, patienceMs?: number): Promise<Result> {
    const after = this.retries(patienceMs);
    for (;;) {
      try {
        return await step();
      } catch (error) {
        await after(error);
      }
    }
  }

  /** @returns a function that waits after a failure and chooses the next member, or throws if that is of no use */
  retries(patienceMs = this.#options.patienceMs ?? PATIENCE_MS): (error: unknown) => Promise<void> {
    let giveUpAt: number | null = null;
    let [count, turn] = [0, this.#turn];
    return async (error) => {
      giveUpAt ??= performance.now() + patienceMs;
      // What a member says about the blobs of the cluster is true for the others too, and the job must show it.
      const isOfOneMember = error instanceof Fault && error.code !== 'blobUnavailable';
      if (!isOfOneMember || performance.now() >= giveUpAt) throw error;
      // Requests that fail together move on by one member.
      if (turn === this.#turn) this.#turn += 1;
      await sleep(backoffMs(count, PAUSES) * Math.random());
      [count, turn] = [count + 1, this.#turn];
    };
  }
}

interface SentProblem extends RejectionDetails {
  readonly code?: string;
  readonly detail?: string;
}

/** The value of an answer. A proxy may have answered instead of a member. @throws Fault `peerUnreachable` */
export async function jsonOf<Value>(answer: HttpAnswer, maxBytes: number): Promise<Value> {
  const bytes = await answer.bytes(maxBytes);
  try {
    return JSON.parse(bytes.toString()) as Value;
  } catch {
    throw new Fault('peerUnreachable', `${answer.summary}, and not as a member does`);
  }
}

async function errorOf(answer: HttpAnswer): Promise<Error> {
  const problem = await jsonOf<SentProblem | null>(answer, PROBLEM_BYTES);
  const { code, detail = answer.summary, limit } = problem ?? {};
  if (code === 'blobUnavailable' || code === 'diskFull') return new Fault(code, detail);
  const isRefused = code !== undefined && (!answer.isTemporaryFailure || code === 'storageFull');
  if (isRefused) return new Rejection(code as RejectionCode, detail, limit === undefined ? {} : { limit });
  return new Fault('peerUnreachable', `${answer.summary}: ${detail}`);
}
