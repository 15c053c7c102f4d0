import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { AuditEntry } from './entry.ts';

/**
 * The SHA-256 of an entry with the hash of the one before it, in hex. The bytes are a JSON array without white space, in
 * UTF-8. Its order must never change.
 */
export function hashOf(entry: Omit<AuditEntry, 'hash'>): string {
  const { previous, chain, number, at, index, principal, token, address } = entry;
  const { action, kind, objects, through, count, project, refused } = entry;
  const who = [principal, token, address];
  const what = [action, kind, objects, through, count, project, refused];
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify([previous, chain, number, at, index, ...who, ...what]))));
}
