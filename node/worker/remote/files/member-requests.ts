import { retryBudget } from '../../../../src/async/retry.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import { backoffMs } from '../../../../src/base/backoff.ts';
import { Fault, Rejection, type RejectionCode, type RejectionDetails } from '../../../../src/base/errors.ts';
import type { BlobPlacement } from '../../../blobs/index.ts';
import type { HttpAnswer } from '../../../platform/http/http-answer.ts';
import { type FileAnswer, FILES_PATH } from '../../protocol/files.ts';
import { ProxyRefusal } from '../link/answer-error.ts';
import { type AddressOptions, type MemberAddress, MemberAddresses } from '../link/member-addresses.ts';
import { HolderAddresses } from './holder-addresses.ts';

export interface MemberRequestsOptions extends Omit<AddressOptions, 'env'> {
  /** The worker's own credential. */
  readonly token: string;
  /** How long requests are repeated without progress. Default: `PATIENCE_MS`. */
  readonly patienceMs?: number;
}

const PATIENCE_MS = 60_000;
const PAUSES = { minMs: 50, maxMs: 5_000 };
const PLACEMENT_BYTES = 1024 * 1024;
const PROBLEM_BYTES = 64 * 1024;
/**
 * The settings of hedged requests. A request is duplicated after a silence of `share` times the retry time
 * (`patienceMs`), plus the time that the member needs to store what was sent.
 */
const OVERLAP = { share: 1 / 6, storedBytesPerMs: 10_000, requestsMax: 4 };

/** JSON, a few bytes, or a function that returns the bytes for each try. */
type Body = Readonly<Record<string, unknown>> | Uint8Array | (() => AsyncIterable<Uint8Array>);

/** A member has answered that it cannot reach the others. */
class OthersUnreachable extends Fault {}

/** Whether no member has answered, so that every job of this machine would fail alike. */
export function isUnreachable(error: unknown): error is Fault {
  return error instanceof Fault && error.code === 'peerUnreachable' && !(error instanceof OthersUnreachable);
}

/** The requests of a worker for files. All of them are safe to repeat, at any member. */
export class MemberRequests {
  readonly holders: HolderAddresses;
  readonly #options: MemberRequestsOptions;
  readonly #addresses: MemberAddresses;

