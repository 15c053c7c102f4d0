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

/** @param random 32 random bytes */
export function makeWorkerCredential(random: Uint8Array): WorkerCredential {
  return credentialOf(`qw_${bytesToHex(random)}`);
}

/** @returns null if the text is not the token of a worker */
export function parseWorkerCredential(token: string): WorkerCredential | null {
  return TOKEN.test(token) ? credentialOf(token) : null;
}

/** The id follows from the secret, so no machine can act under the id of another one, even after that has left. */
export function workerIdOf(hash: string): NodeId {
  return `w-${hash.slice(0, ID_DIGITS)}` as NodeId;
}

/** It also works after the worker's record was removed. */
export function isWorkerId(id: NodeId): boolean {
  return id.startsWith('w-');
}

function credentialOf(token: string): WorkerCredential {
  const hash = bytesToHex(sha256(utf8ToBytes(token)));
  return { id: workerIdOf(hash), hash, token };
}
