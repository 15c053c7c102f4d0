import { describe, expect, it } from 'vitest';
import type { InputSharing } from '../../../../node/blobs/api/job-trees.ts';
import type { Assignment, RunnerEvent } from '../../../../node/runner/protocol/ports.ts';
import { assignmentsOf } from '../../../../node/server/replica-control.ts';
import { revealSecret } from '../../../../node/server/secrets/sealer.ts';
import { Starter, type StarterOptions } from '../../../../node/worker/attempts/starter.ts';
import type { PreparedInputs } from '../../../../node/worker/files/job-files.ts';
import type { PreparedImages } from '../../../../node/worker/images/images.ts';
import { isolationLabels } from '../../../../node/worker/machine/isolation-here.ts';
import type { Incarnation } from '../../../../src/base/ids.ts';
import type { Job, LiveJob } from '../../../../src/jobs/job.ts';
import { amounts, assign, FAILED, I1, R1, register, submit, TestReplica } from '../../../src/builders.ts';

const inputs = { rootDigest: `sha256:${'ab'.repeat(32)}` };
const READY: PreparedInputs = { kind: 'ready', folder: '/staging/x', hasOwner: false, transfers: '' };
const IMAGES = {
  job: { id: 'i', layers: [], env: [], entrypoint: [], command: [], user: '', workdir: '', ports: [] },
  services: [],
};

