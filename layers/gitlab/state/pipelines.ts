import type { Principal } from '../../../src/access/auth.ts';
import { secretKey } from '../../../src/access/secret.ts';
import type { GroupId, JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse, refuseOver } from '../../../src/base/refusal.ts';
import { holderOf, type ProjectAmount } from '../../../src/base/shares.ts';
import { type Group, reopenGroup, countUnfinishedJobs } from '../../../src/jobs/group.ts';
import type { UnfinishedJob } from '../../../src/jobs/job.ts';
import type { JobPlan } from '../../../src/jobs/plan.ts';
import { followUpKey, hasSparedMembers, type PreparedChange, refuseOverShare } from '../../../src/state/layer.ts';
import { isFinished, type Lineage, type Pipeline, wokenPipeline } from '../rules/pipelines/pipeline.ts';
import { type Caller, type ChangeSet, type ClusterState, limitOf, mayIn } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { isDisconnected, removeEventOf, reportAgain } from './repository-events.ts';
import { comparePipelines, GitlabTables } from './tables.ts';

/** A pipeline and its group, which are created and removed together. */
export interface PipelineWithGroup {
  readonly pipeline: Pipeline;
  readonly group: Group;
}

/** The fields of a pipeline that no controller has looked at yet. */
export const NOT_STARTED = {
  status: 'running',
  counts: {},
  problem: null,
  finishedAt: null,
  epoch: 0,
  asOf: 0,
} as const satisfies Partial<Pipeline>;

export function putPipeline(changes: ChangeSet, pipeline: Omit<Pipeline, 'index'>): void {
  const { pipelines } = changes.state.of(GitlabTables);
  const { index } = changes.now;
  const beginsEpoch = pipeline.event !== undefined && pipeline.epoch > (pipelines.get(pipeline.id)?.epoch ?? 0);
  changes.put(pipelines, pipeline.id, { ...pipeline, ...(beginsEpoch && { epochIndex: index }), index });
  reportAgain(changes, pipeline);
}

export function findPipeline(state: ClusterState, id: GroupId): PipelineWithGroup | Refusal {
  const pipeline = state.of(GitlabTables).pipelines.get(id);
  const group = state.groups.get(id);
  if (pipeline !== undefined && group !== undefined) return { pipeline, group };
  return refuse('notFound', `no pipeline has the id ${id}`);
}

/**
 * Uses up the next pipeline number of a project. Returns none if the level or the limit on counters does not allow it.
 */
export function assignNumber(changes: ChangeSet, project: string): Pick<Pipeline, 'number'> {
  const { state } = changes;
  if (!clusterHas(state, 'pipelineNumbers')) return {};
  const { pipelineCounters } = state.of(GitlabTables);
  const number = (pipelineCounters.get(project)?.last ?? 0) + 1;
  if (number === 1 && !state.holdings.pipelineCounters.hasRoom(LIMITS.pipelineCounters, [[project, 1]])) return {};
  changes.put(pipelineCounters, project, { project, last: number });
  return { number };
}

/** Refuses to change a result that a forge shows, once the cluster can no longer change its status. */
export function refuseDisconnected(state: ClusterState, id: GroupId): Refusal | null {
  const pipeline = state.of(GitlabTables).pipelines.get(id);
  if (pipeline === undefined || !isDisconnected(state, pipeline)) return null;
  const problem = 'the pipeline is from before its repository was disconnected, so its status would not change';
  return refuse('wrongState', `${problem}; once that is connected, push again or revert to this commit`);
}

/** Refuses to reopen a disconnected pipeline, or one whose jobs are being cancelled, which would stop that. */
export function refuseReopening(state: ClusterState, id: GroupId): Refusal | null {
  const isCancelling = state.followUps.has(followUpKey('members', id)) || hasSparedMembers(state, id);
  if (!isCancelling) return refuseDisconnected(state, id);
  return refuse('wrongState', 'the jobs of the pipeline are still being cancelled; try again');
}

