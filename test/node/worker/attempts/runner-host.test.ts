import { pino } from 'pino';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { STOPPED_RUNNER } from '../../../../node/runner/attempts/job-process.ts';
import { DEFAULT_TIMING } from '../../../../node/server/config/config.ts';
import { assignmentsOf, leaseAtLeader, reportsTo } from '../../../../node/server/replica-control.ts';
import { RunnerHost, type RunnerHostDependencies } from '../../../../node/worker/attempts/runner-host.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import type { RunnerEvent, RunnerSupervisor } from '../../../../node/runner/protocol/ports.ts';
import { EngineCheck } from '../../../../node/worker/images/engine-check.ts';
import { MachineOffer } from '../../../../node/worker/machine/machine-offer.ts';
import { Fault } from '../../../../src/base/errors.ts';
import type { Incarnation, JobId, NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Isolation } from '../../../../src/jobs/isolation.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { ClusterState } from '../../../../src/state/tables/state.ts';
import {
  amounts,
  assign,
  assignSuccessor,
  cancel,
  jobId,
  register,
  setQueue,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { STATE_LAYERS } from '../../../support/state-layers.ts';
import { testMember } from '../../../support/test-member.ts';

const SELF = 'self' as NodeId;
const LEASE_MS = 1000;
const OTHER = 'other' as NodeId;

const open: RunnerHost[] = [];
afterEach(async () => {
  for (const host of open.splice(0)) await host.stop('keep');
});

const NO_IMAGES: RunnerHostDependencies['images'] = {
  prepare: async () => ({ kind: 'stopped' }),
  stop: () => undefined,
  ended: () => undefined,
};

const NO_FILES: RunnerHostDependencies['files'] = {
  release: () => null,
  prepare: async () => ({ kind: 'stopped' }),
  stop: () => undefined,
  discard: async () => undefined,
  canStore: async () => true,
  withOutputs: async (_attempt, { spec }, end) =>
    spec.outputs === undefined ? end : { ...end, outputs: { rootDigest: 'sha256:0', entries: 1, bytes: 1 } },
};

const LEFT: Extract<RunnerEvent, { kind: 'ended' }> = {
  kind: 'ended',
  job: 'j' as JobId,
  attempt: 1,
  startedAt: 1,
  endedAt: 2,
  end: { outcome: 'succeeded', exitCode: 0, signal: null, reason: null, usage: null },
  incarnation: 'i0' as Incarnation,
};

function setUp(
  voters: readonly NodeId[],
  left: readonly (typeof LEFT)[] = [],
  {
    registrationMs = 0,
    state = new ClusterState(STATE_LAYERS),
    barrier = async (): Promise<void> => undefined,
    files = NO_FILES,
    tryEngine = async (): Promise<void> => undefined,
    isolations = ['process', 'sandbox'] as readonly Isolation[],
    jobUser = null as string | null,
    awaitsProbes = false,
    declaredIsolations = [] as readonly 'sandbox'[],
    level = 2,
    held = left.map(({ job, attempt }) => ({ job, attempt })),
    close = async (): Promise<void> => undefined,
    forget = (): void => undefined,
    commit = async (commands: readonly Command[]): Promise<readonly unknown[]> => commands.map(() => ({ ok: true })),
  } = {},
) {
  const proposed: Command[] = [];
  let listener: (event: RunnerEvent) => void = () => undefined;
  const granted: (number | null)[] = [];
  const asked: string[] = [];
  const runner = { level };
  const supervisor = {
    get level() {
      return runner.level;
    },
    connect: async () => {
      setTimeout(() => left.forEach((event) => listener(event)), 20);
      return { incarnation: 'i1' as Incarnation, pid: 1, held, isolations: ['process'], missing: {} };
    },
    start: ({ job }: { readonly job: JobId }) => void asked.push(`start ${job}`),
    stop: ({ job }: { readonly job: JobId }, why: string, graceMs?: number) =>
      void asked.push(`${why} ${job}${graceMs === undefined ? '' : ` within ${graceMs}`}`),
    forget,
    renew: (ms: number | null) => void granted.push(ms),
    onEvent: (to: typeof listener) => (listener = to),
    mayHaveStarted: ({ job }: { readonly job: JobId }) => asked.includes(`start ${job}`),
    close: async (mode: string) => (mode === 'killJobs' ? close() : undefined),
  } as unknown as RunnerSupervisor;
  const configuration = { voters, outgoing: [], learners: [], learnersNext: [] };
  const replica = {
    leader: null,
    state,
    consensus: { configuration },
    barrier,
    propose: async (_by: unknown, commands: readonly Command[]) => {
      proposed.push(...commands);
      if (registrationMs > 0) await new Promise((resolve) => setTimeout(resolve, registrationMs));
      return commit(commands);
    },
  } as unknown as Replica;
  const logger = pino({ level: 'silent' });
  const host = new RunnerHost(
    {
      self: SELF,
      assignments: assignmentsOf(replica, SELF),
      reports: reportsTo(replica, SELF, DEFAULT_TIMING),
      lease: leaseAtLeader(testMember({ self: SELF, replica }), () => 'renewed', DEFAULT_TIMING),
      supervisor,
      files,
      images: NO_IMAGES,
      disk: { reserve: () => null, release() {} },
      offer: new MachineOffer(
        { engine: new EngineCheck(tryEngine), adb: { devices: [], onChange() {} }, warnings: { set() {} }, logger },
        { isolations, namedIsolations: [] },
      ),
      commandLine: { prepare: async () => null },
      helperImage: { prepare: async () => null },
      secrets: { reveal: () => ({ kind: 'ready', value: '' }), apiEnvironment: () => ({}), routePaths: () => null },
      logs: { ended: () => undefined },
      logger,
    },
    {
      total: { cpuMilli: 1000, memoryBytes: 0, gpu: 0, diskBytes: 0, custom: {} },
      labels: {},
      isolations,
      awaitsProbes,
      declaredIsolations,
      jobUser,
      devices: [],
      leaseMs: LEASE_MS,
    },
  );
  open.push(host);
  return { host, replica, granted, asked, proposed, runner, emit: (event: RunnerEvent) => listener(event) };
}

describe('RunnerHost', () => {
  it('offers images once both the runner process and the node have tried their part', async () => {
    const trial = Promise.withResolvers<void>();
    const { host, proposed, emit } = setUp([SELF], [], {
      isolations: ['process', 'image'],
      tryEngine: () => trial.promise,
    });
    const offered = () => proposed.flatMap((command) => ('labels' in command ? [command.labels] : [])).at(-1);
    await host.start();
    emit({ kind: 'offers', isolations: ['process', 'image'], missing: {} });
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(host.isProbing).toBe(true);
    expect(offered()).toEqual({ 'isolation.process': 'yes' });
    trial.resolve();
    await expect.poll(offered).toMatchObject({ 'isolation.image': 'yes' });
    await expect.poll(() => host.isProbing).toBe(false);
  });

  it('registers changes of its devices one at a time, and not while that would end a pause', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const cluster = new TestReplica();
    cluster.local(register(SELF, 'i1' as Incarnation));
    const { state } = cluster;
    const { host, proposed, emit } = setUp([SELF], [], { state, registrationMs: 100 });
    const hold = (...heldAndroid: string[]) =>
      emit({ kind: 'offers', isolations: ['process'], missing: {}, heldAndroid });
    const amountsAfter = async (ms: number) => {
      await vi.advanceTimersByTimeAsync(ms);
      return proposed
        .splice(0)
        .flatMap((command) => (command.kind === 'registerRunner' ? command.total.custom['android'] : []));
    };
    await host.start();
    await amountsAfter(1000);
    hold('a');
    hold('a', 'b');
    expect(await amountsAfter(50)).toEqual([1000]);
    expect(await amountsAfter(1000)).toEqual([2000]);

    const paused = { ...state.runners.get(SELF)!, paused: { since: 0, reason: 'no processes' } };
    const pause = vi.spyOn(state.runners, 'get').mockReturnValue(paused);
    hold('a');
    expect(await amountsAfter(5000)).toEqual([]);
    pause.mockRestore();
    expect(await amountsAfter(1000)).toEqual([1000]);
  });

  it('grants a lease without limit while this node is the whole cluster', async () => {
    const { host, granted } = setUp([SELF]);
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(new Set(granted)).toEqual(new Set([null]));
  });

  it('limits the lease when this node was removed and another is the whole cluster', async () => {
    const { host, granted } = setUp([OTHER]);
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(granted).not.toContain(null);
  });

  it('begins the first lease with the sending of the registration, before any renewal', async () => {
    const { host, granted } = setUp([SELF, OTHER], [], { registrationMs: 50 });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(granted).toHaveLength(1);
    expect(granted[0]).toBeGreaterThanOrEqual(0);
    expect(granted[0]).toBeLessThan(LEASE_MS - 40);
  });

  it('grants no lease when the registration took longer than one', async () => {
    const { host, granted } = setUp([SELF, OTHER], [], { registrationMs: LEASE_MS + 50 });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(granted).toEqual([0]);
  });

  it('starts nothing while its lease is over, and after the renewal only what is still assigned', async () => {
    const cluster = TestReplica.founded();
    const placement = { runner: SELF, incarnation: 'i1' as Incarnation };
    cluster.system(register(SELF, placement.incarnation, amounts({ cpuMilli: 3000 })));
    const options = { state: cluster.state, registrationMs: LEASE_MS + 50 };
    const { host, replica, asked } = setUp([SELF, OTHER], [], options);
    await host.start();
    cluster.local(submit(1, { placement }));
    await expect.poll(() => host.isRegistered).toBe(true);
    cluster.local(submit(2, { placement }), submit(3, { placement }));
    host.changed(cluster.last.events);
    // Without events, as in a snapshot.
    cluster.local(cancel(3));
    await new Promise((resolve) => setImmediate(resolve));
    expect(asked).toEqual([]);

    Object.assign(replica, { leader: SELF });
    const starts = () => asked.filter((what) => what.startsWith('start'));
    await expect.poll(starts).toEqual([`start ${jobId(1)}`, `start ${jobId(2)}`]);
  });

  it('registers again when its machine turns out to offer more, also during the first registration', async () => {
    const { host, proposed, emit } = setUp([SELF], [], { registrationMs: 20 });
    await host.start();
    emit({ kind: 'offers', isolations: ['process', 'sandbox', 'image'], missing: {} });
    const labels = () => proposed.map((command) => (command.kind === 'registerRunner' ? command.labels : null));
    const before = { 'isolation.process': 'yes' };
    await expect.poll(labels).toEqual([before, { ...before, 'isolation.sandbox': 'yes' }]);
    emit({ kind: 'offers', isolations: ['process', 'sandbox', 'image'], missing: {} });
    expect(labels()).toHaveLength(2);
  });

  it('registers only once its machine can run jobs with the default isolation', async () => {
    const { host, proposed, emit } = setUp([SELF], [], { isolations: ['sandbox', 'process'] });
    await host.start();
    expect(host.obstacle).toMatchObject({ kind: 'probing' });
    emit({ kind: 'offers', isolations: ['process'], missing: { sandbox: 'install bubblewrap' } });
    expect(host.obstacle).toMatchObject({ kind: 'missing' });
    await new Promise((resolve) => setImmediate(resolve));
    expect(proposed).toEqual([]);
    emit({ kind: 'offers', isolations: ['process', 'sandbox'], missing: {} });
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(proposed).toMatchObject([{ labels: { 'isolation.process': 'yes', 'isolation.sandbox': 'yes' } }]);
  });

  it.each([
    { isolations: ['process', 'sandbox'], missing: {}, label: 'yes' },
    { isolations: ['process'], missing: { sandbox: 'install bubblewrap' }, label: undefined },
  ] as const)('registers only after all probes if that is configured: $isolations', async ({ label, ...offers }) => {
    const { host, proposed, emit } = setUp([SELF], [], { awaitsProbes: true });
    await host.start();
    await new Promise((resolve) => setImmediate(resolve));
    expect(proposed).toEqual([]);
    emit({ kind: 'offers', ...offers });
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(proposed).toHaveLength(1);
    expect((proposed[0] as { labels: Record<string, string> }).labels['isolation.sandbox']).toBe(label);
  });

  it("registers a pool's machine without resources, and with the cause, if it cannot isolate jobs", async () => {
    const { host, proposed, emit } = setUp([SELF], [], { isolations: ['sandbox'], declaredIsolations: ['sandbox'] });
    await host.start();
    emit({ kind: 'offers', isolations: ['process'], missing: { sandbox: 'no\ntun' } });
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(proposed).toMatchObject([{ total: { cpuMilli: 0 }, labels: { 'isolation.problem': 'sandbox: no tun' } }]);
  });

  it('registers a runner that holds attempts, and refuses others while its machine cannot isolate them', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    cluster.system({ kind: 'raiseLevel', level: 2 }, register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    const options = { isolations: ['sandbox'] as const, state: cluster.state };
    const { host, proposed, asked, emit } = setUp([SELF], [LEFT], options);
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    emit({ kind: 'offers', isolations: ['process'], missing: { sandbox: 'install bubblewrap' } });
    cluster.local(submit(1, { placement: { runner: SELF, incarnation } }));
    host.changed(cluster.last.events);
    const refused = { kind: 'ended', job: jobId(1), startedAt: null, end: { outcome: 'lost', causedBy: 'machine' } };
    await expect.poll(() => proposed.at(-1)).toMatchObject(refused);
    expect(asked).not.toContain(`start ${jobId(1)}`);
  });

  it('gets no jobs while a runner process that cannot isolate them still runs earlier ones', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    const placement = { runner: SELF, incarnation };
    cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 2000 })));
    cluster.local(submit(1, { placement }), submit(2, { placement }));
    const running = { kind: 'started', job: jobId(1), attempt: 1, at: 1 } as const;
    cluster.system({ ...running, incarnation });
    const options = { state: cluster.state, jobUser: 'ci', level: 1, held: [running] };
    const { host, proposed, asked, emit, runner } = setUp([SELF], [], options);
    const apply = () => {
      for (const command of proposed.splice(0)) cluster.system(command);
      const { total } = cluster.state.runners.get(SELF) ?? expect.fail('the runner is gone');
      return [total.cpuMilli, cluster.job(1).state, cluster.job(2).state];
    };
    await host.start();
    emit(running);
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(apply()).toEqual([0, 'running', 'assigned']);
    expect(asked).toEqual([]);
    runner.level = 2;
    emit({ kind: 'offers', isolations: ['process'], missing: {} });
    await expect.poll(apply).toEqual([1000, 'running', 'assigned']);
    expect(asked).toEqual([`start ${jobId(2)}`]);
  });

  it('reports the ends of an earlier runner process before it registers the new one', async () => {
    const { host, proposed } = setUp([OTHER], [LEFT]);
    await host.start();
    await expect.poll(() => proposed.map(({ kind }) => kind)).toEqual(['ended', 'registerRunner']);
  });

  it('keeps the outputs of an attempt whose job it does not know yet after a restart', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    const end = { ...LEFT, job: jobId(1), incarnation };
    let refusals = 1;
    const barrier = async (): Promise<void> => {
      await new Promise((resolve) => setTimeout(resolve, 50));
      refusals -= 1;
      if (refusals >= 0) throw new Fault('noLeader', 'nobody leads yet');
      cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
      cluster.local(submit(1, { spec: { outputs: ['dist'] }, placement: { runner: SELF, incarnation } }));
    };
    const { host, proposed } = setUp([OTHER], [end], { state: cluster.state, barrier });
    await host.start();
    await expect.poll(() => proposed.map(({ kind }) => kind)).toEqual(['ended', 'registerRunner']);
    expect(proposed[0]).toHaveProperty('end.outputs.entries', 1);
  });

  it('registers a new runner process while outputs of the previous one are being stored, and names their job', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i0' as Incarnation;
    cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    cluster.local(submit(1, { spec: { outputs: ['dist'] }, placement: { runner: SELF, incarnation } }));
    const kept = Promise.withResolvers<void>();
    const files: typeof NO_FILES = {
      ...NO_FILES,
      withOutputs: async (_attempt, _job, end) => {
        await kept.promise;
        return end;
      },
    };
    const end = { ...LEFT, job: jobId(1), incarnation };
    const { host, proposed, asked } = setUp([OTHER], [end], { state: cluster.state, files });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(proposed).toMatchObject([{ kind: 'registerRunner', incarnation: 'i1', ended: [jobId(1)] }]);
    kept.resolve();
    await expect.poll(() => proposed.map(({ kind }) => kind)).toEqual(['registerRunner', 'ended']);
    for (const command of proposed) cluster.system(command);
    expect(cluster.job(1).state).toBe('succeeded');
    expect(asked).toEqual([]);
  });

  it.each([
    ['succeeded', '1h', 4, 3_600_000],
    ['failed', '1m', 4, LIMITS.keptAttemptsMinMs],
    ['succeeded', '8d', 4, undefined],
    ['lost', '1h', 4, undefined],
    ['succeeded', '1h', 3, undefined],
  ] as const)(
    'limits the age of a local log once its job is final: %s, retention %s, level %i',
    async (outcome, retention, level, keepMs) => {
      const cluster = TestReplica.founded();
      cluster.system({ kind: 'raiseLevel', level });
      const { incarnation } = LEFT;
      cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
      cluster.local(submit(1, { spec: { retention }, placement: { runner: SELF, incarnation } }));
      const forget = vi.fn<() => void>();
      const ended = { ...LEFT, job: jobId(1), end: { ...LEFT.end, outcome } };
      const commit = async (commands: readonly Command[]) => cluster.system(...commands);
      await setUp([OTHER], [ended], { state: cluster.state, forget, commit }).host.start();
      await expect.poll(() => forget.mock.calls).toEqual([[{ job: jobId(1), attempt: 1 }, keepMs]]);
    },
  );

  it('does not store outputs again when the runner repeats the end of an attempt that is over', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    cluster.local(submit(1, { spec: { outputs: ['dist'] }, placement: { runner: SELF, incarnation } }));
    cluster.system({ kind: 'raiseLevel', level: 2 });
    let stored = 0;
    const files: typeof NO_FILES = {
      ...NO_FILES,
      withOutputs: async (_attempt, _job, end) => ((stored += 1), { ...end, outcome: 'lost', causedBy: 'machine' }),
    };
    const { host, proposed, emit } = setUp([SELF], [], { state: cluster.state, files });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    for (let times = 0; times < 2; times += 1) {
      emit({ ...LEFT, job: jobId(1), incarnation });
      await expect.poll(() => proposed.filter(({ kind }) => kind === 'ended')).toHaveLength(1);
      for (const command of proposed.splice(0)) cluster.system(command);
    }
    expect(stored).toBe(1);
    expect(cluster.job(1).state).toBe('queued');
    expect(cluster.job(1).past.length).toBe(1);
  });

  it('registers its runner again once a machine that could not start jobs starts a program', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const cluster = TestReplica.founded();
    cluster.system(register(SELF, 'i1' as Incarnation, amounts({ cpuMilli: 1000 })));
    const { host, asked, proposed, emit } = setUp([SELF], [], { state: cluster.state });
    await host.start();
    await vi.advanceTimersByTimeAsync(0);
    const record = cluster.state.runners.get(SELF) ?? expect.fail('the runner is gone');
    const runner = { ...record, paused: { since: 0, reason: 'no processes' } };
    cluster.state.runners.set(SELF, runner);
    host.changed([{ kind: 'runner', id: SELF, runner }]);
    await vi.advanceTimersByTimeAsync(1_000);
    const [job] = asked.map((text) => text.replace('start ', '') as JobId);
    expect(proposed).toHaveLength(1);
    emit({ ...LEFT, job: job ?? expect.fail('nothing was started'), incarnation: 'i1' as Incarnation });
    await vi.advanceTimersByTimeAsync(0);
    expect(proposed.map(({ kind }) => kind)).toEqual(['registerRunner', 'registerRunner']);
  });

  it('stops a preempted attempt with the usual grace period, also when it finds it preempted after a restart', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    cluster.system({ kind: 'raiseLevel', level: 3 }, register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    cluster.local(
      setQueue('batch', { preemption: 'requeue' }),
      submit(1, {
        spec: { queue: 'batch', priority: 1, cancelGracePeriod: '5m' },
        placement: { runner: SELF, incarnation },
      }),
      submit(2),
    );
    const { host, asked } = setUp([SELF], [], { state: cluster.state, level: 3 });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(asked).toEqual([`start ${jobId(1)}`]);
    const placement = { runner: SELF, incarnation };
    const victims = [{ job: jobId(1), attempt: 1 }];
    cluster.system({ kind: 'preempt', job: jobId(2), attempt: 1, placement, victims });
    host.changed(cluster.last.events);
    expect(asked.slice(1)).toEqual([`cancelled ${jobId(1)}`]);
    host.restored();
    expect(asked.slice(2)).toEqual([`cancelled ${jobId(1)}`]);
  });

  it('gives a cancelled job its grace period, and does not start it in a runner process that would not', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    cluster.system({ kind: 'raiseLevel', level: 3 }, register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    cluster.local(submit(1, { spec: { cancelGracePeriod: '5m' }, placement: { runner: SELF, incarnation } }));
    const { host, asked, emit, runner } = setUp([SELF], [], { state: cluster.state, level: 2 });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(asked).toEqual([]);
    runner.level = 3;
    emit({ kind: 'offers', isolations: ['process'], missing: {} });
    expect(asked).toEqual([`start ${jobId(1)}`]);
    cluster.local(cancel(1));
    host.changed(cluster.last.events);
    host.restored();
    expect(asked.slice(1)).toEqual(Array(2).fill(`cancelled ${jobId(1)} within 300000`));
  });

  it('compares its attempts with a snapshot that has replaced the entries about them', async () => {
    const cluster = TestReplica.founded();
    const placement = { runner: SELF, incarnation: 'i1' as Incarnation };
    cluster.system(register(SELF, placement.incarnation, amounts({ cpuMilli: 8000 })));
    const kept = 1;
    const lost = 2;
    const retriedHere = 3;
    const cancelled = 4;
    const finished = 5;
    const added = 6;
    cluster.local(...[kept, lost, retriedHere, cancelled, finished].map((n) => submit(n, { placement })));
    const { host, asked, emit } = setUp([SELF], [], { state: cluster.state });
    await host.start();
    await expect.poll(() => asked).toHaveLength(5);
    emit({ ...LEFT, job: jobId(finished), incarnation: placement.incarnation });
    const end = (n: number, outcome: 'lost' | 'succeeded'): Command => {
      return { ...LEFT, job: jobId(n), incarnation: placement.incarnation, end: { ...LEFT.end, outcome } };
    };
    cluster.system(end(lost, 'lost'), end(retriedHere, 'lost'), end(finished, 'succeeded'));
    cluster.pass(60_000);
    cluster.system(assign(retriedHere, 2, SELF, placement.incarnation));
    cluster.local(cancel(cancelled), submit(added));
    cluster.system(assign(added, 1, SELF, placement.incarnation));
    host.restored();
    expect(asked.slice(5)).toEqual([
      `lost ${jobId(lost)}`,
      `lost ${jobId(retriedHere)}`,
      `start ${jobId(retriedHere)}`,
      `cancelled ${jobId(cancelled)}`,
      `start ${jobId(added)}`,
    ]);
  });

  it('does not start a job that was cancelled while the node was away', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    cluster.local(submit(1));
    cluster.system(assign(1, 1, SELF, incarnation));
    cluster.local(cancel(1));
    const { host, asked } = setUp([SELF], [], { state: cluster.state });
    await host.start();
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(asked).toEqual([`cancelled ${jobId(1)}`]);
  });

  it('hands back successors from before the registration, because an earlier process may have done so', async () => {
    const cluster = TestReplica.founded();
    const incarnation = 'i1' as Incarnation;
    cluster.system(register(SELF, incarnation, amounts({ cpuMilli: 1000 })));
    cluster.local(submit(1), submit(2));
    const end = { ...LEFT, job: jobId(1), incarnation };
    const { host, asked, proposed } = setUp([SELF], [end], { state: cluster.state, registrationMs: 50 });
    await host.start();
    for (const command of [assign(1, 1, SELF, incarnation), assignSuccessor(2, 1, 1, SELF, incarnation)]) {
      cluster.system(command);
      host.changed(cluster.last.events);
    }
    await expect.poll(() => host.isRegistered).toBe(true);
    expect(asked).toEqual([]);
    expect(proposed.map(({ kind }) => kind)).toEqual(['ended', 'registerRunner', 'handBack']);
  });
});

