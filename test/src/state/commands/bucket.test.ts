import { describe, expect, it } from 'vitest';
import { SYSTEM } from '../../../../src/access/auth.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type BucketRecord, DEFAULT_BUCKET_SPACE_BYTES } from '../../../../src/space/bucket.ts';
import { bucketOf, journalOf, previousBucketOf } from '../../../../src/state/cluster/bucket.ts';
import { sealedTexts } from '../../../../src/state/cluster/keys.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ADDRESS, replicaAtLevel, replicaWithBucket, setBucket } from '../../../support/bucket/bucket-state.ts';
import { jobId, R1, type TestReplica } from '../../builders.ts';

const OK = [{ ok: true }];
const BEGIN_ROUND: Command = { kind: 'beginBucketRound' };

function recordOf({ state }: TestReplica): BucketRecord {
  const bucket = bucketOf(state);
  if (bucket === null) throw new Error('the cluster has no bucket');
  return bucket;
}

function append(id: string, round: number): Command {
  return { kind: 'appendBucketSegment', segment: { id, sha256: 'hash', bytes: 1 }, round };
}

function checkpoint(position: number, segment: string, round: number): Command {
  return { kind: 'storeBucketCheckpoint', position, segment, parts: [{ id: 'p', sha256: 'hash', bytes: 1 }], round };
}

function segmentsFrom(replica: TestReplica, from: number): readonly string[] {
  return journalOf(replica.state, recordOf(replica), from).segments.map(({ position, id }) => `${position} ${id}`);
}

describe('setting the bucket', () => {
  it('needs level 5', () => {
    expect(replicaAtLevel(4).local(setBucket())).toMatchObject([{ code: 'needsUpgrade' }]);
  });

  it('counts outputs as complete from then on, until gaps are accepted', () => {
    const replica = replicaAtLevel();
    replica.local(setBucket());
    const { round } = recordOf(replica);
    replica.at += 1000;
    replica.system(BEGIN_ROUND);
    expect(recordOf(replica).completeSince).toBe(round);
    replica.system({ kind: 'acceptBucketGaps' });
    expect(recordOf(replica).completeSince).toBeGreaterThanOrEqual(round + 1000);
  });

  it('stores the record of 0.5.0 at level 5', () => {
    const replica = replicaAtLevel(5);
    replica.local(setBucket());
    replica.system(BEGIN_ROUND);
    expect(recordOf(replica)).not.toHaveProperty('completeSince');
  });

  it('keeps the journal, and the space unless it names one', () => {
    const replica = replicaWithBucket();
    expect(recordOf(replica).spaceBytes).toBe(DEFAULT_BUCKET_SPACE_BYTES);
    replica.system(append('a', recordOf(replica).round));
    replica.local(setBucket({ spaceBytes: 100 }));
    const before = recordOf(replica);
    replica.at += 1000;
    const changed = { address: `${ADDRESS}/?sse=AES256`, sealed: 'new' };
    expect(replica.local(setBucket(changed))).toEqual(OK);
    expect(recordOf(replica)).toEqual({ ...before, ...changed, spaceBytes: 100, position: 1 });
  });

  it.each(['s3://other/prefix', 's3://bucket/prefix/below', 's3://bucket'])('refuses to move to %s', (address) => {
    expect(replicaWithBucket().local(setBucket({ address }))).toMatchObject([{ code: 'conflict' }]);
  });

  it('lets a rotation of the cluster key find the credentials', () => {
    const replica = replicaWithBucket();
    replica.local(setBucket({ sealed: 'old' }));
    expect([...sealedTexts(replica.state)]).toMatchObject([{ table: 'buckets', sealed: 'old' }]);
    replica.system({ kind: 'reseal', table: 'buckets', key: 'cluster', tag: 'old', sealed: 'new' });
    expect(recordOf(replica).sealed).toBe('new');
  });

  it('lets a recovered cluster write again, under the same origin', () => {
    const replica = replicaWithBucket();
    const { origin, round } = recordOf(replica);
    replica.system(append('a', round), { kind: 'forkCluster', clusterId: 'recovered', keep: R1 });
    const writes = [append('b', round), checkpoint(1, 'a', round), BEGIN_ROUND];
    expect(replica.system(...writes)).toMatchObject(writes.map(() => ({ code: 'wrongState' })));
    replica.local(setBucket());
    expect(recordOf(replica)).toMatchObject({ origin, clusterId: 'recovered' });
    expect(replica.system(...writes)).toEqual(writes.map(() => ({ ok: true })));
  });
});

