import type { ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConnectorContext } from '../../../../layers/gitlab/connector/connector-context.ts';
import { GitlabRunner } from '../../../../layers/gitlab/connector/gitlab-runner.ts';
import { openToken, type ConnectionToken } from '../../../../layers/gitlab/connector/runner-token.ts';
import type { GitlabTimes } from '../../../../layers/gitlab/connector/times.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { SecretSealer } from '../../../../node/server/secrets/sealer.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { toExplanationView } from '../../../../src/api/views/explanation-view.ts';
import { toJobView } from '../../../../src/api/views/job-view.ts';
import { runnerTokenName } from '../../../../layers/gitlab/rules/connection.ts';
import type { JobId, NodeId, TokenId } from '../../../../src/base/ids.ts';
import { isolationLabel } from '../../../../src/jobs/isolation.ts';
import type { AttemptEnd, Job } from '../../../../src/jobs/job.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  amounts,
  bearer,
  createToken,
  ending,
  FAILED,
  I1,
  LOCAL,
  R1,
  register,
  TestReplica,
} from '../../../src/builders.ts';
import { announceEngines, setPool } from '../../../src/machine-builders.ts';
import { GitlabServer, type ServedJob } from '../../../support/gitlab-server.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const TIMES: GitlabTimes = {
  reviewMs: 2,
  intervalMs: 5,
  keepAliveMs: 10,
  explainMs: Infinity,
  retryMs: 2,
  retryMaxMs: 10,
  stallMs: 10_000,
  giveUpMs: 10_000,
};

/** A cluster whose jobs run as the test says. Its nodes share one state. */
class Cluster {
  readonly replica = TestReplica.founded();
  readonly #sealer = new SecretSealer({ clusterKey: Buffer.alloc(32) });
  isCutOff = false;
  /** Nodes that still run, but no longer lead. */
  readonly deposed = new Set<string>();
  barriers = 0;
  refusedBarriers = 0;
  /** How many proposals to store a job fail. */
  lostProposals = 0;
  /** How many proposals to store a token fail. */
  lostTokens = 0;
  /** What the jobs write. */
  readonly #output: { readonly attempt: number; readonly data: Uint8Array }[] = [];
  /** Attempts whose log was lost with their machine. */
  readonly lost = new Set<number>();

  constructor(gitlab: GitlabServer) {
    this.replica.system({ kind: 'raiseLevel', level: 2 });
    this.replica.system(register(R1, I1, amounts(), { [isolationLabel('process')]: 'yes' }));
    this.connect(gitlab);
  }

  /** Loses the last write, as the copy of a log does with its machine. */
  loseLastWrite(): void {
    this.#output.pop();
  }

  connect({ url }: GitlabServer, principal = LOCAL, token = 'glrt-token', rights: { privileged?: true } = {}): void {
    const sealed = this.#sealer.seal(runnerTokenName('gitlab'), token);
    const settings = { name: 'gitlab', url, sealed, maxJobs: 2, template: { isolation: 'process' } } as const;
    expect(this.replica.propose(principal, [{ kind: 'setGitlabConnection', ...settings, ...rights }])).toMatchObject([
      { ok: true },
    ]);
  }

