import { ONLY_RECORD_KEY } from '../../backups/backups.ts';
import { type BucketRecord, PREVIOUS_BUCKET_KEY } from '../../space/bucket.ts';
import { activeBackupSchedule } from '../cluster/backups.ts';
import { bucketOf, previousBucketOf } from '../cluster/bucket.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { hooksOf, type RestoreReport } from '../tables/layer-hooks.ts';

/** What a restore has stopped, and what now waits for the operator. */
export interface Detached {
  readonly pools: readonly string[];
  readonly ofLayers: readonly RestoreReport[];
  /** The target of the backup schedule that waits, or null if none does. */
  readonly backupTarget: string | null;
  /**
   * The address of the original's bucket, which the restored cluster never uses. It is null if the original had none,
   * or the restored cluster has adopted it.
   */
  readonly bucket: string | null;
}

/** How a restored cluster relates to the original from which its backup was made. */
export interface RestoreTerms {
  /** The id of the restored cluster. */
  readonly clusterId: string;
  /** `gone` means that the operator has declared the restored cluster to replace the original. */
  readonly original: 'mayRun' | 'gone';
  /** `forget` means that the restored cluster cannot decrypt the secrets. */
  readonly secrets: 'keep' | 'forget';
  /** The bucket of the restored cluster, if it has one. */
  readonly bucket: BucketRecord | null;
}

/**
 * Keeps a restored cluster from acting in other systems, such as the engines of pools, while the original may still
 * run. Also stops what cannot continue without the original's secrets. Only a restore may call this, because the
 * changes do not pass through the log.
 */
export function detachOriginal(changes: ChangeSet, { clusterId, original, secrets, bucket }: RestoreTerms): Detached {
  const { backupSchedules } = changes.state;
  const continues = original === 'gone' && secrets === 'keep';
  // A backup schedule runs only in the cluster that it names, so it continues only if it gets the new id.
  const schedule = activeBackupSchedule(changes.state);
  if (schedule !== null && continues)
    changes.put(backupSchedules, ONLY_RECORD_KEY, { ...schedule, clusterId, run: null });
  return {
    pools: original === 'gone' ? [] : holdPools(changes),
    ofLayers: hooksOf(changes.state).flatMap((layer) => layer.detach?.(changes, continues ? 'continue' : 'stop') ?? []),
    backupTarget: schedule === null || continues ? null : schedule.target,
    bucket: replaceBucket(changes, bucket),
  };
}

/**
 * Replaces the original's bucket and drops its journal. The journal in a backup is outdated, so a collector that
 * followed it would delete objects that the original uses. This holds even if the original is gone, because one of its
 * data folders may still be recovered.
 */
function replaceBucket(changes: ChangeSet, next: BucketRecord | null): string | null {
  const { buckets, bucketSegments, deletedOutputs } = changes.state;
  const original = bucketOf(changes.state);
  for (const position of bucketSegments.keys()) changes.put(bucketSegments, position, null);
  if (previousBucketOf(changes.state) !== null) changes.put(buckets, PREVIOUS_BUCKET_KEY, null);
  if (next === null) for (const job of deletedOutputs.keys()) changes.put(deletedOutputs, job, null);
  if (original !== null || next !== null) changes.put(buckets, ONLY_RECORD_KEY, next);
  return original === null || original.origin === next?.origin ? null : original.address;
}

function holdPools(changes: ChangeSet): readonly string[] {
  const { pools } = changes.state;
  // Pools that are being deleted are skipped, because `forkCluster` removes them without asking their engines.
  const kept = [...pools.values()].filter(({ state }) => state !== 'deleting');
  for (const pool of kept) changes.put(pools, pool.name, { ...pool, state: 'paused', manager: null, isHeld: true });
  return kept.map(({ name }) => name);
}