/** Refuses to delete a job before a forge has the last statuses of its pipeline, which come from all of its jobs. */
export function refuseDeletion(state: ClusterState, { group }: JobPlan): Refusal | null {
  const { pipelines, repositoryEvents } = state.of(GitlabTables);
  const pipeline = group === null ? undefined : pipelines.get(group);
  const event = pipeline?.event === undefined ? undefined : repositoryEvents.get(pipeline.event);
  if (pipeline === undefined || event === undefined) return null;
  if (isFinished(pipeline) && !pipeline.isEstimate && event.isReported) return null;
  const remedy = isFinished(pipeline)
    ? 'try again later, and if quorate repo list shows a problem, connect or disconnect the repository'
    : `wait, or run: quorate pipeline cancel ${pipeline.id}`;
  return refuse('wrongState', `the forge lacks the last statuses of the job's pipeline, which need the job; ${remedy}`);
}

/** Refuses to let a pipeline run again while too many others do. */
export function refuseWaking(state: ClusterState, id: GroupId): Refusal | null {
  const pipeline = state.of(GitlabTables).pipelines.get(id);
  if (pipeline === undefined || pipeline.status === 'running') return null;
  return refuseOverShare(state, 'runningPipelines', [pipeline.project, 1]);
}

/**
 * Prepares the reopening of the pipeline whose job is retried, which then continues with the rights of the caller.
 * Returns null for a job outside of pipelines. It also does so for a child job in a pipeline's group, because no stage
 * depends on a child job.
 */
export function prepareRetry(
  state: ClusterState,
  { group: id, parent }: JobPlan,
  owner: Principal | Refusal,
): PreparedChange | Refusal | null {
  if (id === null || parent !== null || !state.of(GitlabTables).pipelines.has(id)) return null;
  if (isRefusal(owner)) return owner;
  const refusal = refuseReopening(state, id) ?? refuseWaking(state, id);
  return refusal ?? { carryOut: (changes) => reopenPipeline(changes, id, owner) };
}

/** Reopens a pipeline, so that the jobs that have not run yet can start. `refuseReopening` must have allowed it. */
export function reopenPipeline(changes: ChangeSet, id: GroupId, owner: Principal): void {
  const found = findPipeline(changes.state, id);
  if (isRefusal(found)) return;
  changes.putGroup(reopenGroup(found.group, changes.now));
  putPipeline(changes, { ...playedPipeline(changes.state, found.pipeline), owner });
}

/** Returns a pipeline as it is after a user has played or retried one of its jobs. */
export function playedPipeline(state: ClusterState, pipeline: Pipeline): Pipeline {
  return { ...wokenPipeline(pipeline), ...(clusterHas(state, 'repositories') && { wasPlayed: true }) };
}

/**
 * Removes a pipeline with its secrets and its group. If jobs are unfinished, they are cancelled, and their group stays
 * as an ordinary one.
 */
export function removePipeline(changes: ChangeSet, id: GroupId): void {
  const { groups, secrets } = changes.state;
  const found = findPipeline(changes.state, id);
  if (isRefusal(found)) return;
  const { project, secrets: names } = found.pipeline;
  for (const name of names) changes.put(secrets, secretKey({ project, name }), null);
  changes.put(changes.state.of(GitlabTables).pipelines, id, null);
  removeEventOf(changes, found.pipeline);
  const { pipeline: _, ...group } = found.group;
  if (countUnfinishedJobs(group) === 0) changes.put(groups, id, null);
  else changes.cancelGroup(group, 'the expiry of its pipeline (pipelineTtlMs)');
}

/**
 * Returns the pipelines that must be removed so that a project can have another one, or a refusal.
 * @param secretBytes The length of the new pipeline's encrypted secrets.
 */
export function roomForPipeline(state: ClusterState, project: string, secretBytes: number): Pipeline[] | Refusal {
  const busy = refuseOverShare(state, 'runningPipelines', [project, 1]);
  if (busy !== null) return busy;
  const forRecord = roomIn(state, 'pipelines', [project, 1], () => 1);
  if (isRefusal(forRecord) || secretBytes === 0) return forRecord;
  const forSecrets = roomIn(state, 'pipelineSecretBytes', [project, secretBytes], (one) =>
    countSecretBytes(state, one),
  );
  return isRefusal(forSecrets) ? forSecrets : [...new Set([...forRecord, ...forSecrets])];
}

/**
 * Returns the idle pipelines to remove to make room under one limit. The projects that hold most give way first. If
 * their pipelines are all running, those of the requesting project do.
 */