  /** Starts a node that leads. @returns what stops it */
  lead(name = 'node', times = TIMES): () => Promise<void> {
    let isLeader = true;
    const { replica, deposed } = this;
    const parts: Partial<ConnectorContext> = {
      self: name as NodeId,
      replica: {
        get isLeader() {
          return isLeader && !deposed.has(name);
        },
        get state() {
          return replica.state;
        },
        propose: async (principal, commands) => {
          if (commands[0]?.kind === 'receiveGitlabJob' && this.lostProposals > 0) {
            this.lostProposals -= 1;
            throw new Fault('timedOut', 'no result arrived in time');
          }
          if (commands[0]?.kind === 'replaceGitlabToken' && this.lostTokens > 0) {
            this.lostTokens -= 1;
            throw new Fault('timedOut', 'no result arrived in time');
          }
          return replica.propose(principal, commands);
        },
        barrier: async () => {
          this.barriers += 1;
          if (!this.isCutOff) return;
          this.refusedBarriers += 1;
          throw new Fault('noLeader', 'no quorum');
        },
      },
      core: {
        jobs: {
          get: async (id) => toJobView(this.#find(id)),
          explain: async (id) => toExplanationView(replica.state, this.#find(id)) ?? expect.fail('no job'),
          wait: async (id) => {
            await pause(1);
            return toJobView(this.#find(id));
          },
        },
        logs: {
          read: async (id, { attempt, stream }) =>
            stream === 'stderr' ? (async function* () {})() : this.#follow(id, attempt ?? 1),
          find: () => Promise.reject(new Error('a connector reads whole logs')),
        },
      },
      sealer: this.#sealer,
      logger: pino({ level: 'silent' }),
      folder: tmpdir(),
    };
    const runner = new GitlabRunner(parts as ConnectorContext, times);
    runner.start();
    const stop = (): Promise<void> => {
      isLeader = false;
      return runner.stop();
    };
    onTestFinished(stop);
    return stop;
  }

  write(text: string, attempt = 1): void {
    this.#output.push({ attempt, data: Buffer.from(text) });
  }

  /** Starts the next job that waits. */
  async begin(number = 1): Promise<JobId> {
    const { id } = await waitUntil('a job', () => [...this.replica.state.queue.all()][0] ?? null, { everyMs: 1 });
    const attempt = { job: id, attempt: number };
    this.replica.system({ kind: 'assign', ...attempt, placement: { runner: R1, incarnation: I1 } });
    this.replica.system({ kind: 'started', ...attempt, incarnation: I1, at: this.replica.at });
    return id;
  }

  end(job: JobId, end: AttemptEnd, number = 1): void {
    const { at } = this.replica;
    const attempt = { job, attempt: number, incarnation: I1, startedAt: at, endedAt: at };
    this.replica.system({ kind: 'ended', ...attempt, end } satisfies Command);
  }

  get token(): ConnectionToken | null {
    const connection = this.replica.state.of(GitlabTables).gitlab.connections.get('gitlab');
    return connection === undefined ? null : openToken(this.#sealer, connection);
  }

  get problem(): string | null {
    return this.replica.state.of(GitlabTables).gitlab.connections.get('gitlab')?.problem ?? null;
  }

  #find(id: JobId): Job {
    return this.replica.state.jobs.get(id) ?? (this.replica.disk.get(`job ${id}`)?.value as Job);
  }

  async *#follow(id: JobId, attempt: number) {
    for (let at = 0; ;) {
      if (this.lost.has(attempt)) throw new Fault('logUnavailable', 'its machine is lost');
      const job = this.#find(id);
      const isOver = !('current' in job) || job.current.attempt !== attempt;
      for (; at < this.#output.length; at += 1) {
        const piece = this.#output[at];
        if (piece?.attempt === attempt) yield { stream: 'stdout', at: '', data: piece.data } as const;
      }
      if (isOver) return;
      await pause(1);
    }
  }
}

async function reported(job: ServedJob) {
  return await waitUntil('the end at GitLab', () => job.end, { everyMs: 1 });
}

it('lets another node continue, which neither repeats nor omits a part of the log', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const job = gitlab.add(['true'], {}, [202, 412]);
  const stop = cluster.lead('first');
  const id = await cluster.begin();
  expect(cluster.replica.state.secrets.size).toBe(1);
  cluster.write('one\n');
  await waitUntil('the log', () => (job.log.includes('one') ? true : null), { everyMs: 1 });
  await stop();
  cluster.write('two\n');
  cluster.lead('second');
  await waitUntil('the rest', () => (job.log.includes('two') ? true : null), { everyMs: 1 });
  cluster.write('three\n');
  cluster.end(id, ending());
  expect(await reported(job)).toMatchObject({ state: 'success' });
  expect(job.log.toString()).toBe('one\ntwo\nthree\nJob succeeded\n');
  const { state } = cluster.replica;
  await waitUntil('a clean state', () => (state.of(GitlabTables).gitlab.jobs.size === 0 ? true : null));
  expect(state.secrets.size).toBe(0);
});

it.each([
  { attempt: 1, notice: 'kept', end: 'runs' },
  { attempt: 2, notice: 'kept', end: 'runs' },
  { attempt: 1, notice: 'lost', end: 'runs' },
  { attempt: 1, notice: 'lost', end: 'cancelled' },
])('writes why a job cannot start, and the next leader continues the log: %j', async ({ attempt, notice, end }) => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const { replica } = cluster;
  const job = gitlab.add(['true']);
  const stop = cluster.lead('first', { ...TIMES, explainMs: 0 });
  const { id } = await waitUntil('a job', () => [...replica.state.queue.all()][0] ?? null, { everyMs: 1 });
  if (attempt === 2) {
    await cluster.begin();
    cluster.write('one\n');
    cluster.end(id, ending({ outcome: 'lost', exitCode: null }));
  }
  replica.propose(LOCAL, [{ kind: 'setQueue', name: 'default', change: { state: 'paused' } }]);
  await expect.poll(() => job.log.toString()).toMatch(/^(one\n)?quorate: job \S+ cannot start[^]*next: resume queue/);
  await stop();
  if (notice === 'lost') job.log = Buffer.alloc(0);
  const before = job.log.toString();
  replica.propose(LOCAL, [{ kind: 'setQueue', name: 'default', change: { state: 'open' } }]);
  if (end === 'runs') {
    await cluster.begin(attempt);
    cluster.write('two\n', attempt);
    cluster.end(id, ending(), attempt);
  } else replica.system({ kind: 'endGitlabJob', connection: 'gitlab', id: job.id, mode: 'cancel' });
  cluster.lead('second');
  await reported(job);
  expect(job.log.toString().slice(before.length)).toMatch(
    end === 'runs' ? /^two\nJob succeeded\n$/ : /^Job .*cancel.*\n$/,
  );
});

