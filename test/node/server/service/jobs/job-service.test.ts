import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Replica } from '../../../../../node/server/replica/replica.ts';
import { JobService } from '../../../../../node/server/service/jobs/job-service.ts';
import type { JobStore } from '../../../../../node/server/service/jobs/job-store.ts';
import { Submitter } from '../../../../../node/server/service/jobs/submitter.ts';
import { JobWatch } from '../../../../../node/server/service/jobs/job-watch.ts';
import type { Identity, Principal } from '../../../../../src/access/auth.ts';
import { type JobId, lineId } from '../../../../../src/base/ids.ts';
import type { Grant } from '../../../../../src/access/grants.ts';
import type { Job, JobState } from '../../../../../src/jobs/job.ts';
import type { Command } from '../../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../../src/state/tables/cluster-level.ts';
import { ClusterState } from '../../../../../src/state/tables/state.ts';
import {
  assign,
  bearer,
  cancel,
  createToken,
  ended,
  ending,
  jobId,
  setQueue,
  started,
  submit,
  TestReplica,
} from '../../../../src/builders.ts';
import { setBucket } from '../../../../support/bucket/bucket-state.ts';
import { STATE_LAYERS } from '../../../../support/state-layers.ts';
import { testMember } from '../../../../support/test-member.ts';
import { NO_SELECTION } from '../../../../support/no-selection.ts';

const IDENTITY: Identity = { principal: { id: 'local', token: null, kind: 'local' }, scopes: ['admin'] };

/** There is room. */
const ROOM = { expectRoom: () => undefined };
const NO_INQUIRY = { attemptWait: async () => null };

function setUp() {
  const proposed: (readonly Command[])[] = [];
  const replica = {
    state: new ClusterState(STATE_LAYERS),
    propose: async (_by: unknown, commands: readonly Command[]) => {
      proposed.push(commands);
      return commands.map(() => ({ ok: true as const }));
    },
  } as unknown as Replica;
  const submitter = new Submitter(testMember({ replica }), {
    jobs: {} as JobStore,
    room: ROOM,
    loadOf: () => 0,
    content: NO_SELECTION,
  });
  const submit = (count: number, stdin: string) =>
    submitter.submit(
      IDENTITY,
      Array.from({ length: count }, () => ({ spec: { command: ['cat'], stdin }, idempotency: null })),
    );
  return { proposed, submit };
}

describe('Submitter', () => {
  it('proposes small jobs that arrive together in one proposal', async () => {
    const { proposed, submit } = setUp();
    await submit(512, 'x');
    expect(proposed.map((commands) => commands.length)).toEqual([512]);
  });

  it('proposes large jobs in parts, and returns the results in order', async () => {
    const { proposed, submit } = setUp();
    const results = await submit(9, 'x'.repeat(200 * 1024));
    expect(proposed.map((commands) => commands.length)).toEqual([5, 4]);
    const ids = proposed.flat().map((command) => (command.kind === 'submit' ? command.id : null));
    expect(results).toEqual(ids.map((id) => ({ ok: true, id, existed: false })));
  });
});

/** Over a state machine of its own: what is final is on its disk. */
function setUpState() {
  const replica = TestReplica.withRunner();
  let barriers = 0;
  const looked: JobId[] = [];
  const proposed: (readonly Command[])[] = [];
  /** Called before each proposal is applied. */
  const before: (() => void)[] = [];
  const member = testMember({
    replica: {
      state: replica.state,
      applier: { applied: 0 },
      barrier: async () => void (barriers += 1),
      propose: async (by: Principal, commands: readonly Command[]) => {
        await Promise.resolve();
        before.shift()?.();
        proposed.push(commands);
        return by.kind === 'token' ? replica.propose(by, commands) : replica.local(...commands);
      },
    } as unknown as Replica,
  });
  const dependencies = {
    jobs: {
      find: async (id: JobId) => {
        looked.push(id);
        return (replica.disk.get(`job ${id}`)?.value ?? null) as Job | null;
      },
      get: async (id: JobId) => replica.disk.get(`job ${id}`)?.value as Job,
    } as unknown as JobStore,
    watch: new JobWatch(),
    room: ROOM,
    loadOf: () => 0,
    inquiry: NO_INQUIRY,
  };
  const jobs = new JobService(member, dependencies);
  const submitter = new Submitter(member, { ...dependencies, content: NO_SELECTION });
  const item = (n: number, ...on: readonly number[]) => ({
    id: jobId(n),
    spec: { command: ['true'], dependsOn: on.map((job) => ({ job: jobId(job) })) },
    idempotency: null,
  });
  const end = (n: number) => void replica.system(assign(n, 1), ended(n, 1));
  return { replica, jobs, submitter, item, end, before, proposed, looked, barriers: () => barriers };
}