describe('RunnerHost of a machine that goes away', () => {
  const incarnation = 'i1' as Incarnation;
  const placement = { runner: SELF, incarnation };
  const ONCE = { retry: 'never' } as const;
  const stopped = (n: number, end: object = STOPPED_RUNNER) => ({
    ...LEFT,
    job: jobId(n),
    incarnation,
    end: { ...LEFT.end, ...end },
  });

  /** A registered runner whose proposals are applied. */
  async function running(level: number, options: Parameters<typeof setUp>[2] = {}) {
    const cluster = TestReplica.founded();
    cluster.system({ kind: 'raiseLevel', level });
    const apply = (commands: readonly Command[], as: 'system' | 'local' = 'system') => {
      const results = cluster[as](...commands);
      parts.host.changed(cluster.last.events);
      return results;
    };
    const parts = setUp([SELF], [], { state: cluster.state, commit: async (all) => apply(all), level, ...options });
    await parts.host.start();
    await expect.poll(() => parts.host.isRegistered).toBe(true);
    return { ...parts, cluster, apply };
  }

  it.each([
    [3, STOPPED_RUNNER],
    [2, { outcome: 'lost', reason: 'its runner was stopped' }],
  ])('queues its jobs again at level %i, and is not given them again', async (level, end) => {
    const { host, cluster, apply, emit } = await running(level, { close: async () => emit(stopped(1, end)) });
    apply([submit(1, { placement })], 'local');
    await host.endJobs();
    expect(cluster.job(1)).toMatchObject({ state: 'queued', past: [{ causedBy: 'stoppedRunner', exitCode: 0 }] });
    expect(cluster.system(assign(1, 2, SELF, incarnation))).toMatchObject([{ ok: false }]);
  });

  it('does the same if only its runner process is stopped', async () => {
    const { cluster, apply, emit } = await running(3);
    apply([submit(1, { placement })], 'local');
    emit(stopped(1));
    await expect.poll(() => cluster.job(1).past).toHaveLength(1);
    expect(cluster.system(assign(1, 2, SELF, incarnation))).toMatchObject([{ ok: false }]);
  });

  it('does the same with the end that a stopped runner process left on disk', async () => {
    const cluster = TestReplica.founded();
    const earlier = { runner: SELF, incarnation: LEFT.incarnation };
    cluster.system({ kind: 'raiseLevel', level: 3 }, register(SELF, earlier.incarnation));
    cluster.local(submit(1, { placement: earlier }));
    const { host, proposed } = setUp([SELF], [{ ...stopped(1), ...earlier }], { state: cluster.state });
    await host.start();
    await expect.poll(() => proposed.map(({ kind }) => kind)).toEqual(['stopRunner', 'ended', 'registerRunner']);
  });

  it('knows whether its runner process was signalled together with the node', async () => {
    const { host, apply, emit } = await running(3);
    apply([submit(1, { placement })], 'local');
    expect(await host.isRunnerTerminated()).toBe(false);
    const asking = host.isRunnerTerminated();
    emit({ kind: 'terminated', incarnation });
    expect(await asking).toBe(true);
  });

  it('queues a job that may run only once again only if it cannot have started', async () => {
    const { host, cluster, apply, asked } = await running(3);
    const resources = { cpu: 0.5 };
    apply([submit(1, { spec: { ...ONCE, resources }, placement })], 'local');
    cluster.local(submit(2, { spec: { ...ONCE, resources }, placement }));
    const late = cluster.last.events;
    const ending = host.endJobs();
    host.changed(late);
    await ending;
    expect(asked.filter((text) => text.startsWith('start'))).toEqual([`start ${jobId(1)}`]);
    expect(cluster.job(1).state).toBe('lost');
    expect(cluster.job(2).state).toBe('queued');
  });

  it('ends its jobs without a leader, and waits for one only for a limited time', async () => {
    const seen: string[] = [];
    const { host, cluster, apply, emit } = await running(3, {
      commit: async (commands) => {
        if (commands[0]?.kind === 'registerRunner') return commands.map(() => ({ ok: true }));
        throw new Fault('noLeader', 'no leader');
      },
      close: async () => (seen.push('closed'), emit(stopped(1))),
    });
    apply([register(SELF, incarnation)]);
    apply([submit(1, { placement })], 'local');
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    void host.endJobs().then(() => seen.push('done'));
    await vi.advanceTimersByTimeAsync(LIMITS.stopReportMs - 100);
    expect(seen).toEqual(['closed']);
    await vi.advanceTimersByTimeAsync(200);
    expect(seen).toEqual(['closed', 'done']);
    expect(cluster.job(1).state).toBe('assigned');
  });

  it('registers the time after which it is lost as soon as the level allows it', async () => {
    const { cluster, apply } = await running(2);
    expect(cluster.state.runners.get(SELF)?.lostAfterMs).toBeUndefined();
    apply([{ kind: 'raiseLevel', level: 3 }]);
    await expect.poll(() => cluster.state.runners.get(SELF)?.lostAfterMs).toBe(DEFAULT_TIMING.lostAfterMs);
  });
});
