import { patience } from '../../../../src/async/retry.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { backoffMs } from '../../../../src/base/backoff.ts';
import { Fault, Rejection, type RejectionCode, type RejectionDetails } from '../../../../src/base/errors.ts';
import type { HttpAnswer } from '../../../platform/http/http-answer.ts';
import { FILES_PATH } from '../../protocol/files.ts';
import { proxyError, ProxyRefusal } from '../link/answer-error.ts';
import { type AddressOptions, MemberAddresses } from '../link/member-addresses.ts';

export interface MemberRequestsOptions extends Omit<AddressOptions, 'env'> {
  /** The worker's own credential. */
  readonly token: string;
  /** How long requests are repeated without progress. Default: `PATIENCE_MS`. */
  readonly patienceMs?: number;
}

const PATIENCE_MS = 60_000;
const PAUSES = { minMs: 50, maxMs: 5_000 };
const PROBLEM_BYTES = 64 * 1024;

/** A member has answered that it cannot reach the others. */
class OthersUnreachable extends Fault {}

/** No member has answered, so every job of this machine would fail alike. */
export function isUnreachable(error: unknown): error is Fault {
  return error instanceof Fault && error.code === 'peerUnreachable' && !(error instanceof OthersUnreachable);
}

/** The requests of a worker for files. All of them are safe to repeat, at any member. */
export class MemberRequests {
  readonly #options: MemberRequestsOptions;
  readonly #addresses: MemberAddresses;

  constructor(options: MemberRequestsOptions) {
    this.#options = options;
    this.#addresses = new MemberAddresses(Math.random, { ...options, env: process.env });
  }

  /** @param path below `FILES_PATH`, with the query @throws the member's Rejection or Fault; Fault `peerUnreachable` */
  async post(path: string, body: object | AsyncIterable<Uint8Array>): Promise<HttpAnswer> {
    const { token } = this.#options;
    const isStream = Symbol.asyncIterator in body;
    const refused = new AbortController();
    const answer = await this.#addresses.current.send(`${FILES_PATH}/${path}`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        'content-type': isStream ? 'application/octet-stream' : 'application/json',
      },
      body: isStream ? body : Buffer.from(JSON.stringify(body)),
      signal: refused.signal,
    });
    if (answer.status === 200 && answer.headers['content-type']?.startsWith('text/html') !== true) return answer;
    // The rest of a large body is not sent.
    throw await errorOf(answer).finally(() => isStream && refused.abort());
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
    let hasTime: (() => boolean) | undefined;
    let [count, refusals, used] = [0, 0, this.#addresses.current];
    return async (error) => {
      if (!(error instanceof Fault)) throw error;
      // The size depends on the job, so another machine would not help.
      if (error instanceof ProxyRefusal && ++refusals >= this.#addresses.count)
        throw error.status === 413 ? new Rejection('tooLarge', error.message) : error;
      // A member that is busy with other workers is worth waiting for.
      if (hasTime === undefined || error.code === 'overloaded') hasTime = patience(patienceMs, () => performance.now());
      if (!hasTime()) throw error;
      this.#addresses.failed(used);
      // The job shows why it waits, and then asks the next member.
      if (error.code === 'blobUnavailable') throw error;
      await sleep(backoffMs(count, PAUSES) * Math.random());
      [count, used] = [count + 1, this.#addresses.current];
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
    throw new Fault('peerUnreachable', proxyError(answer).message);
  }
}

async function errorOf(answer: HttpAnswer): Promise<Error> {
  const problem = await jsonOf<SentProblem | null>(answer, PROBLEM_BYTES).catch(() => null);
  const { code, detail = answer.summary, limit } = problem ?? {};
  if (typeof code !== 'string') return proxyError(answer);
  if (code === 'blobUnavailable' || code === 'diskFull') return new Fault(code, detail);
  if (code === 'peerUnreachable') return new OthersUnreachable(code, detail);
  if (code === 'tooManyRequests') return new Fault('overloaded', detail);
  const isRefused = !answer.isTemporaryFailure || code === 'storageFull';
  if (isRefused) return new Rejection(code as RejectionCode, detail, limit === undefined ? {} : { limit });
  return new Fault('peerUnreachable', `${answer.summary}: ${detail}`);
}