  constructor(options: MemberRequestsOptions) {
    this.#options = options;
    this.#addresses = new MemberAddresses(Math.random, { ...options, env: process.env });
    this.holders = new HolderAddresses({ addresses: this.#addresses, askPlacement: (at) => this.#askPlacement(at) });
  }

  /** After this time without an answer, another member is asked. */
  get silentMs(): number {
    return (this.#options.patienceMs || PATIENCE_MS) * OVERLAP.share;
  }

  /**
   * Sends a hedged request. A silent member may be dead or only slow, so its request stays open while a duplicate goes
   * to the next member, and the first success counts. Only a failure of the original request is thrown, because a
   * duplicate may exceed a limit.
   * @param path below `FILES_PATH`, with the query
   * @param holder gets the first request instead of the current address, unless it has failed since it was chosen
   * @throws the member's Rejection or Fault; Fault `peerUnreachable`
   */
  async post(path: string, body: Body, holder: MemberAddress | null = null): Promise<HttpAnswer> {
    const { promise, resolve, reject } = Promise.withResolvers<{ answer: HttpAnswer; request: AbortController }>();
    const requests = new Set<AbortController>();
    let address = holder !== null && this.holders.has(holder) ? holder : this.#addresses.current;
    let timer: NodeJS.Timeout | undefined;
    const awaitSilence = (sentBytes: number): void => {
      clearTimeout(timer);
      if (requests.size === 0 || requests.size === OVERLAP.requestsMax) return;
      timer = setTimeout(send, this.silentMs + sentBytes / OVERLAP.storedBytesPerMs);
    };
    const send = (): void => {
      if (requests.size > 0) {
        this.holders.forget(address);
        this.#addresses.failed(address);
        address = this.#addresses.current;
      }
      const request = new AbortController();
      const failed = requests.size === 0 ? reject : () => request.abort();
      requests.add(request);
      awaitSilence(0);
      const content = typeof body === 'function' ? () => counted(body(), awaitSilence) : body;
      this.#send(address, path, content, request.signal).then((answer) => resolve({ answer, request }), failed);
    };
    try {
      send();
      const { answer, request } = await promise;
      requests.delete(request);
      return answer;
    } finally {
      clearTimeout(timer);
      for (const request of requests) request.abort();
      requests.clear();
    }
  }

  async #askPlacement(address: MemberAddress): Promise<BlobPlacement> {
    const answer = await this.#send(address, 'placement', {}, AbortSignal.timeout(PATIENCE_MS));
    return (await jsonOf<FileAnswer<'placement'>>(answer, PLACEMENT_BYTES)).value;
  }

  async #send(address: MemberAddress, path: string, content: Body, signal: AbortSignal): Promise<HttpAnswer> {
    const { type, body } = encodeBody(content);
    const headers = { authorization: `Bearer ${this.#options.token}`, 'content-type': type };
    const answer = await address.send(`${FILES_PATH}/${path}`, { method: 'POST', headers, body, signal });
    if (answer.status === 200 && answer.headers['content-type']?.startsWith('text/html') !== true) return answer;
    throw await errorOf(answer);
  }

  /** Runs a step, and retries it as `retries` decides. */
  async repeat<Result>(step: () => Promise<Result>, patienceMs?: number): Promise<Result> {
    const awaitRetry = this.retries(patienceMs);
    for (;;) {
      try {
        return await step();
      } catch (error) {
        await awaitRetry(error);
      }
    }
  }

  /** Returns a function that waits after a failure and chooses the next member, or throws if a retry is of no use. */
  retries(patienceMs = this.#options.patienceMs ?? PATIENCE_MS): (error: unknown) => Promise<void> {
    let hasTime: (() => boolean) | undefined;
    let count = 0;
    let refusals = 0;
    let used = this.#addresses.current;
    return async (error) => {
      if (!(error instanceof Fault)) throw error;
      // If every address refuses the size, the job is at fault, and another machine would not help.
      if (error instanceof ProxyRefusal && error.status === 413 && ++refusals >= this.#addresses.count)
        throw new Rejection('tooLarge', error.message);
      // A member that is busy with other workers is worth waiting for.
      if (hasTime === undefined || error.code === 'overloaded')
        hasTime = retryBudget(patienceMs, () => performance.now());
      if (!hasTime()) throw error;
      this.#addresses.failed(used);
      // These errors go to the caller, which shows why the job waits, and then retries at the next member.
      if (error.code === 'blobUnavailable' || error.code === 'bucketUnavailable') throw error;
      await sleep(backoffMs(count, PAUSES) * Math.random());
      count += 1;
      used = this.#addresses.current;
    };
  }
}

function encodeBody(body: Body): { readonly type: string; readonly body: Uint8Array | AsyncIterable<Uint8Array> } {
  if (typeof body === 'function') return { type: 'application/octet-stream', body: body() };
  if (body instanceof Uint8Array) return { type: 'application/octet-stream', body };
  return { type: 'application/json', body: Buffer.from(JSON.stringify(body)) };
}

async function* counted(source: AsyncIterable<Uint8Array>, sent: (bytes: number) => void): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of source) {
    bytes += chunk.length;
    sent(bytes);
    yield chunk;
  }
}

interface SentProblem extends RejectionDetails {
  readonly code?: string;
  readonly detail?: string;
}

/**
 * Parses the JSON of an answer.
 * @throws Fault `peerUnreachable` if it is not JSON, as when a proxy has answered instead of a member
 */
export async function jsonOf<Value>(answer: HttpAnswer, maxBytes: number): Promise<Value> {
  const bytes = await answer.bytes(maxBytes);
  try {
    return JSON.parse(bytes.toString()) as Value;
  } catch {
    throw new ProxyRefusal(answer);
  }
}

async function errorOf(answer: HttpAnswer): Promise<Error> {
  // A body that cannot be read as a member's problem is reported below as the refusal of a proxy.
  const problem = await jsonOf<SentProblem | null>(answer, PROBLEM_BYTES).catch(() => null);
  const { code, detail, limit } = problem ?? {};
  if (typeof code !== 'string' || typeof detail !== 'string') return new ProxyRefusal(answer);
  if (code === 'blobUnavailable' || code === 'bucketUnavailable' || code === 'diskFull') return new Fault(code, detail);
  if (code === 'peerUnreachable') return new OthersUnreachable(code, detail);
  if (code === 'tooManyRequests') return new Fault('overloaded', detail);
  const isRefused = !answer.isTemporaryFailure || code === 'storageFull';
  if (isRefused) return new Rejection(code as RejectionCode, detail, limit === undefined ? {} : { limit });
  return new Fault('peerUnreachable', `${answer.summary}: ${detail}`);
}
