import type { TokenId } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';

/**
 * Entries are in several chains, each with its own limit, so that nobody can remove the important ones by causing many
 * others.
 * - `settings`: changes that need rights in the whole cluster, such as those of tokens, members and queues.
 * - `access`: commands in running jobs, exchanged identity tokens, backups and the like.
 * - `secrets`: changes of secrets, and the jobs that received them.
 * - `activity`: changes of jobs, groups, schedules and names.
 * - `refused`: refused requests.
 */
export const AUDIT_CHAINS = ['settings', 'access', 'secrets', 'activity', 'refused'] as const;
export type AuditChain = (typeof AUDIT_CHAINS)[number];

export function ofEachChain<Value>(valueOf: (chain: AuditChain) => Value): Record<AuditChain, Value> {
  return Object.fromEntries(AUDIT_CHAINS.map((chain) => [chain, valueOf(chain)])) as Record<AuditChain, Value>;
}

/** Who did what, from where, and whether it was allowed. It never contains a value of a secret, a token or a variable. */
export interface AuditAction {
  /** `token:NAME`, `job:ID`, `local`, `joinToken:ID`, `identity:PROVIDER:SUBJECT`, `recovery`; `nobody` without a valid token. */
  readonly principal: string;
  /** Distinguishes tokens with the same name. For a job with access to its project: that of its submitter. Null: none. */
  readonly token: TokenId | null;
  /** Of the client. Null: unknown, or there is none. */
  readonly address: string | null;
  /** The name of the endpoint in the API, such as `createToken`. */
  readonly action: string;
  readonly kind: string;
  /** Ids or names, at most `AUDIT_OBJECTS_MAX`. */
  readonly objects: readonly string[];
  /** With one object, the first job of a batch: the last one. Null: no batch. */
  readonly through: string | null;
  /** How many there are in total, or how often it was refused. */
  readonly count: number;
  /** Null: it concerns the whole cluster, or the project is not known. */
  readonly project: string | null;
  /** The error code with which it was refused. Null: it was allowed. */
  readonly refused: string | null;
}

export interface AuditEntry extends AuditAction {
  readonly chain: AuditChain;
  /** Counts from 1 in its chain. */
  readonly number: number;
  readonly at: Timestamp;
  /** The index in the replicated log. */
  readonly index: number;
  /** The hash of the entry before it in its chain. Empty: it is the first one. */
  readonly previous: string;
  /** See `hashOf`. */
  readonly hash: string;
}

export const AUDIT_OBJECTS_MAX = 64;

/** The end of a chain. */
export interface AuditEnd {
  /** The number of the last entry. 0: there is none. */
  readonly number: number;
  readonly hash: string;
}
export type AuditEnds = { readonly [Chain in AuditChain]: AuditEnd };

const NONE: AuditEnd = { number: 0, hash: '' };
export const NO_AUDIT: AuditEnds = ofEachChain(() => NONE);

/** Orders the entries of all chains as they were written. */
export function compareEntries(a: AuditEntry, b: AuditEntry): number {
  return a.index - b.index || AUDIT_CHAINS.indexOf(a.chain) - AUDIT_CHAINS.indexOf(b.chain) || a.number - b.number;
}
