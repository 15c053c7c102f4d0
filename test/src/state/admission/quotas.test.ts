import { expect, it } from 'vitest';
import type { Command } from '../../../../src/state/proposal.ts';
import { purgedJob } from '../../../../src/state/commands/purge.ts';
import { storageOf } from '../../../../src/state/admission/quotas.ts';
import {
  assign,
  changeNames,
  ended,
  ending,
  FAILED,
  I1,
  jobId,
  R1,
  register,
  setProject,
  submit,
  TestReplica,
} from '../../builders.ts';

const outputs = (bytes: number) => ({ rootDigest: 'sha256:a', entries: 1, bytes });
const inTeam = (n: number, project = 'team/web') => submit(n, { spec: { project, retry: 'never' } });
const full = (name: string, value: number) =>
  expect.objectContaining({ code: 'storageFull', limit: { name, value }, message: expect.stringContaining('team') });

/** A replica with a job that has stored 10 bytes of files and 3 of logs. */
function withStored(): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 }, register(R1, I1));
  replica.local(inTeam(1));
  replica.system(assign(1, 1), ended(1, 1, ending({ logBytes: 3, outputs: outputs(10) })));
  return replica;
}

function purge(replica: TestReplica, readAt = replica.index) {
  const record = replica.job(1);
  return { kind: 'purge', jobs: [purgedJob(record, record)], readAt } as const;
}

it('a project that has stored too much accepts no jobs until some of it is removed', () => {
  const replica = withStored();
  replica.local(setProject('team', { limits: { storageBytes: 11 } }));
  expect(replica.local(inTeam(2))).toMatchObject([{ ok: true }]);
  replica.local(setProject('team', { limits: { storageBytes: 10 } }));
  expect(replica.local(inTeam(3), inTeam(4, 'other'))).toEqual([full('storage', 10), expect.anything()]);
  expect(replica.job(4).state).toBe('queued');
  replica.reload();
  replica.system(purge(replica));
  expect(storageOf(replica.state, 'team')).toEqual({ files: 0, logs: 0 });
  expect(replica.local(inTeam(3))).toMatchObject([{ ok: true }]);
});

it('a project with too many logs accepts no jobs and no retries', () => {
  const replica = withStored();
  replica.local(inTeam(2));
  replica.system(assign(2, 1), ended(2, 1, FAILED));
  replica.local(setProject('team', { limits: { logBytes: 3 } }));
  const retry = { kind: 'retry', job: jobId(2), record: replica.job(2) } as never;
  expect(replica.local(inTeam(3), retry)).toEqual([full('logs', 3), full('logs', 3)]);
});

it('caches and images count as files, and may be replaced by ones that are not larger', () => {
  const replica = withStored();
  replica.local(setProject('team', { limits: { storageBytes: 20 } }));
  const set = (name: string, bytes: number) => replica.local(changeNames(['cache', 'team', name], { bytes }));
  expect(set('a', 11)).toEqual([full('storage', 20)]);
  expect(set('a', 10)).toEqual([{ ok: true }]);
  expect(storageOf(replica.state, 'team')).toEqual({ files: 20, logs: 3 });
  expect(set('a', 10)).toMatchObject([{ ok: true }]);
  expect(set('b', 1)).toEqual([full('storage', 20)]);
});

it('an image counts once, whatever the number of its tags, and takes the place of its uploaded layers', () => {
  const replica = withStored();
  replica.local(setProject('team', { limits: { storageBytes: 10 + 100 } }));
  const layer = { digest: `sha256:${'b'.repeat(64)}`, bytes: 90 };
  expect(replica.local(changeNames(['upload', 'team', 'app/layer'], layer))).toEqual([{ ok: true }]);
  const [byDigest, byTag] = ['app@a', 'app:1'].map((name) => changeNames(['image', 'team', name], { bytes: 100 }));
  const deleted = [{ space: 'upload', project: 'team', name: 'app/layer' }];
  const push = { ...byDigest, set: [...(byDigest?.set ?? []), ...(byTag?.set ?? [])], deleted } as Command;
  expect(replica.local(push)).toEqual([{ ok: true }]);
  expect(storageOf(replica.state, 'team').files).toBe(110);
  expect(replica.local({ ...push, set: [], deleted: byTag?.set ?? [] } as Command)).toEqual([{ ok: true }]);
  expect(storageOf(replica.state, 'team').files).toBe(110);
  expect(replica.local({ ...push, set: [], deleted: byDigest?.set ?? [] } as Command)).toEqual([{ ok: true }]);
  expect(storageOf(replica.state, 'team').files).toBe(10);
});

it('what a purged job had stored is subtracted once, also when two leaders purge it', () => {
  const replica = withStored();
  replica.local(inTeam(2));
  replica.system(assign(2, 1), ended(2, 1, ending({ outputs: outputs(10) })));
  const first = purge(replica);
  const second = purge(replica);
  expect(replica.system(first)).toEqual([{ ok: true }]);
  expect(replica.system(second)).toEqual([expect.objectContaining({ code: 'conflict' })]);
  expect(storageOf(replica.state, 'team')).toEqual({ files: 10, logs: 0 });
});

it('a project gets below its limit by deleting a job, which is subtracted once and cannot return by a retry', () => {
  const replica = withStored();
  replica.local(inTeam(2));
  replica.system(assign(2, 1), ended(2, 1, { ...FAILED, logBytes: 0, outputs: outputs(100) }));
  replica.local(setProject('team', { limits: { storageBytes: 50 } }));
  const record = replica.job(2);
  const readAt = replica.index;
  const remove = { kind: 'deleteJob', purged: purgedJob(record, record), readAt } as const;
  expect(replica.local(remove, inTeam(3))).toMatchObject([{ code: 'needsUpgrade' }, { ok: false }]);
  replica.system({ kind: 'raiseLevel', level: 3 });
  expect(replica.local(remove)).toEqual([{ ok: true }]);
  const retry = { kind: 'retry', job: jobId(2), record, readAt } as never;
  expect(replica.local(remove, retry)).toMatchObject([{ code: 'conflict' }, { code: 'conflict' }]);
  expect(storageOf(replica.state, 'team')).toEqual({ files: 10, logs: 3 });
  expect(replica.local(inTeam(3))).toMatchObject([{ ok: true }]);
  const live = { ...remove, purged: purgedJob(replica.job(3), replica.job(3)) };
  expect(replica.local(live)).toMatchObject([{ code: 'wrongState' }]);
});
