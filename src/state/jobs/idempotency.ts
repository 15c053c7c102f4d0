import type { GroupId, JobId, TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { chargedTo, refuseOverShare } from '../admission/shared-limits.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type ChecksOf, isId, shape, textOf } from '../checks/checks.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { CommandResult } from '../checks/command-result.ts';
import type { ClusterState } from '../tables/state.ts';

/** `bodyHash` distinguishes a repeated request from another one under the same key. */
export interface Idempotency {
  readonly key: string;
  readonly bodyHash: string;
}

export const isIdempotencyKey = textOf(LIMITS.idempotencyKeyLength);
export const isIdempotency = shape({ key: isIdempotencyKey, bodyHash: isId } satisfies ChecksOf<Idempotency>);

/** The client that a key belongs to. Several tokens can have the same name, and then the same `id`. */
export interface KeyOwner {
  readonly id: string;
  /** Absent or null: it has no token in the state. */
  readonly token?: TokenId | null;
}

/**
 * Returns under what a client's key is stored. Each client has keys of its own: two of them may use the same one. A key
 * that a lower level stored under the name of a token stays there until it expires.
 */
export function idempotencyKey(state: ClusterState, { id, token }: KeyOwner, key: string): string {
  const byName = `${id}\0${key}`;
  const isByName = token === undefined || token === null || !clusterHas(state, 'idempotencyPerToken');
  if (isByName || state.idempotency.has(byName)) return byName;
  // A pipeline that is retried logs in again, and has another token.
  const login = state.exchanges.get(token);
  if (login !== undefined) return `identity:${login.identity}\0${key}`;
  return `tokenId:${state.tokens.get(token)?.firstId ?? token}\0${key}`;
}

/** What a request created. */
export type Created = { readonly job: JobId } | { readonly group: GroupId };

/** The result of a request whose key is known; null: the key is new, or there is none. */
export function knownRequest(
  state: ClusterState,
  idempotency: Idempotency | null,
  by: KeyOwner,
  kind: 'job' | 'group',
): CommandResult | null {
  if (idempotency === null) return null;
  const known = state.idempotency.get(idempotencyKey(state, by, idempotency.key));
  if (known === undefined) return null;
  if ('bodyHash' in known && known.bodyHash === idempotency.bodyHash) {
    if (kind === 'job' && 'job' in known) return { ok: true, job: known.job, existed: true };
    if (kind === 'group' && 'group' in known) return { ok: true, group: known.group, existed: true };
  }
  return refuse('idempotencyConflict', 'the key was used for another request', 'Idempotency-Key');
}

/** Refuses a request if no further key of its project can be remembered. */
export function refuseKey(
  state: ClusterState,
  given: Pick<Idempotency, 'key'> | null,
  project: string,
): Refusal | null {
  return given === null ? null : refuseOverShare(state, 'idempotencyKeys', [project, 1]);
}

/** Remembers for a day what was created under a key. */
export function noteRequest(
  changes: ChangeSet,
  idempotency: Idempotency | null,
  by: KeyOwner,
  made: Created,
  project: string,
): Refusal | null {
  if (idempotency === null) return null;
  const { state, now } = changes;
  const refusal = refuseKey(state, idempotency, project);
  if (refusal !== null) return refusal;
  const key = idempotencyKey(state, by, idempotency.key);
  const record = { ...made, bodyHash: idempotency.bodyHash, expiresAt: now.at + LIMITS.idempotencyTtlMs };
  changes.put(state.idempotency, key, { ...record, ...chargedTo(state, project) });
  return null;
}

/** The result of the first of two equal requests; null: its key is no longer known. */
export function repeatedRequest(
  state: ClusterState,
  idempotency: Idempotency | null,
  by: KeyOwner,
  made: Created,
): CommandResult | null {
  if (idempotency === null) return { ok: true, ...made };
  const known = state.idempotency.get(idempotencyKey(state, by, idempotency.key));
  if (known === undefined || 'batch' in known) return null;
  const first: Created = 'job' in known ? { job: known.job } : { group: known.group };
  const isFirst = idOf(first) === idOf(made);
  return { ok: true, ...first, ...(isFirst ? {} : { existed: true }) };
}

function idOf(made: Created): string {
  return 'job' in made ? made.job : made.group;
}