it.each([false, true])(
  'sends the log of each attempt once, also when the leader changes; one is lost: %s',
  async (isLost) => {
    const gitlab = await GitlabServer.start();
    const cluster = new Cluster(gitlab);
    const job = gitlab.add(['true']);
    const logged = async (text: string) => {
      await waitUntil(text, () => (job.log.includes(text) ? true : null), { everyMs: 1 });
    };
    const stop = cluster.lead('first');
    const id = await cluster.begin();
    cluster.write('one\n');
    await logged('one');
    if (isLost) cluster.lost.add(1);
    cluster.end(id, ending({ outcome: 'lost', exitCode: null }));
    await cluster.begin(2);
    cluster.write('two\n', 2);
    await logged('two');
    await stop();
    cluster.write('three\n', 2);
    cluster.lead('second');
    await logged('three');
    cluster.end(id, ending(), 2);
    expect(await reported(job)).toMatchObject({ state: 'success' });
    const lost = isLost ? 'The log was lost with the machine that ran the job\n' : '';
    expect(job.log.toString()).toBe(`one\n${lost}two\nthree\nJob succeeded\n`);
  },
);

it('sends all of a retry although GitLab has more of the lost attempt than the cluster', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const job = gitlab.add(['true']);
  const stop = cluster.lead('first');
  const id = await cluster.begin();
  cluster.write('one\n');
  cluster.write('more\n');
  await waitUntil('the log', () => job.log.includes('more') || null, { everyMs: 1 });
  await stop();
  cluster.loseLastWrite();
  cluster.end(id, ending({ outcome: 'lost', exitCode: null }));
  await cluster.begin(2);
  cluster.write('two and three\n', 2);
  cluster.end(id, ending(), 2);
  cluster.lead('second');
  await reported(job);
  expect(job.log.toString()).toBe('one\nmore\ntwo and three\nJob succeeded\n');
});

