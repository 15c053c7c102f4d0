import { describe, expect, it } from 'vitest';
import { AUDIT_LIMITS, AuditCheck, hashAuditEntry } from '../../../src/access/audit/chain.ts';
import type { AuditEntry } from '../../../src/access/audit/entry.ts';
import { matchesAudit } from '../../../src/access/audit/filter.ts';
import { jobPrincipal, type Principal } from '../../../src/access/auth.ts';
import { lineId, type NodeId, type TokenId } from '../../../src/base/ids.ts';
import { proposedPrincipal } from '../../../src/state/audit-command.ts';
import type { Command } from '../../../src/state/proposal.ts';
import { COMMANDS } from '../../support/state-layers.ts';
import { assign, bearer, createGroup, jobId, setQueue, submit, TestReplica } from '../builders.ts';

const CI: Principal = { ...bearer('ci-id'), address: '10.0.0.7' };
const CANARY = 'canary';

function setUp(level = 2): TestReplica {
  const replica = TestReplica.withRunner();
  if (level === 2) replica.system({ kind: 'raiseLevel', level: 2 });
  const token = { id: 'ci-id' as TokenId, name: 'ci', hash: 'hash', scopes: ['admin'], expiresAt: null } as const;
  replica.local({ kind: 'createToken', ...token });
  return replica;
}

function entriesOf({ disk }: TestReplica): readonly AuditEntry[] {
  return [...disk.values()].flatMap(({ table, value }) => (table === 'audit' && value !== null ? [value] : []));
}

/** Without what `setUp` has done. */
function written(replica: TestReplica): readonly AuditEntry[] {
  return entriesOf(replica).filter(({ principal }) => principal !== 'local');
}

describe('the audit log', () => {
  it('says who did what to what, and from where', () => {
    const replica = setUp();
    replica.propose(CI, [setQueue('nightly', { weight: 2 })]);
    replica.propose(CI, [createGroup(1, { project: 'web' })]);
    const who = { principal: 'token:ci', token: 'ci-id', address: '10.0.0.7', refused: null };
    expect(written(replica)).toMatchObject([
      { ...who, chain: 'settings', action: 'setQueue', kind: 'queue', objects: ['nightly'], project: null },
      { ...who, chain: 'activity', number: 1, action: 'createGroup', kind: 'group', project: 'web', count: 1 },
    ]);
  });

  /** Give each new command an `audit`, unless it is the cluster's own work. */
  it('has an entry for every command, except for the work of the cluster itself', () => {
    const silent = Object.values(COMMANDS).filter(({ audit }) => audit === undefined);
    expect(silent.map(({ kind }) => kind).toSorted()).toMatchInlineSnapshot(`
      [
        "acceptBucketGaps",
        "addWaiter",
        "advanceKeyRotation",
        "advanceRepositoryEvent",
        "announceNode",
        "appendBucketSegment",
        "archiveLogs",
        "assign",
        "awaitEqualJob",
        "beginBucketRelease",
        "beginBucketRound",
        "changeMachines",
        "clock",
        "compareState",
        "createCluster",
        "deleteUnusedImage",
        "endBackup",
        "endBucketMove",
        "endBucketRelease",
        "endDeadlock",
        "endGitlabJob",
        "ended",
        "expireGroupLease",
        "fireSchedule",
        "handBack",
        "keepLog",
        "leaveRunner",
        "lendPermit",
        "loseRunner",
        "missResult",
        "moveWorker",
        "noteAccess",
        "noteEventsReported",
        "noteGitlabLog",
        "noteGitlabProblem",
        "noteInvocation",
        "noteNotification",
        "notePipeline",
        "noteRefProtection",
        "noteRepositoryProblem",
        "noteRepositoryRefs",
        "planSchedule",
        "preempt",
        "purge",
        "raiseLevel",
        "receiveGitlabJob",
        "receiveRepositoryEvent",
        "registerRunner",
        "registerWorker",
        "removeWaiter",
        "replaceGitlabToken",
        "reseal",
        "restartWaits",
        "reuseResult",
        "setBucketHold",
        "setClock",
        "setPoolManager",
        "sizeName",
        "startBackup",
        "started",
        "stopRunner",
        "storeBucketCheckpoint",
        "submitGitlabJob",
        "supersedeJobs",
        "taintResult",
        "updateTestRun",
        "useName",
      ]
    `);
  });

  it('begins with level 2', () => {
    const replica = setUp(1);
    replica.propose(CI, [setQueue('nightly', { weight: 2 }), submit(1)]);
    expect(entriesOf(replica)).toEqual([]);
    expect(replica.state.cluster).not.toHaveProperty('audit');
    expect(proposedPrincipal(replica.state, CI)).not.toHaveProperty('address');
    expect(proposedPrincipal(setUp().state, CI)).toEqual(CI);
  });

  it('has one entry for the jobs that one client submits at the same time, and finds each', () => {
    const replica = setUp();
    const base = jobId(100);
    const lines = [1, 2, 3].map((line): Command => ({ ...submit(1), id: lineId(base, line) }) as Command);
    const proposals = ['c8', '9b', '5d'].map((part, i) => {
      const id = jobId(1).replace('7000-8000', `7000-80${part}`);
      return { principal: CI, origin: 'other', sequence: i + 1, commands: [{ ...submit(1), id } as Command] };
    });
    replica.propose(CI, lines);
    replica.apply(proposals);
    const [batch, singles] = written(replica);
    expect(batch).toMatchObject({ objects: [lineId(base, 1)], through: lineId(base, 3), count: 3 });
    expect(singles).toMatchObject({ objects: [{}, {}, {}].map(() => expect.any(String)), through: null, count: 3 });
    const found = [1, 3, 4].map((line) => matchesAudit(batch!, { object: lineId(base, line) }));
    expect(found).toEqual([true, true, false]);
  });

  it('has no entry for a submission that is repeated under its key, or refused', () => {
    const replica = setUp();
    const once = { idempotency: { key: 'k', bodyHash: 'h' } };
    replica.propose(CI, [submit(1, once)]);
    replica.propose(CI, [submit(2, once), submit(3, { spec: { secrets: ['NONE'] } })]);
    expect(written(replica)).toMatchObject([{ action: 'submitJob', objects: [jobId(1)], count: 1 }]);
  });

  it('says which attempt received which secrets, and never contains a value', () => {
    const replica = setUp();
    replica.propose(CI, [{ kind: 'setSecret', project: 'default', name: 'DEPLOY_KEY', sealed: CANARY }]);
    replica.propose(CI, [submit(1, { spec: { secrets: ['DEPLOY_KEY'], env: { X: CANARY }, command: [CANARY] } })]);
    replica.system(assign(1, 1));
    const token = { id: 'b' as TokenId, name: 'b', hash: CANARY, scopes: [], expiresAt: null };
    replica.propose(CI, [{ kind: 'createToken', ...token }]);
    const use = { principal: `job:${jobId(1)}`, action: 'useSecrets', kind: 'secret', objects: ['DEPLOY_KEY'] };
    expect(entriesOf(replica)).toContainEqual(expect.objectContaining({ ...use, project: 'default' }));
    expect(JSON.stringify(entriesOf(replica))).not.toContain(CANARY);
  });

  it('names the job that used its own token, and the join token of a new member', () => {
    const replica = setUp();
    replica.propose(CI, [submit(1)]);
    replica.system(assign(1, 1));
    const parent = jobId(1);
    replica.propose(jobPrincipal({ id: parent, attempt: 1 }), [submit(2, { spec: { parent } })]);
    const join = { id: 'j' as TokenId, hash: 'h' };
    replica.propose(CI, [{ kind: 'createJoinToken', ...join, uses: 1, expiresAt: replica.at + 1000 }]);
    const node = 'new' as NodeId;
    replica.system({ kind: 'useJoinToken', ...join, node, addresses: [], version: '0.2.0' });
    const found = written(replica).filter(({ principal }) => principal !== 'token:ci');
    expect(found).toMatchObject([
      { principal: `job:${parent}`, action: 'submitJob', objects: [jobId(2)] },
      { principal: 'joinToken:j', chain: 'settings', action: 'joinCluster', objects: [node] },
    ]);
  });

  it('is the same at every replica, also at one that was loaded in between', () => {
    const replicas = [setUp(), setUp()];
    for (const [i, replica] of replicas.entries()) {
      replica.propose(CI, [setQueue('a', { weight: 2 }), submit(1)]);
      if (i === 1) replica.reload();
      replica.propose(CI, [setQueue('b', { weight: 2 }), submit(2)]);
    }
    const [first, second] = replicas.map(entriesOf);
    expect(first).toHaveLength(5);
    expect(second).toEqual(first);
  });

  it('keeps a limited number of entries, whose chain then begins with the hash of the last that was removed', () => {
    const replica = setUp();
    const { audit, ...cluster } = replica.state.cluster!;
    const end = { number: AUDIT_LIMITS.settings, hash: 'of the last' };
    replica.state.cluster = { ...cluster, audit: { ...audit!, settings: end } };
    replica.propose(CI, [setQueue('a', { weight: 2 })]);
    const changed = replica.last.changes.filter(({ table }) => table === 'audit');
    expect(changed).toEqual([
      expect.objectContaining({ value: expect.objectContaining({ number: end.number + 1, previous: 'of the last' }) }),
      { table: 'audit', key: 'settings 000000000001', value: null },
    ]);
  });
});

