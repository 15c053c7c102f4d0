import { type Checked, isId, isNewJobId, positiveUpTo, shape, textUpTo } from '../../base/checks.ts';
import { type GroupId, type JobId, lineId, type TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { ownCopy } from '../../base/own-copy.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { type Caller, mayIn } from '../access/permissions.ts';
import { chargedTo, refuseOverShare } from '../admission/quotas.ts';
import type { ChangeSet, CommandResult } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { hasNumber, withNumber } from './number-ranges.ts';

const isIdempotencyKey = textUpTo(LIMITS.idempotencyKeyLength);
/** `bodyHash` distinguishes a repeated request from another one under the same key. */
export const isIdempotency = shape({ key: isIdempotencyKey, bodyHash: isId });
export type Idempotency = Checked<typeof isIdempotency>;

/** The client that a key belongs to. Several tokens can have the same name, and then the same `id`. */
export interface KeyOwner {
  readonly id: string;
  /** The client's token. It is absent or null if the client has no token in the state. */
  readonly token?: TokenId | null;
}

/**
 * Returns the table key under which a client's idempotency key is stored. Each client has its own keys, so two clients
 * may use the same one. A key that a lower level stored under the name of a token stays there until it expires.
 */
export function idempotencyKey(state: ClusterState, { id, token }: KeyOwner, key: string): string {
  const byName = `${id}\0${key}`;
  const isByName = token === undefined || token === null || !clusterHas(state, 'idempotencyPerToken');
  if (isByName || state.idempotency.has(byName)) return byName;
  // A retried pipeline logs in again and gets another token, so the keys of a login belong to its identity.
  const login = state.exchanges.get(token);
  if (login !== undefined) return `identity:${login.identity}\0${key}`;
  return `tokenId:${state.tokens.get(token)?.firstId ?? token}\0${key}`;
}

/** What a request created. */
export type Created = { readonly job: JobId } | { readonly group: GroupId };

/** Returns the result of an earlier request with this key, or null if the key is new or absent. */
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
  changes.put(state.idempotency, ownCopy(key), ownCopy({ ...record, ...chargedTo(state, project) }));
  return null;
}

/** Returns the result of the first of two equal requests, or null if its key is no longer known. */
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
  const isFirst = createdId(first) === createdId(made);
  return { ok: true, ...first, ...(isFirst ? {} : { existed: true }) };
}

function createdId(made: Created): string {
  return 'job' in made ? made.job : made.group;
}

interface Submission {
  readonly spec: JobSpec;
  readonly idempotency: Idempotency | null;
  readonly keyScope?: 'group';
}

/**
 * Returns the owner of a submission's key, which is its group or its client. The two cannot collide, because no
 * principal has an id that begins with `group:`.
 */
export function chooseKeyOwner({ spec: { group }, keyScope }: Submission, by: KeyOwner): KeyOwner {
  return keyScope === 'group' && typeof group === 'string' ? { id: `group:${group}` } : by;
}

/**
 * Refuses a caller that may not use the keys of a group. Call this before the key is looked up, or the answer would
 * show outsiders whether it is in use.
 */
export function permitGroupKey(
  state: ClusterState,
  { spec, idempotency, keyScope }: Submission,
  by: Caller,
): Refusal | null {
  if (keyScope === undefined) return null;
  // A job could otherwise occupy the key of a later job of its group.
  if (by.kind === 'job') return refuse('forbidden', 'keyScope: a job cannot use the keys of a group', 'keyScope');
  if (idempotency === null)
    return refuse('invalidRequest', 'keyScope=group needs an idempotency key', 'Idempotency-Key');
  if (typeof spec.group !== 'string')
    return refuse('invalidRequest', 'keyScope=group needs a group in the spec', 'group');
  const group = state.groups.get(spec.group);
  if (group !== undefined && mayIn(by, 'jobs:write', group.project)) return null;
  return refuse('unknownGroup', `group: no group has the id ${spec.group}`, 'group');
}

/** `line` counts from 1 over all requests of the batch. If the key is new, the ids of the jobs count from `base`. */
export const isBatchKey = shape({
  key: isIdempotencyKey,
  line: positiveUpTo(LIMITS.batchJobs),
  base: isNewJobId,
});
export type BatchKey = Checked<typeof isBatchKey>;

/**
 * The maximum number of gaps between accepted lines. With more, the first gap is closed, and its lines are no longer
 * accepted under this key.
 */
const MAX_GAPS = 1000;

/**
 * Looks up a line of a batch that is sent under one key. All its lines share a record, which holds the accepted lines
 * and the id from which their ids count.
 * @returns the id for a new line, or the result of a line that was accepted before
 */
export function lineUnderKey(state: ClusterState, { key, line, base }: BatchKey, by: KeyOwner): JobId | CommandResult {
  const known = state.idempotency.get(idempotencyKey(state, by, key));
  if (known === undefined) return lineId(base, line);
  if (!('batch' in known))
    return refuse('idempotencyConflict', 'the key was used for another request', 'Idempotency-Key');
  const id = lineId(known.batch, line);
  return hasNumber(known.lines, line) ? { ok: true, job: id, existed: true } : id;
}

export function noteLine(changes: ChangeSet, given: BatchKey, by: KeyOwner, project: string): Refusal | null {
  const { state, now } = changes;
  const { line, base } = given;
  const key = idempotencyKey(state, by, given.key);
  const known = state.idempotency.get(key);
  if (known === undefined) {
    const refusal = refuseKey(state, given, project);
    if (refusal !== null) return refusal;
  }
  const before = known !== undefined && 'batch' in known ? known : null;
  const expiresAt = before?.expiresAt ?? now.at + LIMITS.idempotencyTtlMs;
  const lines = withNumber(before?.lines ?? [], line);
  if (lines.length > 2 * MAX_GAPS) lines.splice(1, 2);
  // The key counts for the project of its first line.
  const charged = chargedTo(state, before?.project ?? project);
  const record = { batch: before?.batch ?? base, lines, expiresAt, ...charged };
  // Only the first line needs `ownCopy`, because later lines reuse the strings that are stored already.
  if (before === null) changes.put(state.idempotency, ownCopy(key), ownCopy(record));
  else changes.put(state.idempotency, key, record);
  return null;
}

/** Returns the result of the first of two equal lines of a batch, or null if the key is no longer known. */
export function repeatedLine(state: ClusterState, batch: BatchKey, id: JobId, by: KeyOwner): CommandResult | null {
  const known = state.idempotency.get(idempotencyKey(state, by, batch.key));
  if (known === undefined || !('batch' in known)) return null;
  const job = lineId(known.batch, batch.line);
  return job === id ? { ok: true, job } : { ok: true, job, existed: true };
}
