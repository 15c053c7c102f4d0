import { type AttemptTimes, lastAttemptTimes } from '../../api/views/attempt-times.ts';
import type { InvocationView, PipelineView, TestRunView } from '../../api/views/generated-layer-types.ts';
import type { GroupView, JobView } from '../../api/views/views.ts';
import { pipelineLabel } from '../../api/wording/pipeline-number.ts';

/** One line of the job tree, as plain data. Its texts come from users, and are not escaped. */
export interface TreeNode {
  readonly kind: 'pipeline' | 'stage' | 'trigger' | 'job' | 'group' | 'testRun' | 'build';
  /** The id of the object. It is null for a stage, and for a job of a pipeline that was not submitted. */
  readonly id: string | null;
  readonly project: string;
  readonly name: string | null;
  /** The number and the title of a pipeline, to show instead of its name. */
  readonly label?: string;
  /** The state as the API reports it for this kind. A job of a pipeline that waits in the cluster is `pending`. */
  readonly state: string;
  /** A short remark, such as why the object has failed or cannot advance. */
  readonly detail: string | null;
  readonly startedAt: string | null;
  readonly finishedAt: string | null;
  /** The times of the last attempt, for a job that has started. */
  readonly lastAttempt?: AttemptTimes;
  /**
   * The counts of jobs by state, of test cases by verdict, or of a build's `actions` and how many were `cached`. Zeros
   * are left out.
   */
  readonly counts: Counts;
  /** The group of the workers of a test run, or the one that a job belongs to. */
  readonly group: string | null;
  /** The nodes below this one, or null if they were not loaded. */
  readonly children: TreeLevel | null;
}

/** The nodes directly below one node of the job tree. */
export interface TreeLevel {
  readonly nodes: readonly TreeNode[];
  /** A summary of the nodes that a large level leaves out, or null if it is complete. */
  readonly folded: Folded | null;
}

/** A summary of the nodes that are omitted from a level of the job tree because the level is too large. */
export interface Folded {
  /** The number of omitted nodes in each state. */
  readonly counts: Counts;
  /** Whether there are more nodes than were counted. */
  readonly more: boolean;
}

export type Counts = Readonly<Record<string, number>>;

export const NO_CHILDREN: TreeLevel = { nodes: [], folded: null };

/** The defaults of the fields that only some kinds of nodes have. */
export const TREE_NODE_DEFAULTS = {
  detail: null,
  startedAt: null,
  finishedAt: null,
  counts: {},
  group: null,
  children: null,
};

/** The number of characters of the command that serve as the name of a job without one. */
const COMMAND_LENGTH = 60;

export const JOB_TREE_LIMITS = {
  /** A level with more nodes is folded, and then shows at most this many. */
  levelNodes: 30,
  /** How many items of one list are read to count them. */
  countedItems: 1000,
  /** The number of nodes whose children are loaded for a whole tree. A job takes five requests. */
  expandedNodes: 500,
  /** The number of nodes whose children are loaded at the same time. */
  expandedAtOnce: 4,
} as const;

export const FAILED_JOB_STATES = ['failed', 'timedOut', 'lost', 'expired'] as const;
export const RUNNING_JOB_STATES = ['assigned', 'running'] as const;

const FAILED: readonly string[] = [...FAILED_JOB_STATES, 'incomplete'];
const RUNNING: readonly string[] = RUNNING_JOB_STATES;

/** Whether a level has nodes that were not fetched: `none`, `some`, or the counts by state of the whole level. */
export type Unread = 'none' | 'some' | Counts;

export function jobNode(job: JobView): TreeNode {
  const { id, project, spec, state, attempts, exitCode, signal, reason, group, finalAt } = job;
  const end = finalAt === null ? [] : [signal ?? describeExit(exitCode), reason];
  const lastAttempt = lastAttemptTimes(attempts);
  return {
    ...TREE_NODE_DEFAULTS,
    kind: 'job',
    id,
    project,
    state,
    group,
    name: spec.name ?? spec.command.join(' ').slice(0, COMMAND_LENGTH),
    detail: joinDetails([...end, describeAttempts(attempts.length)]),
    startedAt: lastAttempt?.startedAt ?? null,
    finishedAt: finalAt,
    ...(lastAttempt && { lastAttempt }),
  };
}