function roomIn(
  state: ClusterState,
  limit: 'pipelines' | 'pipelineSecretBytes',
  wanted: ProjectAmount,
  amountOf: (pipeline: Pipeline) => number,
): Pipeline[] | Refusal {
  const [project, amount] = wanted;
  const shares = state.holdings[limit];
  if (shares.total + amount <= limitOf(state, limit)) return [];
  const { leaving, leavingWithSecrets } = state.of(GitlabTables).pipelines.by;
  const idleOf = (holder: string): IteratorObject<Pipeline> =>
    (limit === 'pipelines' ? leaving : leavingWithSecrets)
      .of(holder)
      .from()
      .filter((one) => isIdle(state, one) && amountOf(one) > 0);
  const surplus = shares.surplus(limitOf(state, limit) - amount);
  const lost: Pipeline[] = [];
  for (const holder of surplus.holders()) {
    for (const one of idleOf(holder)) {
      if (!surplus.take(holder, amountOf(one))) break;
      lost.push(one);
    }
  }
  const removed = new Set(lost.sort(comparePipelines));
  const refusal = (): Refusal | null =>
    refuseOverShare(
      state,
      limit,
      wanted,
      ...Array.from(removed, (one): ProjectAmount => [one.project, -amountOf(one)]),
    );
  for (const one of idleOf(holderOf(project))) {
    if (one.project !== project || removed.has(one)) continue;
    if (refusal() === null) break;
    removed.add(one);
  }
  return refusal() ?? [...removed];
}

function isIdle({ groups }: ClusterState, { id, status }: Pipeline): boolean {
  const group = groups.get(id);
  return status !== 'running' && group !== undefined && countUnfinishedJobs(group) === 0;
}

function countSecretBytes({ secrets }: ClusterState, { project, secrets: names }: Pipeline): number {
  return names.reduce((sum, name) => sum + (secrets.get(secretKey({ project, name }))?.sealed?.length ?? 0), 0);
}

/**
 * Links a new pipeline to the job that starts it.
 * @param named The job that the request names.
 */
export function linkToStarter(
  state: ClusterState,
  caller: Caller,
  named: JobId | null,
): Pick<Pipeline, 'job' | 'lineage'> | Refusal {
  if (caller.kind === 'job' && named !== null && named !== caller.job.id)
    return refuse('forbidden', 'job: a job can start a pipeline only in its own name', 'job');
  let job: UnfinishedJob | undefined;
  if (caller.kind === 'job') job = caller.job;
  else if (named !== null) job = state.jobs.get(named);
  if (job === undefined) return { job: null };
  if (!mayIn(caller, 'jobs:write', job.plan.project))
    return refuse('forbidden', 'job: this needs the scope jobs:write in the project of that job', 'job');
  const lineage = lineageBelow(state, job);
  return refuseLineage(state, lineage) ?? { job: job.id, lineage };
}

/**
 * Returns the lineage of a pipeline that a job starts. The job's ancestors are followed, so that a job cannot escape
 * the limits by starting pipelines from its children.
 */
function lineageBelow(state: ClusterState, starter: UnfinishedJob): Lineage {
  let job = starter;
  for (let step = 0; step <= LIMITS.childDepth; step += 1) {
    const { group, parent, awaitedBy = null } = job.plan;
    const pipeline = group === null ? undefined : state.of(GitlabTables).pipelines.get(group);
    if (pipeline !== undefined) {
      const { root, depth } = pipeline.lineage ?? { root: pipeline.id, depth: 0 };
      return { root, depth: depth + 1 };
    }
    const id = parent ?? awaitedBy;
    const above = id === null ? undefined : state.jobs.get(id);
    if (above === undefined) return { root: id ?? job.id, depth: 1 };
    job = above;
  }
  return { root: job.id, depth: 1 };
}

function refuseLineage(state: ClusterState, { root, depth }: Lineage): Refusal | null {
  const { pipelineDepth, startedPipelines } = LIMITS;
  if (depth > pipelineDepth) {
    const message = `pipelines that jobs start are nested more than ${pipelineDepth} deep (pipelineDepth)`;
    return refuseOver('tooLarge', { name: 'pipelineDepth', value: pipelineDepth }, message);
  }
  if (state.of(GitlabTables).pipelines.by.root.of(root).size < startedPipelines) return null;
  const message = `${root} has started ${startedPipelines} pipelines, directly or through others (startedPipelines)`;
  return refuseOver('tooLarge', { name: 'startedPipelines', value: startedPipelines }, message);
}