it('cancels a job that was cancelled at GitLab, even if GitLab accepts no further updates', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const jobs = [gitlab.add(['true']), gitlab.add(['true'])] as const;
  cluster.lead();
  const ids = [await cluster.begin(), await cluster.begin()] as const;
  jobs[0].status = 'canceling';
  jobs[1].status = 'canceled';
  const isCancelled = (id: JobId) => {
    const job = cluster.replica.state.jobs.get(id);
    return job?.state === 'running' && job.cancel !== null;
  };
  await waitUntil('the cancellation', () => (ids.every(isCancelled) ? true : null), { everyMs: 1 });
  for (const id of ids) cluster.end(id, ending({ outcome: 'cancelled', exitCode: null }));
  expect(await reported(jobs[0])).toMatchObject({ state: 'failed', failure_reason: 'job_canceled' });
  await waitUntil('a clean state', () => (cluster.replica.state.of(GitlabTables).gitlab.jobs.size === 0 ? true : null));
  expect(jobs[1].end).toBeNull();
});

it('does not run a job that was cancelled at GitLab before its submission', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const job = gitlab.add(['true']);
  job.status = 'canceling';
  cluster.lead();
  expect(await reported(job)).toMatchObject({ state: 'failed', failure_reason: 'job_canceled' });
  expect(cluster.replica.state.jobs.size).toBe(0);
});

it.each([
  [FAILED, { failure_reason: 'script_failure', exit_code: 1 }],
  [ending({ outcome: 'timedOut', exitCode: null }), { failure_reason: 'job_execution_timeout' }],
])('reports why a job failed', async (end, expected) => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const job = gitlab.add(['false']);
  cluster.lead();
  cluster.end(await cluster.begin(), end);
  expect(await reported(job)).toMatchObject({ state: 'failed', ...expected });
});

describe('the reason of a failure', () => {
  const SPECIFIC = ['runner_configuration_error', 'runner_external_dependency_failure', 'runner_interrupted'];
  const EARLIER = ['unknown_failure', 'script_failure', 'runner_system_failure', 'job_execution_timeout'];
  const knowing = (reasons: readonly string[]) => ({ features: { failure_reasons: reasons } });

  it.each<[Partial<AttemptEnd>, readonly string[], object]>([
    [{ signal: 'SIGKILL' }, EARLIER, { failure_reason: 'script_failure', exit_code: 137 }],
    [{ reason: 'its image: manifest unknown' }, SPECIFIC, { failure_reason: 'runner_configuration_error' }],
    [{ reason: 'its image: manifest unknown' }, EARLIER, { failure_reason: 'runner_system_failure' }],
    [{ outcome: 'lost', reason: 'its image: timeout' }, SPECIFIC, { failure_reason: SPECIFIC[1] }],
    [{ outcome: 'lost' }, SPECIFIC, { failure_reason: 'runner_interrupted' }],
    [{ outcome: 'lost' }, [], { failure_reason: 'runner_system_failure' }],
  ])('for the end %j at a server that knows %j is %j', async (end, reasons, expected) => {
    const gitlab = await GitlabServer.start();
    const cluster = new Cluster(gitlab);
    const { url, sealed } = cluster.replica.state.of(GitlabTables).gitlab.connections.get('gitlab') ?? expect.fail();
    const template = { isolation: 'process', retry: 'never' } as const;
    cluster.replica.local({ kind: 'setGitlabConnection', name: 'gitlab', url, sealed, maxJobs: 1, template });
    const job = gitlab.add(['true'], knowing(reasons));
    cluster.lead();
    cluster.end(await cluster.begin(), ending({ outcome: 'failed', exitCode: null, ...end }));
    expect(await reported(job)).toMatchObject(expected);
  });

  it('is the configuration if the job has something that is not supported', async () => {
    const gitlab = await GitlabServer.start();
    const job = gitlab.add(['true'], { ...knowing([...EARLIER, ...SPECIFIC]), run: '[{"name":"step"}]' });
    new Cluster(gitlab).lead();
    expect(await reported(job)).toMatchObject({ failure_reason: 'runner_configuration_error' });
  });
});