function setUp(spec: object = { inputs }, options: Partial<StarterOptions> = {}) {
  const replica = TestReplica.founded();
  replica.system(
    { kind: 'raiseLevel', level: 2 },
    register(R1, I1, amounts(), isolationLabels(['process', 'sandbox', 'image'])),
  );
  replica.local({ kind: 'setSecret', project: 'default', name: 'TOKEN', sealed: 'value' });
  replica.local(submit(1, { spec }));
  replica.system(assign(1, 1));
  const job = replica.job(1) as LiveJob;
  const started: Assignment[] = [];
  const discarded: string[] = [];
  const failed: RunnerEvent[] = [];
  const prepared = Promise.withResolvers<PreparedInputs>();
  const pulled = Promise.withResolvers<PreparedImages>();
  const installed = Promise.withResolvers<string | null>();
  const stopped: string[] = [];
  const preparedFor: InputSharing[] = [];
  const session = { incarnation: I1 as Incarnation | null };
  const starter = new Starter(
    {
      assignments: assignmentsOf({ state: replica.state, barrier: async () => undefined }, R1),
      disk: { reserve: () => null, release() {} },
      secrets: {
        reveal: (secret) =>
          revealSecret(
            { state: replica.state, sealer: { open: ({ name }, sealed) => `${sealed} of ${name}` } },
            secret,
          ),
        apiEnvironment: () => ({ A: '1' }),
        routePaths: () => null,
        traceparent: () => 'span',
      },
      supervisor: { start: (assignment) => void started.push(assignment) },
      files: {
        prepare(_job, sharing = 'shared') {
          preparedFor.push(sharing);
          return prepared.promise;
        },
        stop: () => undefined,
        release: () => null,
        discard: async (folder) => void discarded.push(folder),
      },
      commandLine: { prepare: () => installed.promise },
      helperImage: { prepare: async () => null },
      images: { prepare: () => pulled.promise, stop: () => void stopped.push('images'), ended: () => undefined },
    },
    {
      isolation: ({ isolation }) => (isolation === 'sandbox' ? 'sandbox' : 'process'),
      jobUser: 'ci',
      devices: [],
      incarnation: () => session.incarnation,
      failed: (event) => void failed.push(event),
      ...options,
    },
  );
  const settle = async (result: PreparedInputs): Promise<void> => {
    prepared.resolve(result);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return {
    replica,
    job,
    starter,
    started,
    discarded,
    stopped,
    failed,
    session,
    settle,
    pulled,
    installed,
    preparedFor,
    prepares: () => preparedFor.length,
  };
}

describe('an attempt', () => {
  it.each([
    [{}, 'span'],
    [{ env: { TRACEPARENT: 'own' } }, undefined],
    [{ baseEnv: 'none' as const }, undefined],
  ])('with %j gets the TRACEPARENT %s from the node', (spec, expected) => {
    const { starter, job, started } = setUp(spec);
    starter.begin(job);
    expect(started.map(({ env }) => env['TRACEPARENT'])).toEqual([expected]);
  });

  it('without inputs is passed to the runner immediately', () => {
    const { starter, job, started, prepares } = setUp({});
    starter.begin(job);
    expect(started).toMatchObject([{ job: job.id, attempt: 1, incarnation: I1, env: { A: '1' } }]);
    expect(started[0]).not.toHaveProperty('inputs');
    expect(prepares()).toBe(0);
  });

  it.each([
    [{}, 2, undefined],
    [{}, 3, true],
    [{ outputs: ['file'] }, 3, undefined],
  ])('with %j at level %i may give up its folder: %s', (spec, level, expected) => {
    const { replica, starter, job, started } = setUp(spec);
    if (level > 2) replica.system({ kind: 'raiseLevel', level });
    starter.begin(job);
    expect(started.map(({ leavesNothing }) => leavesNothing)).toEqual([expected]);
  });

  it.each([
    [{}, 1],
    [{ inputs }, 0],
    [{ secrets: ['TOKEN'] }, 0],
    [{ isolation: 'sandbox' }, 0],
  ])('waits in the runner process only if it can start there as it is: %j', (spec, expected) => {
    const { starter, job, started } = setUp(spec);
    expect(starter.sendAhead(job, { job: job.id, attempt: 9 }, ['process'])).toBe(expected > 0);
    expect(started).toHaveLength(expected);
  });

  it.each(['process', 'sandbox'] as const)('gets inputs that are prepared for its isolation: %s', async (isolation) => {
    const { starter, job, started, preparedFor, settle } = setUp({ inputs, isolation });
    starter.begin(job);
    await settle(READY);
    expect(preparedFor).toEqual([isolation === 'process' ? 'shared' : 'own']);
    expect(started.map((assignment) => assignment.isolation ?? 'process')).toEqual([isolation]);
  });

  it.each(['process', 'sandbox'])('gets writable inputs if it asks for them: %s', (isolation) => {
    const { starter, job, preparedFor } = setUp({ inputs: { ...inputs, writable: true }, isolation });
    starter.begin(job);
    expect(preparedFor).toEqual(['writable']);
  });

  it.each(['/data/command-line', null])('waits for the command line, and starts once that is %s', async (folder) => {
    const { starter, job, started, installed, settle } = setUp({ commandLine: true });
    starter.begin(job);
    starter.begin(job);
    expect(started).toEqual([]);
    installed.resolve(folder);
    await settle(READY);
    expect(started.map(({ commandLine }) => commandLine ?? null)).toEqual([folder]);
  });

  it('with caches alone is prepared, too', async () => {
    const { starter, job, started, settle } = setUp({ caches: [{ key: 'k', path: 'deps' }] });
    starter.begin(job);
    expect(started).toEqual([]);
    await settle(READY);
    expect(started).toHaveLength(1);
  });

  it('with an empty base environment gets no token', () => {
    const { starter, job, started } = setUp({ baseEnv: 'none' });
    starter.begin(job);
    expect(started.map(({ env }) => env)).toEqual([{}]);
  });

  it('gets the current secrets when it starts', () => {
    const { replica, starter, job, started } = setUp({ secrets: ['TOKEN'] });
    replica.local({ kind: 'setSecret', project: 'default', name: 'TOKEN', sealed: 'new value' });
    starter.begin(job);
    expect(started).toMatchObject([{ secrets: { TOKEN: 'new value of TOKEN' } }]);
  });

  it.each([{}, { inputs }])('fails permanently when its secrets are missing: %j', async (more) => {
    const { replica, starter, job, started, failed, discarded, settle } = setUp({ secrets: ['TOKEN'], ...more });
    replica.local({ kind: 'deleteSecret', project: 'default', name: 'TOKEN' });
    starter.begin(job);
    await settle(READY);
    expect(started).toEqual([]);
    expect(failed).toMatchObject([
      {
        job: job.id,
        attempt: 1,
        end: { outcome: 'failed', reason: expect.stringMatching(/no secret TOKEN any more/) },
      },
    ]);
    expect(discarded).toEqual('inputs' in more ? ['/staging/x'] : []);
  });

  it('keeps running when its secrets change or disappear', () => {
    const { replica, starter, job, started, failed } = setUp({ secrets: ['TOKEN'] });
    replica.local({ kind: 'deleteSecret', project: 'default', name: 'TOKEN' });
    starter.connected([{ job: job.id, attempt: 1 }]);
    starter.begin(job);
    expect(started).toEqual([]);
    expect(failed).toEqual([]);
  });

  it('that the runner holds is neither started again nor refused', () => {
    const { starter, job, started, failed } = setUp({});
    starter.connected([{ job: job.id, attempt: 1 }]);
    starter.begin(job);
    expect(started).toEqual([]);
    expect(failed).toEqual([]);
  });

  it('with inputs is passed to the runner once they are prepared', async () => {
    const { starter, job, started, settle } = setUp();
    starter.begin(job);
    expect(started).toEqual([]);
    await settle(READY);
    expect(started).toMatchObject([{ job: job.id, inputs: '/staging/x' }]);
  });

  it('with an image is passed to the runner once that is on the machine, too', async () => {
    const { starter, job, started, settle, pulled } = setUp({ inputs, image: 'debian:12' });
    starter.begin(job);
    await settle(READY);
    expect(started).toEqual([]);
    pulled.resolve({ kind: 'ready', images: IMAGES });
    await settle(READY);
    expect(started).toMatchObject([{ job: job.id, inputs: '/staging/x', images: IMAGES }]);
  });

  it('fails when its image is missing, and its inputs are discarded', async () => {
    const { starter, job, started, failed, discarded, stopped, settle, pulled } = setUp({ inputs, image: 'nothing' });
    starter.begin(job);
    pulled.resolve({ kind: 'failed', end: FAILED });
    await settle(READY);
    expect(started).toEqual([]);
    expect(discarded).toEqual(['/staging/x']);
    expect(stopped).toEqual(['images']);
    expect(failed).toMatchObject([{ job: job.id, startedAt: null, end: FAILED }]);
  });

  it('is not prepared again while its inputs are being prepared or the runner holds it', async () => {
    const { starter, job, started, settle, prepares } = setUp();
    starter.connected([{ job: job.id, attempt: 1 }]);
    starter.begin(job);
    expect(prepares()).toBe(0);
    starter.ended({ job: job.id, attempt: 1 });
    starter.begin(job);
    starter.begin(job);
    expect(prepares()).toBe(1);
    await settle(READY);
    starter.begin(job);
    expect(prepares()).toBe(1);
    expect(started.length).toBe(1);
  });

  it.each<[string, (parts: ReturnType<typeof setUp>) => void]>([
    ['was cancelled', ({ replica, job }) => void replica.local({ kind: 'cancel', job: job.id, mode: 'any' })],
    [
      'was lost with its runner',
      ({ replica, job }) => void replica.system({ kind: 'loseRunner', runner: job.current.runner, incarnation: I1 }),
    ],
    ['belongs to a runner process that is gone', ({ session }) => (session.incarnation = null)],
  ])('that %s meanwhile is not started', async (_what, change) => {
    const parts = setUp();
    parts.starter.begin(parts.job);
    change(parts);
    await parts.settle(READY);
    expect(parts.started).toEqual([]);
    expect(parts.discarded).toEqual(['/staging/x']);
  });

  it('is reported as ended when its inputs are unavailable, unless it is no longer wanted', async () => {
    const wanted = setUp();
    wanted.starter.begin(wanted.job);
    await wanted.settle({ kind: 'failed', end: FAILED });
    expect(wanted.failed).toMatchObject([
      { kind: 'ended', job: wanted.job.id, attempt: 1, startedAt: null, end: FAILED },
    ]);
    const cancelled = setUp();
    cancelled.starter.begin(cancelled.job);
    cancelled.replica.local({ kind: 'cancel', job: (cancelled.job as Job).id, mode: 'any' });
    await cancelled.settle({ kind: 'failed', end: FAILED });
    expect(cancelled.failed).toEqual([]);
  });
});

it.each([
  ['process', 'usual', { TZ: 'own', CC: 'gcc', VISIBLE: '-1' }],
  ['process', 'none', { TZ: 'own', VISIBLE: '-1' }],
  ['sandbox', 'usual', { TZ: 'own', CC: 'gcc', VISIBLE: 'own' }],
  ['image', 'usual', { TZ: 'own', VISIBLE: 'own' }],
] as const)("adds the machine's variables for the isolation %s and the base %s", (isolation, baseEnv, env) => {
  const machine = { variables: { TZ: 'UTC', CC: 'gcc' }, gpuVariables: { VISIBLE: '-1' }, isolation: () => isolation };
  const { starter, job, started } = setUp({ baseEnv, env: { TZ: 'own', VISIBLE: 'own' } }, machine);
  starter.begin(job);
  expect(started[0]?.spec.env).toEqual(env);
});

it.each([
  ['3', '3'],
  ['3,4', '2,3'],
  ['', '2,3'],
])('gives a job that names the GPUs %j those of %j', (own, given) => {
  const { starter, job, started } = setUp({ env: { VISIBLE: own } }, { gpuVariables: { VISIBLE: '2,3' } });
  starter.begin(job);
  expect(started[0]?.spec.env).toEqual({ VISIBLE: given });
});
