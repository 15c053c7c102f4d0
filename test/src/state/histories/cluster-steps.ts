import { SCOPES } from '../../../../src/access/grants.ts';
import { workerIdOf } from '../../../../src/access/worker-credential.ts';
import type { Incarnation, NodeId, TokenId } from '../../../../src/base/ids.ts';
import type { QueueChange } from '../../../../src/jobs/queue-settings.ts';
import type { ProjectChange } from '../../../../src/projects/project-settings.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { LATEST_LEVEL } from '../../../../src/state/tables/cluster-level.ts';
import { amounts, createToken, register, registerHosted, setProject, setQueue } from '../../builders.ts';
import { type Draw, pick, type StepKind, type World } from './world.ts';

/** What happens to runners, members, queues and tokens. */
export const CLUSTER_STEPS = {
  register: { by: 'cluster', weight: 2, commands: registerRunner },
  lose: {
    by: 'cluster',
    weight: 1,
    commands: (world, draw) => {
      const { runner, incarnation } = world.runner(draw);
      return [{ kind: 'loseRunner', runner, incarnation: draw.m % 5 === 0 ? ('none' as Incarnation) : incarnation }];
    },
  },
  stop: {
    by: 'cluster',
    weight: 1,
    commands: (world, draw) => [{ kind: 'stopRunner', ...world.runner(draw) }],
  },
  hosted: { by: 'cluster', weight: 2, commands: changeHosted },
  worker: { by: 'cluster', weight: 2, commands: changeWorker },
  pool: { by: 'client', weight: 1, commands: (world, draw) => [changePool(world, draw)] },
  drain: {
    by: 'client',
    weight: 1,
    commands: (world, draw) => [
      { kind: 'drainRunner', runner: world.runner(draw).runner, mode: draw.m % 2 === 0 ? 'drain' : 'undrain' },
    ],
  },
  forget: { by: 'cluster', weight: 1, commands: forget },
  setRole: { by: 'client', weight: 1, commands: (world, draw) => [setRole(world.runner(draw).runner, draw)] },
  queue: { by: 'client', weight: 1, commands: (_, draw) => [changeQueue(draw)] },
  project: { by: 'client', weight: 1, commands: (_, draw) => [changeProject(draw)] },
  token: {
    by: 'client',
    weight: 1,
    commands: ({ replica }, { n, m }) => [
      n % 3 === 0
        ? { kind: 'revokeToken', id: `t${m % 3}` as TokenId }
        : createToken(`t${m % 3}`, [SCOPES[n % SCOPES.length]!], m % 2 === 0 ? null : replica.at + m),
    ],
  },
  raiseLevel: { by: 'cluster', weight: 1, commands: () => [{ kind: 'raiseLevel', level: LATEST_LEVEL }] },
} satisfies Record<string, StepKind>;

function registerRunner(world: World, draw: Draw): Command[] {
  const { n, m } = draw;
  const total = amounts({ cpuMilli: 1000 * (m % 6), custom: m % 2 === 0 ? { license: 2000 } : {} });
  const labels = { zone: m % 2 === 0 ? 'a' : 'b' };
  const command = register(world.runner(draw).runner, `i${m % 4}` as Incarnation, total, labels);
  if (m % 3 !== 0) return [command];
  // Some jobs that it had, and some that it had not.
  const ended = [...world.replica.state.jobs.keys()].filter((_, at) => (at + n) % 4 === 0);
  return [{ ...command, ended } as Command];
}

/** A hosted runner comes, comes back, is lost or leaves. */
function changeHosted(world: World, draw: Draw): Command[] {
  const { m } = draw;
  const { runner, incarnation } = world.hosted(draw);
  switch (m % 6) {
    case 0:
      return [{ kind: 'loseRunner', runner, incarnation }];
    case 1:
      return [{ kind: 'leaveRunner', runner, incarnation }];
    case 2:
      return [registerHosted(runner, { resources: 'counted', maxJobs: 1 }, {})];
    default:
      return [{ ...registerHosted(runner), incarnation: `i${m % 3}` } as Command];
  }
}

