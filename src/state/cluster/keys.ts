import { BACKUP_SECRETS_NAME } from '../../backups/backups.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import { BUCKET_SECRETS_NAME } from '../../space/bucket.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { hooksOf, type LayerHooks, type SealedName, type SealedRules } from '../tables/layer-hooks.ts';
import type { KeysRecord, RetiredKey } from '../tables/records.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import type { Table } from '../tables/table.ts';
import type { Tables, StateTable } from '../tables/tables.ts';

const NO_KEYS: KeysRecord = { rotations: 0, phase: 'done', retired: [] };

export function keysOf({ cluster }: Pick<ClusterState, 'cluster'>): KeysRecord {
  return cluster?.keys ?? NO_KEYS;
}

export function putKeys({ state }: ChangeSet, keys: KeysRecord): void {
  if (state.cluster !== null) state.cluster = { ...state.cluster, keys };
}

/**
 * Begins a rotation of the cluster key. A rotation that is under way is abandoned, because a member that has been
 * removed since may know its key.
 */
export function beginRotation(changes: ChangeSet): void {
  const keys = keysOf(changes.state);
  putKeys(changes, { ...keys, rotations: keys.rotations + 1, phase: 'distributing' });
}

/** Restarts the key rotation with another key, if one is under way. */
export function restartRotation(changes: ChangeSet): void {
  if (keysOf(changes.state).phase !== 'done') beginRotation(changes);
}

/**
 * Refuses a new join token during a rotation. The token could contain the old key, and a node that joined now would
 * miss the new one.
 */
export function refuseWhileRotating(state: ClusterState): Refusal | null {
  if (keysOf(state).phase === 'done') return null;
  const next = 'try again when that has ended; quorate cluster status shows what it waits for';
  return refuse('changeInProgress', `the cluster key is being rotated: ${next}`);
}

/** Returns whether a retired key must be kept, because a credential that was issued with it may still be presented. */
export function isKeyNeeded(state: ClusterState, key: RetiredKey, now: Timestamp): boolean {
  const { jobs, machines } = state;
  return (
    now < (keysOf(state).keptUntil ?? Infinity) ||
    machines.values().some(({ requestedAt }) => requestedAt <= key.at) ||
    jobs.values().some((job) => isLive(job) && job.current.assignedAt <= key.at)
  );
}

/** An encrypted field of a record. */
export interface SealedText {
  /** A key of `SealedRules`. */
  readonly table: string;
  readonly key: string;
  readonly sealed: string;
  readonly name: SealedName;
}

export interface SealedTable {
  readonly records: Table<StateTable, string, { readonly sealed: string | null }>;
  readonly nameOf: (record: never) => SealedName;
}

const CORE_RULES: SealedRules<Tables> = {
  secrets: ({ project, name }) => ({ project, name }),
  backupSchedules: () => BACKUP_SECRETS_NAME,
  buckets: () => BUCKET_SECRETS_NAME,
  signingKeys: () => null,
};

/** Returns the tables whose records have an encrypted field, by the keys of their rules. */
export function sealedTables(state: ClusterState): ReadonlyMap<string, SealedTable> {
  const tables = new Map<string, SealedTable>();
  const add = (owner: object, rules: NonNullable<LayerHooks['sealed']>): void => {
    for (const [field, nameOf] of Object.entries(rules))
      tables.set(field, { records: Reflect.get(owner, field), nameOf });
  };
  add(state, CORE_RULES);
  for (const layer of hooksOf(state)) add(state.of(layer.Tables), layer.sealed ?? {});
  return tables;
}

/** Yields everything in the state that is encrypted with a cluster key. */
export function* sealedTexts(state: ClusterState): Generator<SealedText, void> {
  for (const [table, { records, nameOf }] of sealedTables(state)) {
    for (const [key, record] of records)
      if (record.sealed !== null) yield { table, key, sealed: record.sealed, name: nameOf(record as never) };
  }
}

/** Returns the end of an encrypted text, which is its authentication tag and therefore identifies it. */
export function sealedTagOf(sealed: string): string {
  return sealed.slice(-22);
}