describe('the check of the audit log', () => {
  const replica = setUp();
  for (let n = 1; n <= 5; n += 1) replica.propose(CI, [setQueue(`q${n}`, { weight: n })]);
  const ends = replica.state.cluster!.audit!;
  const newestFirst = entriesOf(replica).toReversed();

  function faultsOf(entries: readonly AuditEntry[]) {
    const check = new AuditCheck(ends);
    for (const entry of entries) check.add(entry);
    return check.faults(ends);
  }

  it('accepts what was written', () => {
    expect(newestFirst).toHaveLength(6);
    expect(faultsOf(newestFirst)).toEqual([]);
  });

  it.each([1, 2, 5, 6])('names the entry %i if it was altered, with its hash or without, or removed', (number) => {
    const alter = (change: Partial<AuditEntry>) =>
      faultsOf(newestFirst.map((entry) => (entry.number === number ? { ...entry, ...change } : entry)));
    const altered = [{ chain: 'settings', number, fault: 'altered' }];
    expect(alter({ address: '10.0.0.8' })).toEqual(altered);
    expect(alter({ previous: 'x' })).toEqual(altered);
    expect(alter({ hash: 'x' })).toEqual(altered);
    const forged = { ...newestFirst.find((entry) => entry.number === number)!, address: '10.0.0.8' };
    expect(alter({ ...forged, hash: hashAuditEntry(forged) })).toEqual(altered);
    const removed = newestFirst.filter((entry) => entry.number !== number);
    expect(faultsOf(removed)).toEqual([{ chain: 'settings', number, fault: 'missing' }]);
  });

  it('names the first of several', () => {
    const altered = newestFirst.map((entry) => ({ ...entry, ...([3, 5].includes(entry.number) && { count: 9 }) }));
    expect(faultsOf(altered)).toEqual([{ chain: 'settings', number: 3, fault: 'altered' }]);
  });
});