/** A worker comes, comes back, is lost or leaves. */
function changeWorker({ replica }: World, { n, m }: Draw): Command[] {
  const hash = String(n % 3).repeat(64);
  const runner = workerIdOf(hash);
  const { incarnation = 'none' as Incarnation } = replica.state.runners.get(runner) ?? {};
  if (m % 6 < 2) return [{ kind: m % 6 === 0 ? 'loseRunner' : 'leaveRunner', runner, incarnation }];
  const limits = { ...(m % 5 < 2 && { maxJobs: 1 + (n % 4) }), ...(m % 7 === 0 && { remainingMs: n }) };
  return [
    { kind: 'admitWorker', token: `pool${n % 2}` as TokenId, hash, name: 'host' },
    {
      kind: 'registerWorker',
      runner,
      incarnation: `i${n % 2}` as Incarnation,
      total: amounts(),
      labels: {},
      ...limits,
    },
  ];
}

function changePool({ replica }: World, { n, m }: Draw): Command {
  const [id, newId] = [`pool${n % 2}`, `pool${1 - (n % 2)}`] as [TokenId, TokenId];
  if (m % 8 === 0) return { kind: 'revokeToken', id };
  if (m % 8 === 1) return { kind: 'rotateToken', id, newId, hash: 'h', ...(n % 3 === 0 && { graceMs: m }) };
  const workers = { pool: 'ci', ...(m % 3 === 0 && { projects: ['team/*'] }) };
  return { ...createToken(id, [], m % 2 === 0 ? null : replica.at + m), workers } as Command;
}

function forget(world: World, draw: Draw): Command[] {
  const { n, m } = draw;
  const { runner } = world.runner(draw);
  if (m % 32 === 8) return [{ kind: 'forkCluster', clusterId: `c${n % 2}`, keep: runner }];
  if (m % 32 === 16) {
    return [
      { kind: 'forgetNode', node: runner },
      { kind: 'forkCluster', clusterId: 'c', keep: runner },
    ];
  }
  return m % 4 === 0 ? [{ kind: 'forgetNode', node: runner }] : [announce(runner)];
}

function announce(node: NodeId): Command {
  return { kind: 'announceNode', node, addresses: ['/ip4/127.0.0.1/tcp/1'], http: null, version: '1' };
}

function setRole(node: NodeId, { n, m }: Draw): Command {
  if (m % 5 === 0)
    return { kind: 'setVoterPolicy', voters: pick([1, 3, 5, 7, null], n)!, replaceDead: n % 2 === 0 ? n : null };
  return { kind: 'setDesiredRole', node, role: pick(['voter', 'learner', 'leave', 'none'] as const, n)! };
}

function changeQueue({ n, m }: Draw): Command {
  const name = pick(['default', 'a', 'b'], n)!;
  if (m % 5 === 0) return { kind: 'resetQueue', name };
  const changes: readonly QueueChange[] = [
    { weight: 1 + (m % 3) },
    { state: m % 2 === 0 ? 'open' : 'paused' },
    { preemption: m % 4 === 0 ? 'off' : 'requeue' },
    { strategy: m % 2 === 0 ? 'pack' : 'spread', limits: { running: m % 3 } },
    { limits: { running: null, cpuMilli: 1000 * (m % 4) }, projectLimits: { running: 1 } },
    { projectLimits: { running: null, memoryBytes: m } },
  ];
  return setQueue(name, pick(changes, n >> 2)!);
}

function changeProject({ n, m }: Draw): Command {
  const name = pick(['p', 'team', 'team/a'], n)!;
  if (m % 4 === 0) return { kind: 'deleteProject', name };
  const changes: readonly ProjectChange[] = [
    { weight: 1 + (m % 3) },
    { limits: { running: m % 3 } },
    { limits: { queued: 4 * (m % 4), cpuMilli: 1000 * (m % 4) } },
    { limits: { queued: null, running: null, memoryBytes: m } },
  ];
  return setProject(name, pick(changes, n >> 2)!);
}
