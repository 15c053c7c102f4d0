import type { PipelineJobsView, PipelineJobView } from '../../api/views/generated-layer-types.ts';
import type { JobView, Page } from '../../api/views/views.ts';
import { Semaphore } from '../../async/semaphore.ts';
import { INVOCATION_ID, isJobId } from '../../base/ids.ts';
import type { CallOptions } from '../http/calls.ts';
import { ApiError } from '../http/client-error.ts';
import type { GroupsClient } from '../resources/groups-client.ts';
import type { JobQuery, JobsClient } from '../resources/jobs-client.ts';
import type { PipelinesClient } from '../resources/pipelines-client.ts';
import type { InvocationsClient, TestRunsClient } from '../resources/result-clients.ts';
import {
  TREE_NODE_DEFAULTS,
  buildNode,
  describeAttempts,
  describeExit,
  FAILED_JOB_STATES,
  foldLevel,
  groupNode,
  JOB_TREE_LIMITS,
  jobNode,
  joinDetails,
  NO_CHILDREN,
  pipelineNode,
  RUNNING_JOB_STATES,
  testRunNode,
  type TreeLevel,
  type TreeNode,
} from './tree-node.ts';

export interface JobTreeDependencies {
  readonly jobs: Pick<JobsClient, 'get' | 'list'>;
  readonly groups: Pick<GroupsClient, 'get'>;
  readonly pipelines: Pick<PipelinesClient, 'get' | 'list' | 'jobs'>;
  readonly testRuns: Pick<TestRunsClient, 'get' | 'list'>;
  readonly invocations: Pick<InvocationsClient, 'get' | 'list'>;
}

const { countedItems, levelNodes, expandedNodes, expandedAtOnce } = JOB_TREE_LIMITS;
const NOTHING: Page<never> = { items: [], nextCursor: null };

const STATUS_ORDER = ['running', 'ready', 'failed', 'canceled', 'manual', 'blocked', 'success'] as const;

/**
 * Reads the job tree: pipelines with their stages and jobs, and what these have started. The tree is read with several
 * requests, so it is not a consistent snapshot.
 */
export class JobTreeClient {
  readonly #clients: JobTreeDependencies;

  constructor(clients: JobTreeDependencies) {
    this.#clients = clients;
  }

  /** Returns the pipeline, job, group, test run or build with this whole id, without its children, or null. */
  async find(
    id: string,
    { project, ...call }: CallOptions & { readonly project?: string } = {},
  ): Promise<TreeNode | null> {
    const { jobs, groups, pipelines, testRuns, invocations } = this.#clients;
    // Pipelines are tried before groups, because a pipeline has the id of its group.
    const withUuid = [
      () => jobs.get(id, call).then(jobNode),
      () => pipelines.get(id, call).then(pipelineNode),
      () => groups.get(id, call).then(groupNode),
      () => testRuns.get(id, call).then(testRunNode),
    ];
    const build = () => invocations.get(id, { project, ...call }).then(buildNode);
    for (const read of [...(isJobId(id) ? withUuid : []), ...(INVOCATION_ID.test(id) ? [build] : [])]) {
      const node = await ifKnown(read());
      if (node !== null) return node;
    }
    return null;
  }

  /** Loads the level below a node. For a pipeline, the level includes the jobs of all its stages. */
  async children(node: TreeNode, call: CallOptions = {}): Promise<TreeLevel> {
    const { id, project, group } = node;
    if (id === null) return node.children ?? NO_CHILDREN;
    switch (node.kind) {
      case 'pipeline':
        return this.#ofPipeline(id, project, call);
      case 'job':
        return this.#ofJob(id, node, call);
      case 'group':
        return this.#ofGroup(id, call);
      case 'testRun':
        return group === null ? NO_CHILDREN : this.#ofGroup(group, call);
      case 'build': {
        const { items, nextCursor } = await this.#listJobs({ labels: { invocation: id }, project }, call);
        return foldLevel(items.map(jobNode), nextCursor === null ? 'none' : 'some');
      }
      case 'stage':
      case 'trigger':
        return node.children ?? NO_CHILDREN;
    }
  }

