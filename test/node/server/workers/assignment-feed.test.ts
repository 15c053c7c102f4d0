import { expect, it } from 'vitest';
import { AssignmentFeed } from '../../../../node/server/workers/assignment-feed.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import { amounts, assign, ended, ending, I1, R1, register, submit, TestReplica } from '../../../src/builders.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';

it('does not inform a worker of a drain that its pool may cancel, because it would exit', () => {
  const state = new ClusterState(STATE_LAYERS);
  const feed = new AssignmentFeed({ replica: { state, applier: { applied: 1 } } } as never);
  const sent: boolean[] = [];
  for (const worker of [{}, { drainedByPool: true }]) {
    state.runners.set(R1, { state: 'draining', worker } as never);
    feed.follow(R1, { send: ({ draining }) => void sent.push(draining), failed() {} });
  }
  expect(sent).toEqual([true, false]);
});

it('sends a retry with its raised limit, which an older worker would not compute', () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 }, register(R1, I1, amounts()));
  replica.local(submit(1, { spec: { limits: { memory: '64MiB' }, retry: { maxMemory: '1GiB' } } }));
  replica.system(assign(1, 1), ended(1, 1, ending({ outcome: 'failed', reason: 'outOfMemory' })), assign(1, 2));
  const member = { replica: { state: replica.state, applier: { applied: 1 } }, jobTokens: { format: () => '' } };
  const sent: unknown[] = [];
  new AssignmentFeed(member as never).follow(R1, { send: ({ changes }) => void sent.push(...changes), failed() {} });
  expect(sent).toMatchObject([{ job: { spec: { limits: { memory: 128 * 2 ** 20 } } } }]);
});