describe('a job that depends on others', () => {
  it('is accepted without reading those that are not final or are submitted with it', async () => {
    const { submitter, item, replica, barriers, looked } = setUpState();
    await submitter.submit(IDENTITY, [item(1)]);
    const first = submitter.submit(IDENTITY, [item(2, 1), item(3, 2)]);
    const second = submitter.submit(IDENTITY, [item(4, 3, 1)]);
    expect([...(await first), ...(await second)].every(({ ok }) => ok)).toBe(true);
    expect(barriers()).toBe(0);
    expect(looked).toEqual([]);
    expect(replica.job(4)).toMatchObject({ state: 'waiting', missing: [jobId(3), jobId(1)] });
  });

  it('uses the outcome of one that is already final', async () => {
    const { submitter, item, end, replica, barriers, proposed } = setUpState();
    await submitter.submit(IDENTITY, [item(1)]);
    end(1);
    expect(await submitter.submit(IDENTITY, [item(2, 1)])).toEqual([{ ok: true, id: jobId(2), existed: false }]);
    expect(barriers()).toBe(1);
    expect(proposed.length).toBe(2);
    expect(replica.job(2).state).toBe('assigned');
  });

  it('is proposed again, with its dependents, when one ends during its submission', async () => {
    const { submitter, item, end, before, proposed } = setUpState();
    await submitter.submit(IDENTITY, [item(1)]);
    before.push(() => end(1));
    const results = await submitter.submit(IDENTITY, [item(2, 1), item(3), item(4, 2), item(5, 9)]);
    expect(results).toMatchObject([
      { ok: true, id: jobId(2) },
      { ok: true, id: jobId(3) },
      { ok: true, id: jobId(4) },
      { ok: false, code: 'unknownDependency' },
    ]);
    expect(proposed.slice(1).map((commands) => commands.length)).toEqual([4, 2]);
  });

  it('is accepted though the jobs that it depends on end one after another while it is submitted', async () => {
    const { submitter, item, end, before, proposed } = setUpState();
    await submitter.submit(IDENTITY, [item(1), item(2), item(3)]);
    before.push(
      () => end(1),
      () => end(2),
      () => end(3),
    );
    const results = await submitter.submit(IDENTITY, [item(4, 1), item(5, 1, 2, 3)]);
    expect(results).toMatchObject([{ ok: true }, { ok: true }]);
    expect(proposed.slice(1).map((commands) => commands.length)).toEqual([2, 2, 1, 1]);
  });

  it('is not proposed again when a dependency does not exist', async () => {
    const { submitter, item, proposed } = setUpState();
    const results = await submitter.submit(IDENTITY, [item(1, 9), item(2, 1)]);
    expect(results.map((result) => result.ok || result.code)).toEqual(['unknownDependency', 'unknownDependency']);
    expect(proposed).toHaveLength(1);
  });

  it('does not reveal the outcomes of other jobs when a job submits a child', async () => {
    const { submitter, item, end, replica } = setUpState();
    await submitter.submit(IDENTITY, [item(1), item(2)]);
    end(1);
    replica.local(submit(3, { spec: { parent: jobId(2) } }), cancel(3));
    const asJob: Identity = {
      principal: { id: 'job', token: null, kind: 'job', job: { id: jobId(2), attempt: 1 } },
      scopes: [],
    };
    const results = await submitter.submit(asJob, [item(4, 1), item(5, 3)]);
    expect(results).toMatchObject([{ ok: false, code: 'unknownDependency' }, { ok: true }]);
  });
});

