import { duplexPair } from 'node:stream';
import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { encodeFrame } from '../../../../../node/runner/protocol/frames.ts';
import type { FromProcess } from '../../../../../node/runner/protocol/exec-messages.ts';
import { ExecHere } from '../../../../../node/worker/exec/exec-here.ts';
import { ExecService } from '../../../../../node/server/service/jobs/exec-service.ts';
import type { Rights } from '../../../../../src/access/grants.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { NodeId } from '../../../../../src/base/ids.ts';
import type { Job } from '../../../../../src/jobs/job.ts';
import type { RunnerRecord } from '../../../../../src/state/tables/records.ts';
import { jobId, R1, TestReplica } from '../../../../src/builders.ts';
import { testMember } from '../../../../support/test-member.ts';

const ID = jobId(1);
const NEVER = new AbortController().signal;
const HOSTED = 'hosted' as NodeId;
const JOB = { id: ID, spec: {}, plan: { project: 'default' } };
const RUNNING = { ...JOB, state: 'running', current: { attempt: 2, runner: R1 } };
const EXITED: FromProcess = { kind: 'exited', exitCode: 0, signal: null };

/** Two members: a client asks the first, and the second runs the job. */
function setUp(job: object, mode: 'allowed' | 'disabled' = 'allowed') {
  const lines: string[] = [];
  const logger = pino({ base: null, timestamp: false }, { write: (line: string) => lines.push(line) });
  const asked: unknown[] = [];
  const recorded: unknown[] = [];
  const { state } = TestReplica.founded();
  state.runners.set(HOSTED, { id: HOSTED, hosted: {} } as RunnerRecord);
  const here = new ExecHere(
    {
      logger,
      supervisor: () => ({
        openExec(request) {
          asked.push(request);
          const [process, runner] = duplexPair();
          runner.resume().end(encodeFrame(EXITED));
          return process;
        },
      }),
    },
    { mode },
  );
  const service = new ExecService(
    testMember({
      self: 'first' as NodeId,
      replica: { barrier: async () => undefined, state },
      network: {
        async connect(_to, body) {
          const [client, server] = duplexPair();
          here.answer(body, server);
          return client;
        },
      },
    }),
    {
      jobs: { get: async () => job as Job, find: async () => null },
      here,
      workers: { openExec: async (_worker, request) => here.open(request) },
      access: { record: async (...noted) => void recorded.push(noted) },
    },
  );
  const principal = { id: 'token:ann', token: null, kind: 'token' } as const;
  const exec = async (rights: Rights = { scopes: ['jobs:write'] }) => {
    const identity = { principal, ...rights };
    const channel = await service.open(identity, ID, { command: ['sh', '-c', 'date'], terminal: null }, NEVER);
    return await Array.fromAsync(channel.messages());
  };
  const attach = (id?: string) => {
    const wanted = { command: ['sh'], terminal: null, resumable: { id, window: undefined } };
    return service.open({ principal, scopes: ['jobs:write'] }, ID, wanted, NEVER);
  };
  const connect = async (port: number, rights: Rights = { scopes: ['jobs:write'] }) => {
    const channel = await service.open({ principal, ...rights }, ID, { port }, NEVER);
    return await Array.fromAsync(channel.messages());
  };
  return {
    exec,
    attach,
    connect,
    state,
    asked,
    recorded,
    logged: () => lines.map((line) => JSON.parse(line) as object),
  };
}

