import type { FinalJob } from '../../../../src/jobs/job.ts';
import { clusterHas } from '../../../../src/state/tables/cluster-level.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { purgedJob } from '../../../../src/state/commands/purge.ts';
import { archiveLogs, cancel, createGroup, jobId } from '../../builders.ts';
import { type Draw, numberOf, pick, type StepKind, type World } from './world.ts';

/** What clients do with jobs and groups, and what becomes of final jobs. */
export const JOB_STEPS = {
  submit: { by: 'client', weight: 2, commands: (world, { n }) => [world.submit(n, null)] },
  place: {
    by: 'client',
    weight: 1,
    commands: (world, draw) => {
      const placement = world.runner(draw);
      return [world.submit(draw.n, placement), world.submit(draw.m, placement)];
    },
  },
  crowd: {
    by: 'client',
    weight: 3,
    commands: (world) =>
      [10, 10, 10, 10, 10, 10, 95].map((priority) => world.submit(0, null, { priority, retry: { max: 1 } })),
  },
  join: {
    by: 'client',
    weight: 2,
    commands: (world, { n, m }) => [world.submit(m, null, { dependsOn: world.dependencies(n) })],
  },
  cancel: {
    by: 'client',
    weight: 1,
    commands: ({ submitted }, { n, m }) => [
      cancel(1 + submitted - (n % Math.min(submitted + 1, 8)), m % 4 === 0 ? 'queued' : 'any'),
    ],
  },
  cancelAwaited: {
    by: 'client',
    weight: 2,
    commands: ({ replica: { state } }, { n }) => {
      const awaited = pick([...state.relations.awaited()].filter((id) => state.jobs.has(id)).toSorted(), n);
      return awaited === undefined ? [] : [{ kind: 'cancel', job: awaited, mode: 'any' }];
    },
  },
  hold: {
    by: 'client',
    weight: 1,
    commands: ({ submitted }, { n, m }) => [
      { kind: m % 3 === 0 ? 'addWaiter' : 'removeWaiter', job: jobId(1 + (n % (submitted + 1))) },
    ],
  },
  revive: {
    by: 'client',
    weight: 3,
    commands: (world, { n, m }) => {
      const final = world.finalJobs();
      const dependent = final.filter(({ state, plan }) => state !== 'succeeded' && plan.dependsOn.length > 0);
      const record = pick(dependent.length > 0 && m % 4 > 0 ? dependent : final, n);
      return record === undefined ? [] : retryAll(world, record, m % 3 === 0 ? 'alone' : 'withDependencies');
    },
  },
  group: { by: 'client', weight: 1, commands: (world, draw) => [changeGroup(world, draw)] },
  purge: { by: 'cluster', weight: 1, commands: purge },
  archive: {
    by: 'cluster',
    weight: 1,
    commands: (world, { n, m }) => {
      const numbers = world
        .finalJobs()
        .slice(n % 7, 9)
        .map(numberOf);
      const command = archiveLogs(`sha256:${m}`, m % 3, ...numbers);
      return [m % 2 === 0 ? ({ ...command, copied: true } as Command) : command];
    },
  },
} satisfies Record<string, StepKind>;

/** A job is often retried after those that it depends on, which have failed too. */
function retryAll(world: World, record: FinalJob, which: 'alone' | 'withDependencies'): Command[] {
  const isLevelOne = !clusterHas(world.replica.state, 'retryWithDependencies');
  const final = new Map(world.finalJobs().map((job) => [job.id, job]));
  const needed = record.plan.dependsOn.flatMap(({ job }) => final.get(job) ?? []);
  const first = which === 'alone' ? [] : needed.filter(({ state }) => state !== 'succeeded');
  return [...first, record].map((job) => {
    const command = { kind: 'retry', job: job.id, record: job } as const;
    if (isLevelOne) return command;
    const ended = job.plan.dependsOn.filter(({ job: on }) => !world.replica.state.jobs.has(on));
    return { ...command, outcomes: ended.map(({ job: on }) => ({ job: on, state: final.get(on)?.state ?? null })) };
  });
}

function changeGroup(world: World, { n, m }: Draw): Command {
  const id = world.group(n);
  if (m % 6 === 0) return { kind: 'closeGroup', id };
  if (m % 6 === 1) return { kind: 'cancelGroup', id };
  return createGroup(world.newGroup(n), {
    maxRunning: m % 2 === 0 ? 1 + (m % 3) : null,
    onFailure: m % 3 === 0 ? 'cancel' : 'continue',
  });
}

/** Some jobs as they now are, and some as an earlier leader read them. */
function purge(world: World, { n, m }: Draw): Command[] {
  const { read } = world;
  const record = pick(world.finalJobs(), n);
  if (record !== undefined) read.push({ job: purgedJob(record, record), at: world.replica.index });
  const jobs = [read.at(-1), m % 3 === 0 ? pick(read, m) : undefined].filter((job) => job !== undefined);
  return [purgeAs(world, jobs)];
}

/** Before the cluster counts what jobs store, the command does not say it. */
export function purgeAs({ replica }: World, read: World['read']): Command {
  const jobs = read.map(({ job }) => job);
  if (!clusterHas(replica.state, 'storedBytes')) {
    return { kind: 'purge', jobs: jobs.map(({ job, index }) => ({ job, index })) };
  }
  return { kind: 'purge', jobs, readAt: Math.min(replica.index, ...read.map(({ at }) => at)) };
}