  /**
   * Returns the node with all levels below it. The children of at most 500 nodes are loaded, upper levels first, and
   * the other nodes have no `children`. A node that belongs below several others appears only below the highest.
   */
  async load(root: TreeNode, call: CallOptions = {}): Promise<TreeNode> {
    const loaded = new Map<TreeNode, TreeLevel>();
    const seen = new Set([nodeKey(root)]);
    const isNew = (node: TreeNode): boolean => {
      if (node.id === null) return true;
      const key = nodeKey(node);
      if (seen.has(key)) return false;
      seen.add(key);
      return true;
    };
    const requests = new Semaphore(expandedAtOnce);
    let room: number = expandedNodes;
    const read = async (node: TreeNode): Promise<TreeLevel | null> => {
      if (node.children) return node.children;
      room -= 1;
      return room < 0 ? null : await requests.run(() => this.children(node, call));
    };
    for (let nodes = [root]; nodes.length > 0;) {
      const levels = await Promise.all(nodes.map(read));
      nodes = nodes.flatMap((node, index) => {
        const level = levels[index] ?? null;
        if (level === null) return [];
        const below = level.nodes.filter(isNew);
        loaded.set(node, { ...level, nodes: below });
        return below;
      });
    }
    const assemble = (node: TreeNode): TreeNode => {
      const level = loaded.get(node);
      return level === undefined ? node : { ...node, children: { ...level, nodes: level.nodes.map(assemble) } };
    };
    return assemble(root);
  }

  async #ofPipeline(id: string, project: string, call: CallOptions): Promise<TreeLevel> {
    const { pipelines } = this.#clients;
    let page = await pipelines.jobs(id, { limit: countedItems }, call);
    const items = [...page.items];
    while (page.nextCursor !== null) {
      page = await pipelines.jobs(id, { limit: countedItems, cursor: page.nextCursor }, call);
      items.push(...page.items);
    }
    return pipelineLevel(project, { stages: page.stages, items });
  }

  async #ofGroup(id: string, call: CallOptions): Promise<TreeLevel> {
    const group = await ifKnown(this.#clients.groups.get(id, call));
    if (group === null) return NO_CHILDREN;
    const { items, nextCursor } = await this.#listJobs({ group: id }, call, levelNodes);
    return foldLevel(items.map(jobNode), nextCursor === null ? 'none' : group.counts);
  }

  async #ofJob(id: string, { group: ownGroup }: TreeNode, call: CallOptions): Promise<TreeLevel> {
    const { pipelines, testRuns, invocations } = this.#clients;
    const query = { job: id, limit: countedItems };
    const pages = await Promise.all([
      this.#listJobs({ parent: id }, call),
      listIfKnown(this.#listJobs({ awaitedBy: id }, call)),
      listIfKnown(pipelines.list(query, call)),
      listIfKnown(testRuns.list(query, call)),
      listIfKnown(invocations.list(query, call)),
    ]);
    const [children, awaited, started, runs, builds] = pages;
    const shownGroups = new Set([
      ...started.items.map(({ id }) => id),
      ...runs.items.flatMap(({ group }) => group ?? []),
    ]);
    const shownBuilds = new Set(builds.items.map(({ id }) => id));
    const jobs = uniqueJobs([...children.items, ...awaited.items]).filter(
      ({ group, spec }) => !shownGroups.has(group ?? '') && !shownBuilds.has(spec.labels?.['invocation'] ?? ''),
    );
    const nodes = [
      ...started.items.map(pipelineNode).toReversed(),
      ...runs.items.map(testRunNode).toReversed(),
      ...builds.items.map(buildNode).toReversed(),
      ...(await this.#inGroups(jobs, ownGroup, call)),
    ];
    return foldLevel(nodes, pages.every(({ nextCursor }) => nextCursor === null) ? 'none' : 'some');
  }

  /**
   * Returns the nodes for jobs. A job is replaced by its group if its submitter created that group, because the group
   * then holds only this work.
   */
  async #inGroups(jobs: readonly JobView[], ownGroup: string | null, call: CallOptions): Promise<readonly TreeNode[]> {
    const ids = [...new Set(jobs.flatMap(({ group }) => (group === null || group === ownGroup ? [] : group)))];
    const read = (id: string) => ifKnown(this.#clients.groups.get(id, call));
    const groups = await Promise.all(ids.slice(0, levelNodes).map(read));
    const groupOf = ({ group, submittedBy }: JobView) =>
      groups.find((candidate) => candidate?.id === group && candidate.createdBy === submittedBy);
    const shown = new Set(jobs.map((job) => groupOf(job) ?? job));
    return [...shown].map((item) => ('spec' in item ? jobNode(item) : groupNode(item)));
  }

  /**
   * Lists the newest jobs, oldest first. If there are more than `limit`, it adds older jobs that have failed or are
   * running.
   */
  async #listJobs(filter: JobQuery, call: CallOptions, limit: number = countedItems): Promise<Page<JobView>> {
    const { jobs } = this.#clients;
    const newest = await jobs.list({ ...filter, limit }, call);
    const states = newest.nextCursor === null ? [] : [...FAILED_JOB_STATES, ...RUNNING_JOB_STATES];
    const others = await Promise.all(states.map((state) => jobs.list({ ...filter, state, limit: levelNodes }, call)));
    return { items: uniqueJobs([newest, ...others].flatMap(({ items }) => items)), nextCursor: newest.nextCursor };
  }
}