it('gives up on a result that the server never accepts', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const refusals = Array<number>(100_000).fill(202);
  const job = gitlab.add(['true'], {}, refusals);
  cluster.lead('node', { ...TIMES, giveUpMs: 0 });
  cluster.end(await cluster.begin(), ending());
  await waitUntil(
    'a clean state',
    () => (cluster.replica.state.of(GitlabTables).gitlab.jobs.size === 0 ? true : null),
    { everyMs: 1 },
  );
  expect(job.end).toBeNull();
});

it('fails a job at GitLab that it cannot store', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const large = gitlab.add(['true'], { variables: [{ key: 'A', value: 'x'.repeat(600_000) }] });
  cluster.lead();
  expect(await reported(large)).toMatchObject({ state: 'failed', failure_reason: 'runner_system_failure' });
  expect(large.log.toString()).toContain('gitlabJobBytes');
  const late = gitlab.add(['true']);
  gitlab.trouble = (response) => {
    cluster.replica.local({ kind: 'deleteGitlabConnection', name: 'gitlab' });
    response.writeHead(201).end(JSON.stringify(late.content));
  };
  expect(await reported(late)).toMatchObject({ state: 'failed' });
  expect(late.log.toString()).toContain('there is no connection gitlab');
});

it('stores a received job even if there is temporarily no leader', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  cluster.lostProposals = 3;
  const job = gitlab.add(['true']);
  cluster.lead();
  cluster.end(await cluster.begin(), ending());
  expect(await reported(job)).toMatchObject({ state: 'success' });
  expect(cluster.lostProposals).toBe(0);
});

it.each(['was deposed', 'began to stop'])('stores a job that arrives after the node %s', async (event) => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const job = gitlab.add(['true']);
  const answer = new Promise<ServerResponse>((resolve) => (gitlab.trouble = resolve));
  const stop = cluster.lead('first');
  const response = await answer;
  if (event === 'was deposed') cluster.deposed.add('first');
  else void stop();
  await pause(10 * TIMES.reviewMs);
  response.writeHead(201).end(JSON.stringify(gitlab.waiting.shift()?.content));
  gitlab.trouble = null;
  cluster.lead('second');
  cluster.end(await cluster.begin(), ending());
  expect(await reported(job)).toMatchObject({ state: 'success' });
});

it('runs other jobs while one waits for artifacts', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const file = { id: 100, name: 'x', token: 'job-token-100', artifacts_file: { filename: 'x' } };
  const slow = gitlab.add(['true'], { dependencies: [file] });
  const other = gitlab.add(['true']);
  cluster.lead();
  cluster.end(await cluster.begin(), ending());
  expect(await reported(other)).toMatchObject({ state: 'success' });
  expect(slow.end).toBeNull();
});

it('accepts as many jobs as the further machines of a pool hold, and none for a paused pool', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const { replica } = cluster;
  replica.system({ kind: 'raiseLevel', level: 3 }, announceEngines(R1));
  replica.local({ kind: 'drainRunner', runner: R1, mode: 'drain' }, setPool({ max: 1, jobsPerMachine: 1 }));
  replica.system({ kind: 'setPoolManager', pool: 'ci', node: R1 });
  const taken = () => replica.state.of(GitlabTables).gitlab.jobsOf('gitlab').length;
  const settled = async (): Promise<number> => {
    const { barriers } = cluster;
    await waitUntil('further checks', () => (cluster.barriers > barriers + 5 ? true : null), { everyMs: 1 });
    return taken();
  };
  gitlab.add(['true']);
  replica.local({ kind: 'pausePool', name: 'ci', mode: 'pause' });
  cluster.lead();
  expect(await settled()).toBe(0);
  expect(cluster.problem).toBeNull();
  replica.local({ kind: 'pausePool', name: 'ci', mode: 'resume' });
  await waitUntil('a job', () => [...replica.state.queue.all()][0] ?? null, { everyMs: 1 });
  await settled();
  gitlab.add(['true']);
  expect(await settled()).toBe(1);
  replica.local(setPool({ max: 2, jobsPerMachine: 1 }));
  await waitUntil('a second job', () => (taken() === 2 ? true : null), { everyMs: 1 });
});

