import { SYSTEM } from '../../../src/access/auth.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import { bucketOf, type Command, journalOf } from '../../../src/state/index.ts';
import { RELEASES_PER_COMMAND } from '../../../src/state/member.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import type { BucketLog } from '../../blobs/index.ts';
import type { Replica } from '../replica/replica.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import { type IsNeeded, ownersAmongJobs, ownersAmongNames } from './content-owners.ts';

/**
 * Returns the blob thread's access to the bucket's journal in the Raft log. The result is a plain object of functions,
 * so that the blob thread can call them.
 * @param needsReported resolves once the needs of the state are being reported to the blob thread
 */
export function createBucketLog(
  replica: Pick<Replica, 'state' | 'isLeader' | 'barrier' | 'propose' | 'applier'>,
  needsReported: () => Promise<void>,
  isNeeded: IsNeeded = () => false,
): BucketLog {
  const propose = async (...commands: Command[]): Promise<void> =>
    throwIfRefused(await replica.propose(SYSTEM, commands));
  return {
    async read(from) {
      await replica.barrier();
      const bucket = bucketOf(replica.state);
      if (bucket === null) throw new Rejection('wrongState', 'the cluster has no bucket');
      return journalOf(replica.state, bucket, from);
    },
    append: (segment, round) => propose({ kind: 'appendBucketSegment', segment, round }),
    checkpoint: (checkpoint, round) => propose({ kind: 'storeBucketCheckpoint', ...checkpoint, round }),
    replaceJournal: (segment, checkpoint, round) =>
      propose({ kind: 'appendBucketSegment', segment, round }, { kind: 'storeBucketCheckpoint', ...checkpoint, round }),
    endMove: (movedIn) => propose({ kind: 'endBucketMove', movedIn }),
    async beginRelease(round) {
      const taken = [...replica.state.deletedOutputs.values()].slice(0, RELEASES_PER_COMMAND);
      if (taken.length > 0) await propose({ kind: 'beginBucketRelease', jobs: taken.map(({ job }) => job), round });
      return taken;
    },
    endRelease: (round) => propose({ kind: 'endBucketRelease', round }),
    async setDeletionPause(isPaused) {
      if (levelHas(levelOf(replica.state), 'bucketReleases'))
        await propose({ kind: 'setBucketHold', isHeld: isPaused });
    },
    async acceptGaps() {
      if (levelHas(levelOf(replica.state), 'bucketReleases')) await propose({ kind: 'acceptBucketGaps' });
    },
    async owners(kind, after) {
      if (after === null) await replica.barrier();
      if (kind === 'names') return ownersAmongNames(replica.state, after);
      if (after === null) await needsReported();
      return await replica.applier.read((store) => ownersAmongJobs(store, after, isNeeded));
    },
    beginRound: () => propose({ kind: 'beginBucketRound' }),
    async leads() {
      if (!replica.isLeader) return false;
      // A new leader may not have applied yet what its predecessor has committed.
      await replica.barrier();
      await needsReported();
      return replica.isLeader;
    },
  };
}
