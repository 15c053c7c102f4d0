import { Semaphore } from '../../../../src/async/semaphore.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { AddressedBlob, AddressedRun } from '../../../blobs/index.ts';
import { HttpClient } from '../../../platform/http/http-client.ts';
import { hostOf, isLoopback } from '../../../platform/net/address.ts';
import { rangeHeader } from '../../../platform/object-storage/target.ts';

/** A signed URL of a blob in the bucket, with the member that signed it. */
export interface SignedBlob extends AddressedBlob {
  readonly member: URL;
}

export interface BucketDownloadsDependencies {
  /** Called once for each pause. The reason contains no more of an address than its host. */
  readonly onPause: (reason: string) => void;
  /** A monotonic clock in milliseconds. */
  readonly clock: () => number;
}

export interface BucketDownloadsOptions {
  /** How long the bucket may take for the connection, for the beginning of its answer, and for each `PACE_BYTES`. */
  readonly stallMs: number;
}

const PACE_BYTES = 1024 * 1024;
const RUNS_AT_ONCE = 8;

/**
 * Reads blobs from the cluster's bucket, at URLs that members have signed. Nothing is retried here, because members can
 * serve every blob too: a failure pauses the use of the bucket. A signed URL gives access to its blob, so no error may
 * contain one.
 */
export class BucketDownloads {
  readonly #dependencies: BucketDownloadsDependencies;
  readonly #stallMs: number;
  readonly #http: HttpClient;
  readonly #runs = new Semaphore(RUNS_AT_ONCE);
  #pausedUntil = Number.NEGATIVE_INFINITY;

  constructor(dependencies: BucketDownloadsDependencies, { stallMs }: BucketDownloadsOptions) {
    this.#dependencies = dependencies;
    this.#stallMs = stallMs;
    // An administrator has chosen the endpoint, which may be in a private network.
    this.#http = new HttpClient({ trusts: () => true, stallMs });
  }

  get isPaused(): boolean {
    return this.#dependencies.clock() < this.#pausedUntil;
  }

  pause(reason: string): void {
    if (this.isPaused) return;
    this.#pausedUntil = this.#dependencies.clock() + LIMITS.bucketPauseMs;
    this.#dependencies.onPause(reason);
  }

  /**
   * Yields the unverified bytes of a blob. If the bucket fails, the bytes end early and a pause begins.
   * @param member the member that has signed the address
   */
  read(blob: AddressedBlob, member: URL): AsyncGenerator<Uint8Array, void> {
    return this.#get(blob, member, null);
  }

  /** Reads a range of an object as `read` does. Returns no bytes during a pause. */
  async readRun(run: AddressedRun, member: URL): Promise<Uint8Array> {
    const range = rangeHeader({ offset: run.offset, length: run.size });
    return await this.#runs.run(async () =>
      Buffer.concat(this.isPaused ? [] : await Array.fromAsync(this.#get(run, member, range))),
    );
  }

  async *#get(
    { address, size }: AddressedBlob,
    member: URL,
    range: { readonly range: string } | null,
  ): AsyncGenerator<Uint8Array, void> {
    const request = new AbortController();
    try {
      const url = usableUrl(address, member);
      const answer = await this.#http.send(url, { headers: { ...range }, signal: request.signal });
      // The document of a refusal is not read, because it may quote the signature.
      if (answer.status !== (range === null ? 200 : 206)) throw failure(answer.summary);
      let received = 0;
      for await (const bytes of this.#enforcePace(answer.body(size), url)) {
        received += bytes.length;
        yield bytes;
      }
      if (received < size) throw failure(`${url.host} sent only ${received} of ${size} bytes`);
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      request.abort();
      this.pause(error.message);
    }
  }

  /**
   * Passes on a stream, and fails if it is too slow. A bucket that sends a few bytes now and then would never count as
   * stalled. The time that the reader takes does not count.
   */
  async *#enforcePace(stream: AsyncIterable<Uint8Array>, { host }: URL): AsyncGenerator<Uint8Array, void> {
    const { clock } = this.#dependencies;
    let received = 0;
    let waitedMs = 0;
    let askedAt = clock();
    for await (const bytes of stream) {
      received += bytes.length;
      waitedMs += clock() - askedAt;
      if (waitedMs > this.#stallMs) throw failure(`${host} sends too slowly`);
      if (received >= PACE_BYTES) {
        received = 0;
        waitedMs = 0;
      }
      yield bytes;
      askedAt = clock();
    }
  }
}

/**
 * Parses an address that a member has signed, and checks that this worker may use it.
 * @throws Fault `peerUnreachable`
 */
export function usableUrl(address: string, member: URL): URL {
  const url = URL.parse(address);
  if (url === null) throw failure(`${member.host} named no valid address`);
  // On this machine, a loopback port may belong to a job, which must not get the address.
  if (isLoopback(hostOf(url)) && !isLoopback(hostOf(member)))
    throw failure(`${url.host} is an address on the machine of a member`);
  return url;
}

function failure(message: string): Fault {
  return new Fault('peerUnreachable', message);
}