it('requests no job while it cannot reach the other members', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  cluster.lead();
  await waitUntil('a request', () => (gitlab.requests > 0 ? true : null), { everyMs: 1 });
  cluster.isCutOff = true;
  await waitUntil('the check', () => (cluster.refusedBarriers > 0 ? true : null), { everyMs: 1 });
  const { requests } = gitlab;
  await waitUntil('further checks', () => (cluster.refusedBarriers > 3 ? true : null), { everyMs: 1 });
  expect(gitlab.requests).toBe(requests);
});

it('resends the result until the server has accepted it', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const job = gitlab.add(['true'], {}, [302, 400, 401, 409]);
  cluster.lead();
  cluster.end(await cluster.begin(), ending());
  expect(await reported(job)).toMatchObject({ state: 'success' });
});

it.each([
  [3, 'level 4'],
  [4, 'add --privileged to quorate gitlab connect'],
])('runs a job with docker:dind without privileges at level %i, and says why', async (level, reason) => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const labels = { [isolationLabel('process')]: 'yes', [isolationLabel('image')]: 'yes' };
  cluster.replica.system({ kind: 'raiseLevel', level }, register(R1, I1, amounts(), labels));
  gitlab.add(['true'], { image: { name: 'debian' }, services: [{ name: 'docker:dind' }] });
  cluster.lead();
  const { spec } = cluster.replica.state.jobs.get(await cluster.begin()) ?? expect.fail('no job');
  expect(spec.services).toMatchObject([{ image: 'docker:dind' }]);
  expect(spec.services?.[0]).not.toHaveProperty('privileged');
  expect(spec.stdin).toMatch(new RegExp(`WARNING.*docker:dind runs without privileges.*${reason}`));
});

it('runs a job with docker:dind without privileges if they are allowed, but no machine offers them', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const labels = { [isolationLabel('process')]: 'yes', [isolationLabel('image')]: 'yes' };
  cluster.replica.system({ kind: 'raiseLevel', level: 5 }, register(R1, I1, amounts(), labels));
  cluster.connect(gitlab, LOCAL, 'glrt-token', { privileged: true });
  gitlab.add(['true'], { image: { name: 'debian' }, services: [{ name: 'docker:dind' }] });
  cluster.lead();
  const { spec } = cluster.replica.state.jobs.get(await cluster.begin()) ?? expect.fail('no job');
  expect(spec.services?.[0]).not.toHaveProperty('privileged');
  expect(spec.stdin).toMatch(/WARNING.*docker:dind runs without privileges.*start a worker as root/);
});

it.each([
  { level: 4, optional: undefined },
  { level: 5, optional: true },
])('sets optional of all services to $optional at level $level', async ({ level, optional }) => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const labels = { [isolationLabel('image')]: 'yes', [isolationLabel('process')]: 'yes' };
  cluster.replica.system({ kind: 'raiseLevel', level }, register(R1, I1, amounts(), labels));
  gitlab.add(['true'], { image: { name: 'debian' }, services: [{ name: 'docker:dind' }, { name: 'postgres' }] });
  cluster.lead();
  const { spec } = cluster.replica.state.jobs.get(await cluster.begin()) ?? expect.fail('no job');
  expect(spec.services?.map((service) => service.optional)).toEqual([optional, optional]);
});

it('runs jobs in the default image on machines that offer only images', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const { replica } = cluster;
  for (const level of [3, 4, 5]) replica.system({ kind: 'raiseLevel', level });
  replica.system(register(R1, I1, amounts(), { [isolationLabel('image')]: 'yes' }));
  const { url, sealed } = replica.state.of(GitlabTables).gitlab.connections.get('gitlab') ?? expect.fail('none');
  const settings = { name: 'gitlab', url, sealed, maxJobs: 1, template: {}, defaultImage: 'debian' };
  replica.local({ kind: 'setGitlabConnection', ...settings });
  gitlab.add(['true']);
  cluster.lead();
  expect(replica.state.jobs.get(await cluster.begin())?.spec.image).toEqual({ name: 'debian' });
});

