import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { assert } from '../../../../src/base/errors.ts';
import { countUnfinishedJobs } from '../../../../src/jobs/group.ts';
import { GROUP_LABELS, isFinished } from '../../../../layers/gitlab/rules/pipelines/pipeline.ts';
import type { PipelineStatus } from '../../../../layers/gitlab/rules/pipelines/statuses.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { levelOf } from '../../../../src/state/tables/cluster-level.ts';
import { createGroup, groupId, type TestReplica } from '../../builders.ts';
import { createPipeline, ownSecret, RECORD, setPipelineSettings } from '../../pipeline-builders.ts';
import { type Draw, pick, type StepKind, type World } from './world.ts';

/** Above those of other groups. */
const FIRST_NUMBER = 1_000_000;

/** What clients and controllers do with pipelines. Their jobs run, end and are retried like all others. */
export const PIPELINE_STEPS = {
  pipeline: { by: 'client', weight: 1, commands: atLevel3(create) },
  pipelineJob: {
    by: 'client',
    weight: 1,
    commands: atLevel3((world, { n }) => [world.submit(0, null, { group: someGroup(world, n), retry: 'never' })]),
  },
  changePipeline: { by: 'client', weight: 1, commands: atLevel3(change) },
  summary: { by: 'cluster', weight: 1, commands: atLevel3(summarize) },
} satisfies Record<string, StepKind>;

/** Does nothing in a cluster below level 3. */
export function atLevel3(commands: StepKind['commands']): StepKind['commands'] {
  return (world, draw) => (levelOf(world.replica.state) < 3 ? [] : commands(world, draw));
}

/** Whatever controllers write and whenever it arrives, no pipeline shows a status that its group contradicts. */
export function checkPipelines({ state }: TestReplica): void {
  for (const pipeline of state.of(GitlabTables).pipelines.values()) {
    const { id, status, finishedAt } = pipeline;
    const group = state.groups.get(id);
    assert(isFinished(pipeline) === (finishedAt !== null), 'exactly the finished pipelines have a time of their end');
    assert(status !== 'manual' || group?.state === 'open', 'a pipeline waits only for jobs that can be played');
    if (status === 'running' || status === 'canceled') continue;
    assert(
      group !== undefined && countUnfinishedJobs(group) === 0,
      'a pipeline has no result while one of its jobs runs',
    );
  }
  const owned = new Set(
    state
      .of(GitlabTables)
      .pipelines.values()
      .flatMap(({ secrets }) => secrets),
  );
  const stored = [...state.secrets.values()].filter(({ partOf }) => partOf === 'pipeline');
  assert(stored.length === owned.size, 'the secrets of a pipeline are kept as long as it is');
}

/** One in four is a group as version 0.2 creates it. */
function create(world: World, { n, m }: Draw): Command[] {
  const number = FIRST_NUMBER + world.pipelines.length;
  world.pipelines.push(groupId(number));
  if (m % 4 === 0) return [createGroup(number, { labels: { [GROUP_LABELS.record]: RECORD } })];
  const job = n % 2 === 0 ? (world.liveJob({ n, m })?.id ?? null) : null;
  return [{ ...createPipeline(number, { job }), secrets: [{ name: ownSecret(number), sealed: 'x' }] }];
}

function someGroup({ pipelines }: World, n: number) {
  return pick(pipelines.slice(-2), n) ?? groupId(FIRST_NUMBER);
}

function change(world: World, { n, m }: Draw): Command[] {
  const id = someGroup(world, n);
  const from = world.replica.state.groups.get(id)?.labels[GROUP_LABELS.decisions] ?? null;
  const decisions = { from: n % 5 === 0 ? null : from, to: `sha256:${n}` };
  const name = { key: `K${n % 2}`, scope: '*' };
  const variable = { ...name, protected: false, file: false, raw: false, value: null, sealed: 'x' };
  const commands: readonly Command[] = [
    { kind: 'cancelPipeline', id },
    { kind: 'closeGroup', id },
    { kind: 'resumePipeline', id, ifEnded: 'keep' },
    { kind: 'resumePipeline', id, ifEnded: 'keep', decisions },
    { kind: 'resumePipeline', id, ifEnded: 'reopen', decisions },
    setPipelineSettings('default', n % 3 === 0 ? { remove: [name] } : { set: [variable] }),
    { kind: 'deletePipelineSettings', project: 'default' },
  ];
  return [pick(commands, m)!];
}

/** A controller reads a pipeline. Its summary arrives at once, or one that was computed earlier does. */
function summarize(world: World, { n, m }: Draw): Command[] {
  const { state, index } = world.replica;
  const id = someGroup(world, n);
  const pipeline = state.of(GitlabTables).pipelines.get(id);
  const group = state.groups.get(id);
  if (pipeline === undefined || group === undefined) return [];
  const ends: readonly PipelineStatus[] = ['success', 'failed', group.state === 'open' ? 'manual' : 'canceled'];
  const status = countUnfinishedJobs(group) > 0 ? 'running' : pick(ends, n >> 2)!;
  const counts = status === 'manual' || n % 5 === 0 ? { manual: 1 } : {};
  const { summaries } = world;
  summaries.push({ kind: 'notePipeline', id, epoch: pipeline.epoch, asOf: index, status, counts, problem: null });
  return [m % 2 === 0 ? summaries.at(-1)! : pick(summaries.slice(-3), m >> 1)!];
}
