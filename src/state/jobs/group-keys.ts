import type { JobSpec } from '../../jobs/spec.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Idempotency, KeyOwner } from './idempotency.ts';
import { type Caller, mayIn } from '../access/permissions.ts';
import type { ClusterState } from '../tables/state.ts';

interface Submission {
  readonly spec: JobSpec;
  readonly idempotency: Idempotency | null;
  readonly keyScope?: 'group';
}

/** No principal has an id that begins with `group:`. */
export function keyOwnerOf({ spec: { group }, keyScope }: Submission, by: KeyOwner): KeyOwner {
  return keyScope === 'group' && typeof group === 'string' ? { id: `group:${group}` } : by;
}

/** Must be called before the key is looked up: the answer would show to outsiders whether it is in use. */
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
