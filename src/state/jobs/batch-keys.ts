import { type JobId, lineId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { chargedTo } from '../admission/shared-limits.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type ChecksOf, isNewJobId, positiveUpTo, shape } from '../checks/checks.ts';
import type { CommandResult } from '../checks/command-result.ts';
import { idempotencyKey, isIdempotencyKey, type KeyOwner, refuseKey } from './idempotency.ts';
import { hasNumber, withNumber } from './number-ranges.ts';
import type { ClusterState } from '../tables/state.ts';

/** `line` counts from 1 over all requests of the batch. If the key is new, the ids of the jobs count from `base`. */
export interface BatchKey {
  readonly key: string;
  readonly line: number;
  readonly base: JobId;
}

export const isBatchKey = shape({
  key: isIdempotencyKey,
  line: positiveUpTo(LIMITS.batchJobs),
  base: isNewJobId,
} satisfies ChecksOf<BatchKey>);

/** Gaps between accepted lines. With more gaps the first is closed: its lines are no longer accepted under this key. */
const MAX_GAPS = 1000;

/**
 * The lines of a batch that is sent under one key share a record, which holds the id from which theirs count and the
 * lines that were accepted.
 *
 * @returns the id of a line that is new; the result of a line that was accepted before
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
  changes.put(state.idempotency, key, { batch: before?.batch ?? base, lines, expiresAt, ...charged });
  return null;
}

/** @returns null when the key is no longer known */
export function repeatedLine(state: ClusterState, batch: BatchKey, id: JobId, by: KeyOwner): CommandResult | null {
  const known = state.idempotency.get(idempotencyKey(state, by, batch.key));
  if (known === undefined || !('batch' in known)) return null;
  const job = lineId(known.batch, batch.line);
  return job === id ? { ok: true, job } : { ok: true, job, existed: true };
}
