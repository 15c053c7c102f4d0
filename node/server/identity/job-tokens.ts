import { hash, timingSafeEqual } from 'node:crypto';
import type { JobAttempt } from '../../../src/access/auth.ts';
import { isJobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { isLive } from '../../../src/state/index.ts';
import { deriveKey, type IssuingKeys, keyAt, keysSince, perKey } from '../secrets/cluster-keys.ts';

/** `qjob_` JOB `_` ATTEMPT `_` MAC, and `_` WORKER if it was given to one. */
const TOKEN = /^qjob_([0-9a-f-]{36})_(\d{1,9})_([A-Za-z0-9_-]{43})(?:_([\w-]{1,64}))?$/;
/** The block size of SHA-256, to which HMAC (RFC 2104) pads its key. */
const BLOCK_BYTES = 64;

export interface TokenSubject extends JobAttempt {
  /**
   * The worker that got the token. A job that is handed back keeps the number of its attempt, so a worker's token is
   * valid only while that worker has the job.
   */
  readonly worker?: string;
}

/**
 * The tokens that jobs find in their environment. None is stored: each names its attempt and is authenticated by a MAC
 * under a key that every member derives from the cluster key, so any node can create and check them.
 */
export class JobTokens {
  readonly #keys: IssuingKeys;
  readonly #padsOf: (key: Uint8Array) => { readonly inner: Uint8Array; readonly outer: Uint8Array };

  constructor(keys: IssuingKeys) {
    this.#keys = keys;
    this.#padsOf = perKey((clusterKey) => {
      const block = new Uint8Array(BLOCK_BYTES);
      block.set(deriveKey(clusterKey, keys.clusterId, 'quorate job token 1'));
      return { inner: block.map((byte) => 0x36 ^ byte), outer: block.map((byte) => 0x5c ^ byte) };
    });
  }

  format(subject: TokenSubject): string {
    const { id, attempt, worker } = subject;
    const mac = this.#mac(keyAt(this.#keys, this.#assignedAt(subject)), subject).toString('base64url');
    return `qjob_${id}_${attempt}_${mac}${worker === undefined ? '' : `_${worker}`}`;
  }

  /**
   * Returns the attempt that a token was made for, whether or not it still runs, or null if the text is no job token.
   */
  parse(text: string): TokenSubject | null {
    const [, id = '', attempt, mac = '', worker] = TOKEN.exec(text) ?? [];
    if (!isJobId(id)) return null;
    const named = { id, attempt: Number(attempt), ...(worker !== undefined && { worker }) };
    const given = Buffer.from(mac, 'base64url');
    const keys = keysSince(this.#keys, this.#assignedAt(named));
    return keys.some((key) => timingSafeEqual(given, this.#mac(key, named))) ? named : null;
  }

  #assignedAt({ id, attempt }: JobAttempt): Timestamp | undefined {
    const job = this.#keys.state?.jobs.get(id);
    return job !== undefined && isLive(job) && job.current.attempt === attempt ? job.current.assignedAt : undefined;
  }

  /** Computes HMAC-SHA-256 with two calls of `hash`, which create little garbage, because each attempt needs a MAC. */
  #mac(key: Uint8Array, { id, attempt, worker }: TokenSubject): Buffer {
    const pads = this.#padsOf(key);
    const text = worker === undefined ? `${id}/${attempt}` : `${id}/${attempt}/${worker}`;
    const inner = hash('sha256', Buffer.concat([pads.inner, Buffer.from(text)]), 'buffer');
    return hash('sha256', Buffer.concat([pads.outer, inner]), 'buffer');
  }
}