it('fails a job that the cluster cannot run, with the reason in its log', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const odd = gitlab.add(['true'], { image: { name: 'Not An Image' } });
  const malformed = gitlab.add(['true'], { steps: 7 });
  const file = { name: 'x', token: 'none', artifacts_file: { filename: 'x' } };
  const incomplete = gitlab.add(['true'], { dependencies: [{ ...file, id: odd.id }] });
  cluster.lead();
  expect(await reported(odd)).toMatchObject({ state: 'failed', failure_reason: 'runner_system_failure' });
  expect(odd.log.toString()).toContain('must be the name of an image');
  await reported(malformed);
  expect(malformed.log.toString()).toContain('steps');
  await reported(incomplete);
  expect(incomplete.log.toString()).toContain('the artifacts of x cannot be fetched');
  expect(cluster.replica.state.secrets.size).toBe(0);
});

it('reports why a server provides no jobs, and later accepts each job once', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  const answers = [
    [/answered with 503/, (response) => response.writeHead(503, { 'retry-after': '0' }).end()],
    [/describes no job/, (response) => response.writeHead(201).end('<html>')],
    [/does not answer/, (response) => response.destroy()],
    [/refuses the token/, (response) => response.writeHead(403).end()],
  ] satisfies [RegExp, GitlabServer['trouble']][];
  gitlab.trouble = answers[0]?.[1] ?? null;
  cluster.lead();
  for (const [expected, trouble] of answers) {
    gitlab.trouble = trouble;
    await waitUntil(String(expected), () => (expected.test(cluster.problem ?? '') ? true : null), { everyMs: 1 });
  }
  gitlab.trouble = null;
  const job = gitlab.add(['true']);
  const id = await cluster.begin();
  gitlab.waiting.push(job);
  await waitUntil('the same job again', () => (gitlab.waiting.length === 0 ? true : null), { everyMs: 1 });
  await waitUntil('no problem', () => (cluster.problem === null ? true : null), { everyMs: 1 });
  expect(cluster.replica.state.jobs.size).toBe(1);
  cluster.end(id, ending());
  expect(await reported(job)).toMatchObject({ state: 'success' });
});

it('accepts no job while the token that connected the server is not valid', async () => {
  const gitlab = await GitlabServer.start();
  const cluster = new Cluster(gitlab);
  cluster.replica.system(createToken('ci', ['admin']));
  cluster.connect(gitlab, bearer('ci'));
  cluster.replica.local({ kind: 'revokeToken', id: 'ci' as TokenId });
  const job = gitlab.add(['true']);
  cluster.lead();
  await waitUntil('the problem', () => (cluster.problem?.includes('connect it again') ? true : null), { everyMs: 1 });
  expect(job.status).toBe('pending');
  cluster.connect(gitlab);
  cluster.end(await cluster.begin(), ending());
  expect(await reported(job)).toMatchObject({ state: 'success' });
});

