import { describe, expect, it } from 'vitest';
import { HeapRoom, heapShare, type HeapUse } from '../../../../../node/server/service/cluster/heap-room.ts';
import { StateService } from '../../../../../node/server/service/cluster/state-service.ts';
import { Submitter } from '../../../../../node/server/service/jobs/submitter.ts';
import type { JobStore } from '../../../../../node/server/service/jobs/job-store.ts';
import type { Replica } from '../../../../../node/server/replica/replica.ts';
import type { NodeId } from '../../../../../src/base/ids.ts';
import { Shares } from '../../../../../src/base/shares.ts';
import type { Command } from '../../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../../src/state/tables/cluster-level.ts';
import { changeNames, jobId, LOCAL, noteInvocation, TestReplica } from '../../../../src/builders.ts';
import { createPipeline } from '../../../../src/pipeline-builders.ts';
import { testMember } from '../../../../support/test-member.ts';
import { NO_SELECTION } from '../../../../support/no-selection.ts';

const HERE: HeapUse = { node: 'here' as NodeId, share: 0.2 };
const FULL: HeapUse = { node: 'small' as NodeId, share: 0.86 };

describe('room for further jobs', () => {
  it('is available until one node has used most of its memory limit', () => {
    expect(() =>
      new HeapRoom(
        () => [HERE, { ...FULL, share: 0.84 }],
        () => new Shares(),
      ).expectRoom(),
    ).not.toThrow();
    expect(() =>
      new HeapRoom(
        () => [HERE, FULL],
        () => new Shares(),
      ).expectRoom(),
    ).toThrow(
      expect.objectContaining({ code: 'overloaded', message: expect.stringContaining('the node small uses 86 %') }),
    );
  });

  it('remains for projects with few of the jobs, up to a higher bound', () => {
    const jobs = new Shares();
    for (let n = 0; n < 1000; n += 1) jobs.add(`team-a/${n}`, 10);
    const ask = (share: number, project: string) => () =>
      new HeapRoom(
        () => [{ ...FULL, share }],
        () => jobs,
      ).expectRoom([{ project }]);
    expect(ask(0.86, 'team-a/new')).toThrow('86 %');
    expect(ask(0.89, 'team-b')).not.toThrow();
    expect(ask(0.9, 'team-b')).toThrow('90 %');
  });

  it('is checked before anything is proposed', async () => {
    const replica = { propose: () => expect.unreachable() } as unknown as Replica;
    const room = new HeapRoom(
      () => [FULL],
      () => new Shares(),
    );
    const jobs = new Submitter(testMember({ replica }), {
      jobs: {} as JobStore,
      room,
      loadOf: () => 0,
      content: NO_SELECTION,
    });
    const identity = { principal: { id: 'local', token: null, kind: 'local' as const }, scopes: ['admin' as const] };
    const submission = jobs.submit(identity, [{ spec: { command: ['true'] }, idempotency: null }]);
    await expect(submission).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('is measured as a share of the heap limit', () => {
    expect(heapShare()).toBeGreaterThan(0);
    expect(heapShare()).toBeLessThan(1);
  });
});

describe('room for further history', () => {
  const NEW_NAME = changeNames(['file', 'team', 'new']);

  /** The state has two names. */
  function propose(command: Command, { share = 0.9, liveJobs = 0 } = {}): Promise<string> {
    const history = TestReplica.founded();
    history.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
    history.local(changeNames(['file', 'team', 'a']), changeNames(['file', 'team', 'b']));
    const jobs = new Shares();
    jobs.add('team', liveJobs);
    const room = new HeapRoom(
      () => [HERE, { ...FULL, share }],
      () => jobs,
    );
    const replica = { state: history.state, applier: { applied: 1 }, propose: async () => [] } as unknown as Replica;
    const service = new StateService(testMember({ replica }), { loadOf: () => null }, room);
    return service.propose({ principal: LOCAL, scopes: ['admin'] }, command, () => 'proposed');
  }

  it.each([NEW_NAME, createPipeline(1), noteInvocation(jobId(1), 0, 1)])(
    'is missing for $kind at 90 %',
    async (command) => {
      await expect(propose(command)).rejects.toMatchObject({ code: 'overloaded' });
      expect(await propose(command, { share: 0.89 })).toBe('proposed');
    },
  );

  it('is not needed to delete a name or to continue a build', async () => {
    const deleted = [{ space: 'file', project: 'team', name: 'a' }];
    expect(await propose({ kind: 'changeNames', set: [], deleted, owner: null })).toBe('proposed');
    expect(await propose(noteInvocation(jobId(1), 1, 2))).toBe('proposed');
  });

  it('remains while unfinished jobs fill the heap', async () => {
    expect(await propose(NEW_NAME, { liveJobs: 2 })).toBe('proposed');
  });
});