/** Returns the times between which the duration of a node is measured, or null if it has not started. */
export function timesOfNode({ lastAttempt, startedAt, finishedAt }: TreeNode): AttemptTimes | null {
  return lastAttempt ?? (startedAt === null ? null : { startedAt, endedAt: finishedAt });
}

export function groupNode({
  id,
  project,
  name,
  state,
  counts,
  cancelledBy,
  createdAt,
  finishedAt,
}: GroupView): TreeNode {
  return {
    ...TREE_NODE_DEFAULTS,
    kind: 'group',
    id,
    project,
    name,
    state,
    finishedAt,
    detail: cancelledBy === null ? null : `cancelled by ${cancelledBy}`,
    startedAt: createdAt,
    counts: withoutZeros(counts),
  };
}

export function pipelineNode(pipeline: PipelineView): TreeNode {
  const { id, project, name, ref, status, problem, counts, createdAt, finishedAt } = pipeline;
  return {
    ...TREE_NODE_DEFAULTS,
    kind: 'pipeline',
    id,
    project,
    finishedAt,
    name: name ?? ref,
    ...(pipeline.number !== undefined && { label: pipelineLabel(pipeline) }),
    state: status,
    detail: problem,
    startedAt: createdAt,
    counts: withoutZeros(counts),
  };
}

export function testRunNode(run: TestRunView): TreeNode {
  const { id, project, suite, state, problem, counts, openTests, group, startedAt, finishedAt } = run;
  return {
    ...TREE_NODE_DEFAULTS,
    kind: 'testRun',
    id,
    project,
    state,
    group,
    startedAt,
    finishedAt,
    name: suite,
    detail: problem,
    counts: withoutZeros({ ...counts, open: openTests ?? 0 }),
  };
}

export function buildNode(build: InvocationView): TreeNode {
  const { id, project, command, state, exitCode, actions, cacheHits, startedAt, finishedAt } = build;
  return {
    ...TREE_NODE_DEFAULTS,
    kind: 'build',
    id,
    project,
    state,
    startedAt,
    finishedAt,
    name: command,
    detail: describeExit(exitCode),
    counts: withoutZeros({ actions: actions ?? 0, cached: cacheHits ?? 0 }),
  };
}

export function describeExit(exitCode: number | null): string | null {
  return exitCode === null || exitCode === 0 ? null : `exit code ${exitCode}`;
}

export function describeAttempts(attempts: number): string | null {
  return attempts > 1 ? `attempt ${attempts}` : null;
}

export function joinDetails(details: readonly (string | null)[]): string | null {
  return details.filter((detail) => detail !== null).join(', ') || null;
}

function withoutZeros(counts: Counts): Counts {
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
}

/**
 * Folds a level that is too large. It keeps the nodes that have failed, then those that are running, then those that
 * are not jobs, and shows them in their given order.
 */
export function foldLevel(all: readonly TreeNode[], unread: Unread = 'none'): TreeLevel {
  const { levelNodes } = JOB_TREE_LIMITS;
  if (all.length <= levelNodes && unread === 'none') return { nodes: all, folded: null };
  const wanted = [all.filter(hasFailed), all.filter(isRunning), all.filter(({ kind }) => kind !== 'job')];
  const shown = new Set([...new Set(wanted.flat())].slice(0, levelNodes));
  const counts = typeof unread === 'string' ? countStates(all) : { ...unread };
  for (const { state } of shown) counts[state] = (counts[state] ?? 0) - 1;
  return {
    nodes: all.filter((node) => shown.has(node)),
    folded: { counts: withoutZeros(counts), more: unread === 'some' },
  };
}

function hasFailed({ kind, state, counts }: TreeNode): boolean {
  return kind === 'group' ? FAILED.some((failed) => failed in counts) : FAILED.includes(state);
}

function isRunning({ kind, state }: TreeNode): boolean {
  return kind === 'group' ? state !== 'finished' : RUNNING.includes(state);
}

function countStates(nodes: readonly TreeNode[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { state } of nodes) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}