describe('the token of the runner', () => {
  const DUE = '2020-01-01T00:00:00.000Z';
  const DAY_MS = 24 * 60 * 60_000;

  async function expiring(expiries: (string | null)[], level = 5) {
    const gitlab = await GitlabServer.start();
    gitlab.expiries = expiries;
    const cluster = new Cluster(gitlab);
    for (let next = 3; next <= level; next += 1) cluster.replica.system({ kind: 'raiseLevel', level: next });
    const until = async (what: string, isMet: () => boolean): Promise<void> => {
      await waitUntil(what, () => (isMet() ? true : null), { everyMs: 1 });
    };
    const furtherRequests = async (): Promise<void> => {
      const { requests } = gitlab;
      await until('further requests for jobs', () => gitlab.requests > requests + 3);
    };
    return { gitlab, cluster, until, furtherRequests };
  }

  it('is renewed each time it is due, and the next leader gets jobs with the last one', async () => {
    const { gitlab, cluster, until } = await expiring([DUE, DUE, null]);
    const stop = cluster.lead('first');
    await until('two renewals', () => cluster.token?.value === 'glrt-renewed-2');
    await stop();
    const job = gitlab.add(['true']);
    cluster.lead('second');
    cluster.end(await cluster.begin(), ending());
    expect(await reported(job)).toMatchObject({ state: 'success' });
    expect(gitlab.resets).toBe(2);
  });

  it('is due after three quarters of its lifetime, also for the next leader', async () => {
    const start = Date.now();
    const { gitlab, cluster, furtherRequests } = await expiring([new Date(start + 400 * DAY_MS).toISOString()]);
    const stop = cluster.lead('first');
    await furtherRequests();
    await stop();
    cluster.lead('second');
    await furtherRequests();
    expect(((cluster.token?.renewAt ?? 0) - start) / DAY_MS).toBeCloseTo(300, 0);
    expect(gitlab).toMatchObject({ verifications: 1, resets: 0 });
  });

  it('is verified once if it never expires', async () => {
    const { gitlab, cluster, furtherRequests } = await expiring([null]);
    cluster.lead('node', { ...TIMES, retryMaxMs: 0 });
    await furtherRequests();
    expect(gitlab).toMatchObject({ verifications: 1, resets: 0 });
  });

  it('is not reset below level 5, where the new one could not be stored', async () => {
    const { gitlab, cluster, furtherRequests } = await expiring([DUE], 4);
    cluster.lead();
    await furtherRequests();
    expect(gitlab.resets).toBe(0);
  });

  it('is not reset while the cluster stores nothing', async () => {
    const { gitlab, cluster, until, furtherRequests } = await expiring([DUE]);
    gitlab.tokenTrouble.set('reset_authentication_token', (response) => {
      gitlab.tokenTrouble.clear();
      cluster.lostTokens = 5;
      response.writeHead(503).end();
    });
    const lostAtReset: number[] = [];
    gitlab.onReset = () => lostAtReset.push(cluster.lostTokens);
    cluster.lead();
    await until('the renewal', () => cluster.token?.value === 'glrt-renewed-1');
    await furtherRequests();
    expect(lostAtReset).toEqual([0]);
  });

  it.each(['verify', 'reset_authentication_token'])('gets jobs while %s fails, and is renewed later', async (path) => {
    const { gitlab, cluster, until, furtherRequests } = await expiring([DUE]);
    gitlab.tokenTrouble.set(path, (response) => response.writeHead(404).end());
    cluster.lead();
    await furtherRequests();
    gitlab.tokenTrouble.clear();
    await until('the renewal', () => cluster.token?.value === 'glrt-renewed-1');
  });

  it.each(['is deposed', 'begins to stop'])('is stored although the node %s and proposals fail', async (event) => {
    const { gitlab, cluster, until } = await expiring([DUE]);
    const stop = cluster.lead('first');
    gitlab.onReset = () => {
      cluster.lostTokens = 3;
      if (event === 'is deposed') cluster.deposed.add('first');
      else void stop();
    };
    await until('the renewal', () => cluster.token?.value === 'glrt-renewed-1');
  });

  it.each([
    ['glrt-token', 'glrt-renewed-1'],
    ['glrt-other', 'glrt-other'],
  ])('of a connection that a user sets to %s during the reset is %s', async (given, expected) => {
    const { gitlab, cluster, until, furtherRequests } = await expiring([DUE]);
    gitlab.onReset = () => cluster.connect(gitlab, LOCAL, given);
    cluster.lead();
    await until('the reset', () => gitlab.resets === 1);
    await furtherRequests();
    expect(cluster.token?.value).toBe(expected);
  });

  it('is reported as refused if the answer to its reset is lost', async () => {
    const { gitlab, cluster, until } = await expiring([DUE]);
    gitlab.onReset = (response) => response.destroy();
    cluster.lead();
    await until('the problem', () => cluster.problem?.includes('connect it again with a new one') === true);
  });
});