describe('the retry of a job that depends on others', () => {
  it('is proposed again when they end one after another in the same moment', async () => {
    const { jobs, submitter, item, end, before, replica } = setUpState();
    replica.system({ kind: 'raiseLevel', level: 2 });
    await submitter.submit(IDENTITY, [item(1), item(2), item(3, 1, 2)]);
    replica.local(cancel(3));
    before.push(
      () => end(1),
      () => end(2),
    );
    expect(await jobs.retry(IDENTITY, jobId(3))).toMatchObject({ state: 'queued' });
  });
});

describe('a batch that is sent again under its key', () => {
  const itemOf = (base: JobId, line: number, name: string) => ({
    id: lineId(base, line),
    spec: { command: ['true'], name },
    idempotency: null,
    batch: { key: 'k', line, base },
  });

  it('uses the same base id as the first time', async () => {
    const { submitter } = setUpState();
    const base = await submitter.batchBase(IDENTITY, 'k');
    await submitter.submit(IDENTITY, [itemOf(base, 1, 'a')]);
    expect(await submitter.batchBase(IDENTITY, 'k')).toBe(base);
    expect(await submitter.batchBase(IDENTITY, 'other')).not.toBe(base);
  });

  it('is answered with its jobs, although their queue has set how they are isolated', async () => {
    const { submitter, replica } = setUpState();
    replica.system({ kind: 'raiseLevel', level: 2 });
    replica.local(setQueue('default', { isolation: ['sandbox'] }));
    const item = itemOf(jobId(0), 1, 'a');
    await submitter.submit(IDENTITY, [item]);
    expect(replica.job(1).spec.isolation).toBe('sandbox');
    expect(await submitter.submit(IDENTITY, [item])).toMatchObject([{ ok: true, id: jobId(1), existed: true }]);
    const other = { ...item, spec: { ...item.spec, isolation: 'process' as const } };
    expect(await submitter.submit(IDENTITY, [other])).toMatchObject([{ ok: false, code: 'idempotencyConflict' }]);
  });

  it.each([undefined, ['os == linux'], ['pool == gpu']])(
    'is answered with its jobs, although the token limits them to its pools, with the constraints %j',
    async (constraints) => {
      const { submitter, replica } = setUpState();
      const grants: readonly Grant[] = [{ projects: ['a'], scopes: ['jobs:write'], pools: ['gpu'] }];
      replica.system({ kind: 'raiseLevel', level: 2 });
      replica.local({ ...createToken('t', []), grants } as Command);
      const item = itemOf(jobId(0), 1, 'a');
      const given = { ...item, spec: { ...item.spec, project: 'a', ...(constraints && { constraints }) } };
      const identity: Identity = { principal: bearer('t'), scopes: [], grants };
      await submitter.submit(identity, [given]);
      expect(replica.job(1).spec.constraints).toContain('pool == gpu');
      expect(await submitter.submit(identity, [given])).toMatchObject([{ ok: true, existed: true }]);
      const other = { ...given, spec: { ...given.spec, constraints: ['os == other'] } };
      expect(await submitter.submit(identity, [other])).toMatchObject([{ ok: false, code: 'idempotencyConflict' }]);
    },
  );

  it("is answered with the jobs of a fork, which have their parent's pool and no resource group", async () => {
    const { submitter, replica } = setUpState();
    const item = itemOf(jobId(0), 1, 'a');
    await submitter.submit(IDENTITY, [item]);
    const record = replica.disk.get(`job ${jobId(1)}`)!;
    const job = { ...replica.job(1), trust: 'fork', spec: { ...item.spec, constraints: ['pool == forks'] } };
    replica.disk.set(`job ${jobId(1)}`, { ...record, value: job } as never);
    const given = { ...item, spec: { ...item.spec, resourceGroup: 'live' } };
    expect(await submitter.submit(IDENTITY, [given])).toMatchObject([{ ok: true, existed: true }]);
    const other = { ...item, spec: { ...item.spec, constraints: ['os == other'] } };
    expect(await submitter.submit(IDENTITY, [other])).toMatchObject([{ ok: false, code: 'idempotencyConflict' }]);
  });

  it('is answered with its jobs, except for lines that have changed and jobs that are gone', async () => {
    const { submitter, replica } = setUpState();
    const base = jobId(0);
    await submitter.submit(IDENTITY, [itemOf(base, 1, 'a'), itemOf(base, 2, 'b'), itemOf(base, 3, 'c')]);
    replica.local(cancel(3));
    replica.disk.delete(`job ${jobId(3)}`);
    const again = await submitter.submit(IDENTITY, [
      itemOf(base, 1, 'a'),
      itemOf(base, 2, 'x'),
      itemOf(base, 3, 'c'),
      itemOf(base, 4, 'd'),
    ]);
    expect(again).toMatchObject([
      { ok: true, id: jobId(1), existed: true },
      { ok: false, code: 'idempotencyConflict', field: 'Idempotency-Key' },
      { ok: false, code: 'gone', field: 'Idempotency-Key' },
      { ok: true, id: jobId(4), existed: false },
    ]);
  });
});

