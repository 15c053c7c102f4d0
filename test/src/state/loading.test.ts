import { describe, expect, it } from 'vitest';
import { checkInvariants } from '../../../src/state/invariants.ts';
import { finishLoading, loadRecord } from '../../../src/state/loading.ts';
import { ClusterState } from '../../../src/state/tables/state.ts';
import { STATE_LAYERS } from '../../support/state-layers.ts';
import { I1, picture, R1, submit, TestReplica } from '../builders.ts';

const LATER = '2031-01-01T00:00:00Z';

function withJobsOfAllKinds(): TestReplica {
  const replica = TestReplica.withRunner();
  replica.local(submit(1, { placement: { runner: R1, incarnation: I1 } }));
  replica.local(submit(2), submit(3, { spec: { notBefore: LATER } }));
  replica.local(submit(4, { idempotency: { key: 'key', bodyHash: 'hash' } }));
  return replica;
}

describe('loading the state', () => {
  it('indexes waiting jobs as they are loaded, so that the last step is short for any number of them', () => {
    const state = new ClusterState(STATE_LAYERS);
    for (const record of withJobsOfAllKinds().disk.values()) loadRecord(state, record);
    expect(state.counts).toEqual({ waiting: 1, queued: 2, assigned: 0, running: 0 });
    expect(state.queue.size).toBe(2);
    expect(state.due.size).toBe(2);
  });

  it('restores the derived data for any order of the records', () => {
    const replica = withJobsOfAllKinds();
    for (const records of [[...replica.disk.values()], [...replica.disk.values()].toReversed()]) {
      const state = new ClusterState(STATE_LAYERS);
      for (const record of records) loadRecord(state, record);
      finishLoading(state);
      checkInvariants(state);
      expect(picture(state)).toEqual(picture(replica.state));
    }
  });
});
