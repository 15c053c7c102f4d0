import type { ChangeSet } from '../tables/change-set.ts';
import type { KeysRecord, RetiredKey } from '../tables/records.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import type { Timestamp } from '../../base/time.ts';

const NO_KEYS: KeysRecord = { rotations: 0, phase: 'done', retired: [] };

export function keysOf({ cluster }: Pick<ClusterState, 'cluster'>): KeysRecord {
  return cluster?.keys ?? NO_KEYS;
}

export function putKeys({ state }: ChangeSet, keys: KeysRecord): void {
  if (state.cluster !== null) state.cluster = { ...state.cluster, keys };
}

/** A rotation that is under way is abandoned: a member that has been removed since may know its key. */
export function beginRotation(changes: ChangeSet): void {
  const keys = keysOf(changes.state);
  putKeys(changes, { ...keys, rotations: keys.rotations + 1, phase: 'distributing' });
}

/** Lets a rotation that is under way begin again, with another key. */
export function restartRotation(changes: ChangeSet): void {
  if (keysOf(changes.state).phase !== 'done') beginRotation(changes);
}

/** For new join tokens: they could contain the old key, and a node that joined now would miss the new one. */
export function refuseWhileRotating(state: ClusterState): Refusal | null {
  if (keysOf(state).phase === 'done') return null;
  const next = 'try again when that has ended; quorate cluster status shows what it waits for';
  return refuse('changeInProgress', `the cluster key is being rotated: ${next}`);
}

/** Whether something that was issued with this key can still be presented. */
export function isNeeded(state: ClusterState, key: RetiredKey, now: Timestamp): boolean {
  const { jobs, machines } = state;
  return (
    now < (keysOf(state).keptUntil ?? Infinity) ||
    machines.values().some(({ requestedAt }) => requestedAt <= key.at) ||
    jobs.values().some((job) => isLive(job) && job.current.assignedAt <= key.at)
  );
}