describe('the journal', () => {
  it('numbers its segments, and a checkpoint replaces those up to its position', () => {
    const replica = replicaWithBucket();
    const { round } = recordOf(replica);
    replica.system(...['a', 'b', 'c'].map((id) => append(id, round)));
    expect(segmentsFrom(replica, 2)).toEqual(['2 b', '3 c']);
    expect(replica.system(checkpoint(2, 'b', round), append('d', round))).toEqual([...OK, ...OK]);
    replica.reload();
    expect(segmentsFrom(replica, 0)).toEqual(['3 c', '4 d']);
    expect(replica.state.bucketSegments.size).toBe(2);
    expect(recordOf(replica).checkpoint).toMatchObject({ position: 2, segment: 'b' });
  });

  it('refuses a checkpoint that is outdated or of another history', () => {
    const replica = replicaWithBucket();
    const { round } = recordOf(replica);
    replica.system(...['a', 'b', 'c'].map((id) => append(id, round)), checkpoint(2, 'b', round));
    const wrong = [checkpoint(1, 'a', round), checkpoint(3, 'other', round), checkpoint(4, 'd', round)];
    expect(replica.system(...wrong)).toMatchObject(wrong.map(() => ({ code: 'wrongState' })));
  });

  it('refuses objects of a round whose unused objects may have been deleted', () => {
    const replica = replicaWithBucket();
    replica.at += 2 * LIMITS.bucketUploadMs;
    replica.system(BEGIN_ROUND);
    const oldest = recordOf(replica).round - LIMITS.bucketUploadMs;
    expect(replica.system(append('a', oldest))).toEqual(OK);
    expect(replica.system(append('b', oldest - 1))).toMatchObject([{ code: 'wrongState' }]);
    expect(replica.system(checkpoint(1, 'a', oldest - 1))).toMatchObject([{ code: 'wrongState' }]);
  });

  it('lets its round advance when the time of the cluster is set back', () => {
    const replica = replicaWithBucket();
    const { round } = recordOf(replica);
    replica.at -= 2 * LIMITS.bucketUploadMs;
    expect(replica.system({ kind: 'setClock', at: replica.at })).toEqual(OK);
    replica.system(BEGIN_ROUND);
    expect(replica.state.cluster?.clock).toBeLessThan(round);
    expect(recordOf(replica).round).toBeGreaterThan(round);
  });

  it('is full at its limit, until a checkpoint shortens it', () => {
    const replica = replicaWithBucket();
    const { round } = recordOf(replica);
    replica.propose(
      SYSTEM,
      Array.from({ length: LIMITS.bucketSegments }, () => append('a', round)),
    );
    expect(replica.system(append('b', round))).toMatchObject([{ limit: { name: 'bucketSegments' } }]);
    expect(replica.system(checkpoint(1, 'a', round), append('b', round))).toEqual([...OK, ...OK]);
  });
});

describe('a move', () => {
  const move = (after: number, isReturn = false): Command => {
    return { kind: 'moveBucket', address: 's3://other', sealed: 'new', spaceBytes: null, after, isReturn };
  };

  it('needs level 6', () => {
    const replica = replicaAtLevel(5);
    replica.local(setBucket());
    expect(replica.local(move(0))).toMatchObject([{ code: 'needsUpgrade' }]);
  });

  it('closes the earlier rounds, and keeps the previous credentials until it ends', () => {
    const replica = replicaAtLevel();
    replica.local(setBucket({ sealed: 'old' }));
    const before = recordOf(replica).round;
    expect(replica.local(move(0))).toMatchObject(OK);
    const { round } = recordOf(replica);
    expect(replica.system(append('late', before))).toMatchObject([{ code: 'wrongState' }]);
    expect(replica.system(append('new', round))).toMatchObject(OK);
    expect(Array.from(sealedTexts(replica.state), ({ sealed }) => sealed).toSorted()).toEqual(['new', 'old']);
    expect(replica.local(move(round))).toMatchObject([{ code: 'conflict' }]);
    expect(replica.local(move(0, true))).toMatchObject([{ code: 'conflict' }]);
    expect(replica.system({ kind: 'endBucketMove', movedIn: before })).toMatchObject([{ code: 'wrongState' }]);
    expect(replica.system({ kind: 'endBucketMove', movedIn: round })).toMatchObject(OK);
    expect(previousBucketOf(replica.state)).toBeNull();
  });
});

describe('the outputs of a deleted job', () => {
  it('wait for a release, which leaves a note until the retentions are recorded again', () => {
    const replica = replicaWithBucket();
    const job = jobId(1);
    replica.local({ kind: 'deleteJob', purged: { job, index: 1 }, readAt: 1, outputs: ['sha256:tree'] });
    expect(replica.state.deletedOutputs.get(job)).toMatchObject({ trees: ['sha256:tree'] });
    const { round } = recordOf(replica);
    expect(replica.system({ kind: 'beginBucketRelease', jobs: [job], round: round - 1 })).toMatchObject([
      { ok: false },
    ]);
    expect(replica.system({ kind: 'beginBucketRelease', jobs: [job], round })).toMatchObject(OK);
    expect(replica.state.deletedOutputs.size).toBe(0);
    expect(recordOf(replica).releasedIn).toBe(round);
    expect(replica.system({ kind: 'endBucketRelease', round: round - 1 })).toMatchObject([{ ok: false }]);
    expect(replica.system({ kind: 'endBucketRelease', round })).toMatchObject(OK);
    expect(recordOf(replica)).not.toHaveProperty('releasedIn');
  });

  it('are kept in the same way after the deletion pause of a rebuilt catalog', () => {
    const replica = replicaWithBucket();
    expect(replica.system({ kind: 'setBucketHold', isHeld: true })).toMatchObject(OK);
    expect(recordOf(replica).isHeld).toBe(true);
    expect(replica.system({ kind: 'setBucketHold', isHeld: false })).toMatchObject(OK);
    expect(recordOf(replica)).not.toHaveProperty('isHeld');
    expect(recordOf(replica).releasedIn).toBeGreaterThanOrEqual(recordOf(replica).round);
  });
});
