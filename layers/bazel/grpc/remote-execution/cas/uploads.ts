import { ConditionVariable } from '../../../../../src/async/wait.ts';
import { TIMED_OUT, withTimeout } from '../../../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../../../src/base/errors.ts';
import { Shares } from '../../../../../src/base/shares.ts';
import type { Digest } from '../../../../../src/content/cas/digest.ts';
import type { CasStore } from './cas-store.ts';

export interface ResumableUploadsOptions {
  /** An upload without new data for this long is aborted. */
  readonly idleMs: number;
  /** The maximum number of uploads in progress, which the projects share. */
  readonly max: number;
}

/**
 * Resumable uploads of blobs: an interrupted upload can continue in another call. Nothing is kept of an aborted one.
 */
export class ResumableUploads {
  readonly #store: Pick<CasStore, 'upload'>;
  readonly #options: ResumableUploadsOptions;
  readonly #uploads = new Map<string, ResumableUpload>();
  readonly #shares = new Shares();

  constructor(store: Pick<CasStore, 'upload'>, options: ResumableUploadsOptions) {
    this.#store = store;
    this.#options = options;
  }

  /** Returns the upload in progress with this name, or null if there is none. */
  find(name: string): ResumableUpload | null {
    return this.#uploads.get(name) ?? null;
  }

  /**
   * Begins an upload.
   * @param project the project whose share of the uploads it uses
   * @throws Fault `overloaded`
   */
  begin(name: string, digest: Digest, project: string): ResumableUpload {
    if (!this.#shares.hasRoom(this.#options.max, [[project, 1]])) {
      throw new Fault('overloaded', 'too many uploads are in progress (grpcUploads)');
    }
    const upload = new ResumableUpload(this.#options.idleMs);
    const done = this.#store.upload(digest, upload.pieces(), project);
    const end = (): void => {
      this.#uploads.delete(name);
      this.#shares.add(project, -1);
    };
    upload.follow(done.finally(end));
    this.#shares.add(project, 1);
    this.#uploads.set(name, upload);
    return upload;
  }
}

interface Piece {
  readonly bytes: Uint8Array;
  readonly settle: (outcome: 'taken' | Promise<'stored'>) => void;
}

/** A single upload: calls push pieces into it, and the store consumes them. */
export class ResumableUpload {
  readonly #idleMs: number;
  #received = 0;
  #waiting: Piece | null = null;
  #finished = false;
  #failure: { readonly error: unknown } | null = null;
  readonly #changed = new ConditionVariable();
  #done: Promise<void> = Promise.resolve();
  /** The outcome of the upload, or null while the store is still reading. */
  #ended: Promise<'stored'> | null = null;

  constructor(idleMs: number) {
    this.#idleMs = idleMs;
  }

  /** The number of bytes of the blob that were received. */
  get received(): number {
    return this.#received;
  }

  /**
   * Connects the upload to the write that consumes its pieces.
   * @param done settles when the store has the whole blob or has failed
   */
  follow(done: Promise<void>): void {
    this.#done = done;
    const ended = done.then(() => 'stored' as const);
    const end = (): void => {
      this.#ended = ended;
      this.#waiting?.settle(ended);
    };
    ended.then(end, end);
  }

  /**
   * Resolves once the store has consumed the bytes or has the whole blob. The latter happens when another call has sent
   * the rest.
   * @throws the error of the store; Rejection `invalidRequest` for a gap, `conflict` if another push is pending
   */
  async push(offset: number, bytes: Uint8Array): Promise<'taken' | 'stored'> {
    if (this.#waiting !== null) throw new Rejection('conflict', 'another call is sending data for this upload');
    if (offset > this.#received || offset < 0) {
      const detail = `the upload continues at ${this.#received}, not at ${offset}`;
      throw new Rejection('invalidRequest', detail, { field: 'write_offset' });
    }
    // After an interruption, the client may resend bytes.
    const fresh = bytes.subarray(Math.min(this.#received - offset, bytes.length));
    if (fresh.length === 0) return 'taken';
    if (this.#ended !== null) return await this.#ended;
    // `follow` settles this promise if the upload ends. Racing each piece against that end would instead keep one
    // promise reaction in memory per piece.
    const { promise, resolve } = Promise.withResolvers<'taken' | 'stored'>();
    this.#waiting = { bytes: fresh, settle: resolve };
    this.#changed.notify();
    return await promise;
  }

  /** Fails the upload, so that the store discards what it has received. */
  abort(error: unknown): void {
    this.#failure = { error };
    this.#changed.notify();
  }

  /**
   * Marks the end of the blob, and resolves once it is stored.
   * @throws the error of the store
   */
  async finish(): Promise<void> {
    this.#finished = true;
    this.#changed.notify();
    await this.#done;
  }

  async *pieces(): AsyncGenerator<Uint8Array, void> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure.error;
      const piece = this.#waiting;
      if (piece !== null) {
        yield piece.bytes;
        this.#received += piece.bytes.length;
        this.#waiting = null;
        piece.settle('taken');
      } else if (this.#finished) return;
      else await this.#waitForChange();
    }
  }

  async #waitForChange(): Promise<void> {
    if ((await withTimeout(this.#changed.next(), this.#idleMs)) === TIMED_OUT) {
      throw new Fault('timedOut', 'the upload was aborted because no data arrived for too long');
    }
  }
}
