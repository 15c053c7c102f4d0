import { hash, hkdfSync, timingSafeEqual } from 'node:crypto';
import type { JobAttempt } from '../../../src/access/auth.ts';
import { isJobId } from '../../../src/base/ids.ts';

/** `qjob_` JOB `_` ATTEMPT `_` MAC, and `_` WORKER if it was given to one. */
const TOKEN = /^qjob_([0-9a-f-]{36})_(\d{1,9})_([A-Za-z0-9_-]{43})(?:_([\w-]{1,64}))?$/;
const KEY_BYTES = 32;
/** The block size of SHA-256, to which HMAC (RFC 2104) pads its key. */
const BLOCK_BYTES = 64;

export interface TokenSubject extends JobAttempt {
  /** A job that is handed back keeps the number of its attempt, so a worker's token is valid only while it has the job. */
  readonly worker?: string;
}

/**
 * The tokens that jobs find in their environment. None is stored: each names its attempt and is authentic by a MAC
 * under a key that every member derives from the cluster's, so any node can create and check them.
 */
export class JobTokens {
  readonly #innerPad: Buffer;
  readonly #outerPad: Buffer;

  constructor(cluster: { readonly clusterKey: Uint8Array; readonly clusterId: string }) {
    const { clusterKey, clusterId } = cluster;
    const key = new Uint8Array(hkdfSync('sha256', clusterKey, clusterId, 'quorate job token 1', KEY_BYTES));
    this.#innerPad = Buffer.alloc(BLOCK_BYTES, 0x36);
    this.#outerPad = Buffer.alloc(BLOCK_BYTES, 0x5c);
    for (const [at, byte] of key.entries()) {
      this.#innerPad.writeUInt8(0x36 ^ byte, at);
      this.#outerPad.writeUInt8(0x5c ^ byte, at);
    }
  }

  format(subject: TokenSubject): string {
    const { id, attempt, worker } = subject;
    return `qjob_${id}_${attempt}_${this.#mac(subject).toString('base64url')}${worker === undefined ? '' : `_${worker}`}`;
  }

  /** The attempt that a token was made for, whether it still runs or not; null: it is not a token of a job. */
  parse(text: string): TokenSubject | null {
    const [, id = '', attempt, mac = '', worker] = TOKEN.exec(text) ?? [];
    if (!isJobId(id)) return null;
    const named = { id, attempt: Number(attempt), ...(worker !== undefined && { worker }) };
    return timingSafeEqual(Buffer.from(mac, 'base64url'), this.#mac(named)) ? named : null;
  }

  /** HMAC-SHA-256 by two calls without garbage, because each attempt needs one. */
  #mac({ id, attempt, worker }: TokenSubject): Buffer {
    const text = worker === undefined ? `${id}/${attempt}` : `${id}/${attempt}/${worker}`;
    const inner = hash('sha256', Buffer.concat([this.#innerPad, Buffer.from(text)]), 'buffer');
    return hash('sha256', Buffer.concat([this.#outerPad, inner]), 'buffer');
  }
}
