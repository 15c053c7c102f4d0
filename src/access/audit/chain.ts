import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { LIMITS } from '../../base/limits.ts';
import { AUDIT_CHAINS, type AuditChain, type AuditEnd, type AuditEnds, type AuditEntry, ofEachChain } from './entry.ts';

/** The number of entries that each chain keeps. */
export const AUDIT_LIMITS: Readonly<Record<AuditChain, number>> = {
  settings: LIMITS.auditSettings,
  access: LIMITS.auditAccess,
  secrets: LIMITS.auditSecrets,
  activity: LIMITS.auditActivity,
  refused: LIMITS.auditRefused,
};

/** An entry of the audit log that was changed or removed. */
export interface AuditFault {
  readonly chain: AuditChain;
  readonly number: number;
  readonly fault: 'altered' | 'missing';
}

type ChainFault = Omit<AuditFault, 'chain'>;

/**
 * Returns the SHA-256, in hex, of an entry together with the hash of the previous entry. The hashed bytes are a JSON
 * array without white space, in UTF-8. The order of that array must never change.
 */
export function hashAuditEntry(entry: Omit<AuditEntry, 'hash'>): string {
  const { previous, chain, number, at, index, principal, token, address } = entry;
  const { action, kind, objects, through, count, project, refused } = entry;
  const who = [principal, token, address];
  const what = [action, kind, objects, through, count, project, refused];
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify([previous, chain, number, at, index, ...who, ...what]))));
}

/**
 * Verifies the hashes of the audit log. Each chain is checked from its newest entry to its oldest, so that entries
 * which are added or removed during the check do not matter.
 */
export class AuditCheck {
  readonly #chains: Readonly<Record<AuditChain, ChainCheck>>;

  constructor(ends: AuditEnds) {
    this.#chains = ofEachChain((chain) => new ChainCheck(ends[chain]));
  }

  /** Checks the next entry of a chain. The entries of each chain must be added newest first. */
  add(entry: AuditEntry): void {
    this.#chains[entry.chain].add(entry);
  }

  /** Returns the number of entries of the chain that were checked. */
  checked(chain: AuditChain): number {
    return this.#chains[chain].checked;
  }

  /**
   * Returns the oldest fault of each chain. All entries must have been added.
   * @param ends the ends of the chains after the check. Entries that the limit has removed by then are not missing.
   */
  faults(ends: AuditEnds): readonly AuditFault[] {
    return AUDIT_CHAINS.flatMap((chain) => {
      const fault = this.#chains[chain].finish(ends[chain].number - AUDIT_LIMITS[chain]);
      return fault === null ? [] : [{ chain, ...fault }];
    });
  }
}

class ChainCheck {
  checked = 0;
  #oldest: ChainFault | null = null;
  /** The number and hash that the next entry must have. The hash is null if the newer entry is missing or altered. */
  #expected: { readonly number: number; readonly hash: string | null };

  constructor(end: AuditEnd) {
    this.#expected = end;
  }

  add(entry: AuditEntry): void {
    const { number, previous } = entry;
    this.checked += 1;
    const isNext = number === this.#expected.number;
    if (!isNext) this.#oldest = { number: number + 1, fault: 'missing' };
    const expected = isNext ? this.#expected.hash : null;
    const isSound = hashAuditEntry(entry) === entry.hash;
    if (!isSound || (expected !== null && expected !== entry.hash)) this.#oldest = { number, fault: 'altered' };
    this.#expected = { number: number - 1, hash: isSound ? previous : null };
  }

  /** @param removed the number of the last entry that the limit has removed */
  finish(removed: number): ChainFault | null {
    const { number } = this.#expected;
    return number > Math.max(removed, 0) ? { number, fault: 'missing' } : this.#oldest;
  }
}
