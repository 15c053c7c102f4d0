import { describe, expect, it } from 'vitest';
import type {
  InvocationView,
  PipelineJobView,
  PipelineView,
  TestRunView,
} from '../../../../src/api/views/generated-layer-types.ts';
import type { GroupView, JobView } from '../../../../src/api/views/views.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { JobTreeClient } from '../../../../src/client/job-tree/job-tree-client.ts';
import { JOB_TREE_LIMITS, type TreeNode } from '../../../../src/client/job-tree/tree-node.ts';
import { jobView } from '../../../support/command-line/fake-api.ts';
import { jobId } from '../../builders.ts';

const { countedItems, expandedNodes, levelNodes } = JOB_TREE_LIMITS;
const PIPELINE = jobId(90_001);
const GROUP = jobId(90_002);
const RUN = jobId(90_003);

interface World {
  readonly jobs?: readonly JobView[];
  readonly groups?: readonly Partial<GroupView>[];
  readonly pipelines?: readonly Partial<PipelineView>[];
  readonly pipelineJobs?: readonly PipelineJobView[];
  readonly testRuns?: readonly Partial<TestRunView>[];
  readonly builds?: readonly Partial<InvocationView>[];
  /** The answer to what version 0.2 does not have. */
  readonly refusal?: ApiError;
}

const refusal = (status: number, code: ApiError['code']) =>
  new ApiError({ type: '', title: '', status, code, detail: code }, '');

function table<Item extends { readonly id: string }>(all: readonly Partial<Item>[] = [], refused?: ApiError) {
  const items = all.map((item) => ({ counts: {}, ...item }) as unknown as Item);
  return {
    async get(id: string) {
      return items.find((item) => item.id === id) ?? Promise.reject(refusal(404, 'notFound'));
    },
    async list({ limit = 100, labels, ...filter }: { limit?: number | undefined; labels?: object } = {}) {
      if (refused !== undefined && ('job' in filter || 'awaitedBy' in filter)) throw refused;
      const has = (item: object, wanted: object) =>
        Object.entries(wanted).every(([key, value]) => Reflect.get(item, key) === value);
      const found = items.filter(
        (item) => has(item, filter) && has((item as unknown as JobView).spec?.labels ?? {}, labels ?? {}),
      );
      return { items: found.toReversed().slice(0, limit), nextCursor: found.length > limit ? 'more' : null };
    },
  };
}

async function load(id: string, world: World): Promise<TreeNode> {
  const { pipelineJobs = [] } = world;
  const stages = [{ name: 'test', status: 'running' as const }];
  const tree = new JobTreeClient({
    jobs: table(world.jobs, world.refusal),
    groups: table(world.groups),
    testRuns: table(world.testRuns, world.refusal),
    invocations: table(world.builds, world.refusal),
    pipelines: {
      ...table(world.pipelines, world.refusal),
      // Each page has one job.
      async jobs(_id, { cursor = '0' } = {}) {
        const next = Number(cursor) + 1;
        const nextCursor = next < pipelineJobs.length ? String(next) : null;
        return { status: 'running', stages, items: pipelineJobs.slice(next - 1, next), nextCursor };
      },
    },
  });
  return tree.load((await tree.find(id))!);
}

const job = (n: number, changes: Partial<JobView> = {}) =>
  jobView({ id: jobId(n), spec: { command: [`j${n}`] }, ...changes });
const range = (from: number, length: number) => Array.from({ length }, (_, at) => from + at);

function pipelineJob(path: string[], changes: Partial<PipelineJobView> = {}): PipelineJobView {
  return {
    name: path.join(' > '),
    path,
    kind: 'script',
    stage: 'test',
    needs: null,
    when: 'on_success',
    status: 'success',
    allowFailure: false,
    environment: null,
    job: null,
    attempts: 0,
    exitCode: null,
    submittedAt: null,
    startedAt: null,
    finishedAt: null,
    child: null,
    ...changes,
  };
}

function lines({ kind, name, state, children }: TreeNode): string[] {
  return [`${kind} ${name} ${state}`, ...(children?.nodes ?? []).flatMap(lines).map((line) => `  ${line}`)];
}

