import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { NodeId } from '../base/ids.ts';

/** The credential of one worker. The worker creates it, and the cluster stores only the hash. */
export interface WorkerCredential {
  readonly id: NodeId;
  /** SHA-256 of `token`, hex. */
  readonly hash: string;
  /** The value of `Authorization: Bearer`. */
  readonly token: string;
}

const TOKEN = /^qw_[0-9a-f]{64}$/;
const ID_DIGITS = 20;

/**
 * Creates the credential of a new worker.
 * @param random 32 random bytes
 */
export function makeWorkerCredential(random: Uint8Array): WorkerCredential {
  return credentialOf(`qw_${bytesToHex(random)}`);
}

/** Returns the credential that belongs to a token, or null if the text is not the token of a worker. */
export function parseWorkerCredential(token: string): WorkerCredential | null {
  return TOKEN.test(token) ? credentialOf(token) : null;
}

/**
 * Derives a worker's id from the hash of its token. A machine therefore cannot impersonate another worker, even after
 * that worker has left.
 */
export function workerIdOf(hash: string): NodeId {
  return `w-${hash.slice(0, ID_DIGITS)}` as NodeId;
}

/** Whether the id is that of a worker. The answer stays the same after the worker's record is removed. */
export function isWorkerId(id: NodeId): boolean {
  return id.startsWith('w-');
}

function credentialOf(token: string): WorkerCredential {
  const hash = bytesToHex(sha256(utf8ToBytes(token)));
  return { id: workerIdOf(hash), hash, token };
}
