import { describe, expect, it } from 'vitest';
import { HeapRoom, heapShare, type HeapUse } from '../../../../../node/server/service/cluster/heap-room.ts';
import { Submitter } from '../../../../../node/server/service/jobs/submitter.ts';
import type { JobStore } from '../../../../../node/server/service/jobs/job-store.ts';
import type { Replica } from '../../../../../node/server/replica/replica.ts';
import type { NodeId } from '../../../../../src/base/ids.ts';
import { Shares } from '../../../../../src/base/shares.ts';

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
    const jobs = new Submitter({ replica, jobs: {} as JobStore, room, loadOf: () => 0 });
    const identity = { principal: { id: 'local', token: null, kind: 'local' as const }, scopes: ['admin' as const] };
    const submission = jobs.submit(identity, [{ spec: { command: ['true'] }, idempotency: null }]);
    await expect(submission).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('is measured as a share of the heap limit', () => {
    expect(heapShare()).toBeGreaterThan(0);
    expect(heapShare()).toBeLessThan(1);
  });
});