describe('a command in a running job', () => {
  it('is started by the member that runs the job, which logs the caller, and is in the audit log without its text', async () => {
    const { exec, asked, recorded, logged } = setUp(RUNNING);
    expect(await exec()).toEqual([EXITED]);
    expect(asked).toEqual([{ key: { job: ID, attempt: 2 }, command: ['sh', '-c', 'date'], terminal: null }]);
    expect(logged()).toMatchObject([{ by: 'token:ann', job: ID, attempt: 2, command: 'sh -c date' }]);
    expect(recorded).toEqual([
      [
        expect.objectContaining({ id: 'token:ann' }),
        { action: 'execInJob', kind: 'job', objects: [ID], project: RUNNING.plan.project },
      ],
    ]);
  });

  it('is refused where an administrator has disabled it, and that is logged', async () => {
    const { exec, asked, logged } = setUp(RUNNING, 'disabled');
    await expect(exec()).rejects.toMatchObject({ code: 'notSupported', message: expect.stringContaining('--no-exec') });
    expect(asked).toEqual([]);
    expect(logged()).toMatchObject([{ by: 'token:ann', job: ID }]);
  });

  it('needs the right to privileged services if the job has one', async () => {
    const { exec } = setUp({ ...RUNNING, limits: {}, spec: { services: [{ image: 'docker', privileged: true }] } });
    const grant = { projects: ['default'], scopes: ['jobs:write'] } as const;
    await expect(exec()).rejects.toMatchObject({ code: 'forbidden' });
    await expect(exec({ scopes: [], grants: [grant] })).rejects.toMatchObject({ code: 'forbidden' });
    expect(await exec({ scopes: [], grants: [{ ...grant, privileged: true }] })).toEqual([EXITED]);
  });

  it('is refused before the job runs and after it', async () => {
    await expect(setUp({ ...JOB, state: 'queued' }).exec()).rejects.toMatchObject({ code: 'wrongState' });
    await expect(setUp({ ...JOB, state: 'failed', finalAt: 3 }).exec()).rejects.toEqual(
      new Rejection('alreadyFinal', 'the job has already ended (failed)'),
    );
  });

  it('is resumed after its job has ended, unless the machine is lost or members may be too old', async () => {
    const job: Partial<typeof RUNNING> = { ...RUNNING };
    const { attach, state, recorded } = setUp(job);
    const first = async (id?: string) => (await (await attach(id)).messages().next()).value as { readonly id: string };
    state.cluster = { ...state.cluster!, level: 3 };
    await expect(first()).rejects.toMatchObject({ code: 'needsUpgrade' });
    state.cluster = { ...state.cluster, level: 4 };
    const { id } = await first();
    delete Object.assign(job, { state: 'succeeded', past: [job.current] }).current;
    state.runners.set(R1, { id: R1, state: 'ready' } as RunnerRecord);
    expect(await first(id)).toMatchObject({ kind: 'attached', id });
    expect(recorded).toHaveLength(1);
    state.runners.set(R1, { id: R1, state: 'lost' } as RunnerRecord);
    await expect(first(id)).rejects.toMatchObject({ code: 'wrongState' });
  });

  it('is refused at a hosted runner, which no member can reach', async () => {
    const { exec } = setUp({ ...RUNNING, current: { attempt: 1, runner: HOSTED } });
    await expect(exec()).rejects.toMatchObject({ code: 'notSupported' });
  });

  it.each([
    ['the same limits', {}, {}, true],
    ['narrower limits', { queues: ['ci/*'], priority: 9 }, { queues: ['ci/a'], priority: 3 }, true],
    ['no limits', {}, undefined, false],
    ['more queues', { queues: ['ci'] }, { queues: ['ci', 'night'] }, false],
    ['a higher priority', { priority: 3 }, { priority: 9 }, false],
    ['plain processes', {}, { isolation: ['process', 'sandbox', 'image'] }, false],
  ])('of a token that is limited to projects, in a job with %s', async (_what, own, limits, isAllowed) => {
    const { exec } = setUp({ ...RUNNING, plan: { project: 'team' }, limits });
    const started = exec({ scopes: [], grants: [{ projects: ['team'], scopes: ['jobs:write'], ...own }] });
    if (isAllowed) expect(await started).toEqual([EXITED]);
    else await expect(started).rejects.toMatchObject({ code: 'forbidden' });
  });

  it('needs the scopes of a job that has access to its project', async () => {
    const { exec } = setUp({ ...RUNNING, spec: { access: 'project' } });
    await expect(exec({ scopes: ['jobs:write'] })).rejects.toMatchObject({ code: 'forbidden' });
    expect(await exec({ scopes: ['jobs:read', 'jobs:write', 'blobs:read', 'blobs:write'] })).toEqual([EXITED]);
  });
});

describe('a connection to a port of a running job', () => {
  const atLevel = (level: number, ...what: Parameters<typeof setUp>) => {
    const members = setUp(...what);
    members.state.cluster = { ...members.state.cluster!, level };
    return members;
  };

  it('is in the audit log once for equal connections, and each is in the log of its machine', async () => {
    const { connect, asked, recorded, logged } = atLevel(5, RUNNING);
    const ports = [80, 80, 81];
    for (const port of ports) await connect(port);
    expect(asked).toEqual(ports.map((port) => ({ key: { job: ID, attempt: 2 }, port })));
    expect(logged()).toMatchObject(ports.map((port) => ({ by: 'token:ann', job: ID, port })));
    const entry = [{ id: 'token:ann' }, { action: 'connectToJob', objects: [ID] }];
    expect(recorded).toMatchObject([entry, entry]);
  });

  it('is refused where commands are disabled', async () => {
    const { connect, asked } = atLevel(5, RUNNING, 'disabled');
    await expect(connect(80)).rejects.toMatchObject({ code: 'notSupported' });
    expect(asked).toEqual([]);
  });

  it('is refused to a team that may not run plain processes, if the job may be one', async () => {
    const { connect } = atLevel(5, { ...RUNNING, limits: { isolation: ['process', 'sandbox'] } });
    const team: Rights = { scopes: [], grants: [{ projects: ['default'], scopes: ['jobs:write'] }] };
    await expect(connect(80, team)).rejects.toMatchObject({ code: 'forbidden' });
  });

  it('needs level 5', async () => {
    const { connect } = atLevel(4, RUNNING);
    await expect(connect(80)).rejects.toMatchObject({ code: 'needsUpgrade' });
  });
});