describe('a followed job', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  function setUpFollowed() {
    const replica = TestReplica.withRunner();
    const watch = new JobWatch();
    const store = { get: async () => replica.job(1) } as unknown as JobStore;
    const member = testMember({ replica: { applier: { applied: 7 } } });
    const jobs = new JobService(member, { jobs: store, watch, inquiry: NO_INQUIRY });
    const happen = (...commands: readonly Command[]): void => {
      replica.system(...commands);
      watch.changed(replica.last.events);
    };
    replica.local(submit(1));
    const left = new AbortController();
    return { happen, left, next: (from: JobState | null) => jobs.changed(jobId(1), from, 1000, left.signal) };
  }

  it('is returned once it is final, without its brief intermediate states', async () => {
    const { happen, next } = setUpFollowed();
    const followed = next(null);
    await vi.advanceTimersByTimeAsync(900);
    happen(assign(1, 1));
    happen(started(1, 1));
    await vi.advanceTimersByTimeAsync(50);
    happen(ended(1, 1, ending({ silent: true })));
    expect(await followed).toMatchObject({ state: 'succeeded', isSilent: true, readAt: 7 });
    expect(await next(null)).toMatchObject({ state: 'succeeded' });
  });

  it('is returned in a state that has lasted for some time, and again after each lasting change', async () => {
    const { happen, next } = setUpFollowed();
    const first = next(null);
    await vi.advanceTimersByTimeAsync(1000);
    expect((await first).state).toBe('queued');
    let state: JobState | null = null;
    const second = next('queued').then((job) => (state = job.state));
    await vi.advanceTimersByTimeAsync(60_000);
    happen(assign(1, 1));
    await vi.advanceTimersByTimeAsync(999);
    expect(state).toBeNull();
    await vi.advanceTimersByTimeAsync(1);
    expect(await second).toBe('assigned');
  });

  it('is not returned after its follower has left', async () => {
    const { left, next } = setUpFollowed();
    const followed = expect(next('queued')).rejects.toThrow('aborted');
    left.abort();
    await followed;
    await expect(next('queued')).rejects.toThrow('aborted');
  });
});

it('explains what an assigned job waits for, as its member reports it', async () => {
  const replica = TestReplica.withRunner();
  replica.local(submit(1));
  replica.system(assign(1, 1));
  const store = { get: async () => replica.job(1) } as unknown as JobStore;
  const reason = 'its inputs: 2 members cannot be reached';
  const jobs = new JobService(testMember({ replica: { state: replica.state } }), {
    jobs: store,
    watch: new JobWatch(),
    inquiry: { attemptWait: async (_runner, { job }) => (job === jobId(1) ? reason : null) },
  });
  expect(await jobs.explain(jobId(1), 'stale')).toMatchObject({ state: 'assigned', waitsFor: reason });
});

it('asks what a running job waits for only if the cluster has a bucket', async () => {
  const replica = TestReplica.withRunner();
  replica.local(submit(1));
  replica.system(assign(1, 1));
  replica.system(started(1, 1));
  const reason = 'room for its outputs: the bucket has failed';
  const jobs = new JobService(testMember({ replica: { state: replica.state } }), {
    jobs: { get: async () => replica.job(1) } as unknown as JobStore,
    watch: new JobWatch(),
    inquiry: { attemptWait: async () => reason },
  });
  expect(await jobs.explain(jobId(1), 'stale')).not.toHaveProperty('outputsWaitFor');
  for (let level = 2; level <= LATEST_LEVEL; level += 1) replica.system({ kind: 'raiseLevel', level });
  replica.local(setBucket());
  expect(await jobs.explain(jobId(1), 'stale')).toMatchObject({ state: 'running', outputsWaitFor: reason });
});