it('shows a pipeline with everything that its jobs started, each once', async () => {
  const parent = jobId(1);
  const tree = await load(PIPELINE, {
    pipelines: [{ id: PIPELINE, name: 'main', status: 'running' }],
    groups: [{ id: PIPELINE }, { id: GROUP }],
    pipelineJobs: [
      pipelineJob(['a'], { job: parent }),
      pipelineJob(['t'], { kind: 'trigger', child: { status: 'failed', stages: ['unused', 'test'] } }),
      pipelineJob(['t', 'b'], { status: 'failed' }),
      pipelineJob(['c'], { status: 'running', job: jobId(9) }),
    ],
    testRuns: [{ id: RUN, job: parent, suite: 'unit', state: 'passed', group: GROUP }],
    builds: [{ id: 'b', job: parent, project: 'default', command: 'build', state: 'failed' }],
    jobs: [
      job(2, { parent, group: GROUP }),
      job(3, { parent, spec: { command: ['gcc'], labels: { invocation: 'b' } } }),
      job(4, { parent, awaitedBy: parent }),
      job(5, { awaitedBy: parent }),
      job(6, { parent: jobId(5), awaitedBy: jobId(4) }),
    ],
  });
  expect(lines(tree)).toEqual([
    'pipeline main running',
    '  stage test running',
    '    job a success',
    '      testRun unit passed',
    '        job j2 succeeded',
    '      build build failed',
    '        job gcc succeeded',
    '      job j4 succeeded',
    '        job j6 succeeded',
    '      job j5 succeeded',
    '    trigger t success',
    '      stage test failed',
    '        job b failed',
    '    job c pending',
  ]);
});

it('shows the jobs of a pipeline that a job started only in that pipeline', async () => {
  const tree = await load(jobId(1), {
    jobs: [job(1), job(2, { awaitedBy: jobId(1), group: PIPELINE })],
    pipelines: [{ id: PIPELINE, name: 'nightly', status: 'success', job: jobId(1) }],
    pipelineJobs: [pipelineJob(['a'], { job: jobId(2) })],
  });
  expect(lines(tree).map((line) => line.trim().split(' ')[1])).toEqual(['j1', 'nightly', 'test', 'a']);
});

it('puts children below their group only if their submitter has created it', async () => {
  const jobs = [job(1), job(2, { parent: jobId(1), group: GROUP, submittedBy: 'job:1' })];
  const below = async (createdBy: string) =>
    (await load(jobId(1), { jobs, groups: [{ id: GROUP, createdBy }] })).children?.nodes.map(({ kind }) => kind);
  expect(await below('job:1')).toEqual(['group']);
  expect(await below('token:other')).toEqual(['job']);
});

describe('a large level', () => {
  const fanOut = (size: number, tie: Partial<JobView>) => [
    job(2, { ...tie, state: 'timedOut' }),
    job(3, { ...tie, state: 'running' }),
    ...range(4, size - 2).map((n) => job(n, tie)),
  ];

  it.each([
    [levelNodes + 1, { counts: { succeeded: levelNodes - 1 }, more: false }],
    [countedItems + 50, { counts: { succeeded: countedItems }, more: true }],
  ])('of %i children has the failed and running ones, and counts', async (size, folded) => {
    const { children } = await load(jobId(1), { jobs: [job(1), ...fanOut(size, { parent: jobId(1) })] });
    expect(children).toMatchObject({ nodes: [{ name: 'j2' }, { name: 'j3' }], folded });
  });

  it('of a group has the counts of the group', async () => {
    const counts = { timedOut: 1, running: 1, succeeded: 4998 } as GroupView['counts'];
    const { children } = await load(GROUP, { groups: [{ id: GROUP, counts }], jobs: fanOut(5000, { group: GROUP }) });
    expect(children?.nodes.map(({ name }) => name)).toEqual(['j2', 'j3']);
    expect(children?.folded).toEqual({ counts: { succeeded: 4998 }, more: false });
  });

  it('prefers failed jobs to running ones', async () => {
    const running = range(2, 40).map((n) => job(n, { parent: jobId(1), state: 'running' }));
    const { children } = await load(jobId(1), {
      jobs: [job(1), ...running, job(50, { parent: jobId(1), state: 'failed' })],
    });
    expect(children?.nodes.length).toEqual(levelNodes);
    expect(children?.nodes.at(-1)?.name).toBe('j50');
    expect(children?.folded?.counts).toEqual({ running: 41 - levelNodes });
  });
});

it('loads the children of a limited number of nodes', async () => {
  const jobs = range(1, expandedNodes + 20).map((n) => job(n, n === 1 ? {} : { parent: jobId(Math.floor(n / 2)) }));
  const unloaded = ({ children }: TreeNode): number =>
    children?.nodes.reduce((sum, node) => sum + unloaded(node), 0) ?? 1;
  expect(unloaded(await load(jobId(1), { jobs }))).toBe(20);
});

it('shows children on a node of version 0.2, but does not hide other refusals', async () => {
  const jobs = [job(1), job(2, { parent: jobId(1) })];
  for (const old of [refusal(404, 'notFound'), refusal(400, 'invalidRequest')]) {
    expect(lines(await load(jobId(1), { jobs, refusal: old }))).toHaveLength(2);
  }
  await expect(load(jobId(1), { jobs, refusal: refusal(403, 'forbidden') })).rejects.toThrow('forbidden');
});