function uniqueJobs(jobs: readonly JobView[]): JobView[] {
  return [...new Map(jobs.map((job) => [job.id, job])).values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

function nodeKey({ kind, id }: TreeNode): string {
  return `${kind} ${id}`;
}

/**
 * Returns the answer, or null if the server does not know the object. It also returns null for the endpoints and
 * filters that version 0.2 lacks.
 */
async function ifKnown<Answer>(answer: Promise<Answer>): Promise<Answer | null> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ApiError && (error.problem.status === 404 || error.code === 'invalidRequest')) return null;
    throw error;
  }
}

async function listIfKnown<Item>(page: Promise<Page<Item>>): Promise<Page<Item>> {
  return (await ifKnown(page)) ?? NOTHING;
}

/** Returns the stages of a pipeline with their jobs. Below each trigger job are the stages of its child pipeline. */
function pipelineLevel(project: string, { stages, items }: Pick<PipelineJobsView, 'stages' | 'items'>): TreeLevel {
  const byStage = new Map<string, PipelineJobView[]>();
  for (const job of items) {
    const key = stageKey(job.path.slice(0, -1), job.stage);
    const jobs = byStage.get(key) ?? [];
    byStage.set(key, jobs);
    jobs.push(job);
  }

  function stagesBelow(path: readonly string[], names: readonly string[]): TreeLevel {
    const nodes = names.flatMap((name): TreeNode[] => {
      const jobs = byStage.get(stageKey(path, name));
      if (jobs === undefined) return [];
      const known = path.length === 0 ? stages.find((stage) => stage.name === name) : undefined;
      const state = known?.status ?? statusOf(jobs);
      const children = foldLevel(jobs.map(nodeOf));
      return [{ ...TREE_NODE_DEFAULTS, kind: 'stage', id: null, project, name, state, ...timesOf(jobs), children }];
    });
    return { nodes, folded: null };
  }

  function nodeOf(job: PipelineJobView): TreeNode {
    const { kind, path, status, allowFailure, child, startedAt, finishedAt, lastAttempt } = job;
    const allowed = status === 'failed' && allowFailure ? 'allowed to fail' : null;
    const below = kind === 'script' && job.job !== null ? null : NO_CHILDREN;
    return {
      ...TREE_NODE_DEFAULTS,
      id: job.job,
      project,
      startedAt,
      finishedAt,
      ...(kind === 'script' && lastAttempt && { lastAttempt }),
      kind: kind === 'script' ? 'job' : 'trigger',
      name: path.at(-1) ?? job.name,
      state: kind === 'script' && status === 'running' && startedAt === null ? 'pending' : status,
      detail: joinDetails([describeExit(job.exitCode), allowed, describeAttempts(job.attempts)]),
      children: child === null ? below : stagesBelow(path, child.stages),
    };
  }

  return stagesBelow(
    [],
    stages.map(({ name }) => name),
  );
}

function stageKey(triggers: readonly string[], stage: string): string {
  return JSON.stringify([triggers, stage]);
}

/**
 * Derives the status of a stage from its jobs. The API reports it only for the stages of the pipeline itself, not for
 * those of child pipelines.
 */
function statusOf(jobs: readonly PipelineJobView[]): string {
  const statuses = jobs.map(({ status, allowFailure }) => (status === 'failed' && allowFailure ? 'success' : status));
  return STATUS_ORDER.find((status) => statuses.includes(status)) ?? 'skipped';
}

function timesOf(jobs: readonly PipelineJobView[]): Pick<TreeNode, 'startedAt' | 'finishedAt'> {
  const starts = jobs.flatMap(({ startedAt }) => startedAt ?? []).toSorted();
  const ends = jobs.flatMap(({ finishedAt }) => finishedAt ?? []).toSorted();
  const isRunning = jobs.some(({ status }) => status === 'running' || status === 'ready');
  return { startedAt: starts[0] ?? null, finishedAt: isRunning ? null : (ends.at(-1) ?? null) };
}
