import { nullOn } from '../../../../node/client/retry-request.ts';
import { isFinalView, type JobView } from '../../../../src/api/views/views.ts';
import { SHORT_COMMIT_LENGTH } from '../../../../src/api/wording/describe-repository-event.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { deploymentOf } from '../../../../src/jobs/debug-copy.ts';
import type { PipelineView } from '../../api/pipeline-view.ts';
import { ENVIRONMENT_LABELS, INHERITED_ACTION } from '../../rules/pipelines/deployment.ts';
import { allJobs, hashJobPath, hasStarted, hasTakenGroupForChild, type PipelineJobState } from './pipeline-state.ts';
import { isPlaceholder } from './placeholder.ts';
import { PIPELINE_LABELS } from './record.ts';
import { StoredRun } from './stored-run.ts';

// The tests of an older commit can take longer than those of a newer one. Its deployment is then refused.
// So the deployments of one ref of a connected repository are submitted in the order of their commits, and a resource
// group runs them in that order. A job can still be passed if it has another group or none, or if it waits for a time, as
// after the loss of its machine. It is then cancelled by whichever of the two pipelines notices the other. A trigger job
// whose child has begun keeps its group instead.

/** A job that deploys another commit of the same ref to the same environment. */
interface OtherDeployment {
  readonly isNewer: boolean;
  readonly pipeline: PipelineView['id'];
  readonly commit: PipelineView['commit'];
  readonly job: JobView;
}

interface Deployment {
  readonly environment: string;
  /** The nearest trigger job above the job that deploys to the same environment. */
  readonly trigger: JobView | undefined;
  /** The resource groups that trigger jobs above the job hold. */
  readonly heldGroups: readonly string[];
  /** See `requestedAtOf`. */
  readonly requestedAt: number;
}

/** Orders one deployment among the other deployments to its environment. */
export class DeploymentOrder {
  readonly #run: StoredRun;
  readonly #deployment: Deployment;

  /** Returns null for a job that needs no ordering. */
  static of(run: StoredRun, { planned, path }: Pick<PipelineJobState, 'planned' | 'path'>): DeploymentOrder | null {
    if (run.record.event === undefined || (planned.environment?.action ?? 'start') !== 'start') return null;
    const triggers = triggersAbove(run, path);
    const deploying = triggers.filter(isDeployment);
    const environment = planned.environment?.name ?? deploying.map(({ spec }) => deploymentOf(spec)).at(-1);
    if (environment === undefined) return null;
    const trigger = deploying.findLast(({ spec }) => deploymentOf(spec) === shorten(environment));
    const heldGroups = triggers.filter(holdsGroupForChild).flatMap(({ spec }) => spec.resourceGroup ?? []);
    return new DeploymentOrder(run, { environment, trigger, heldGroups, requestedAt: requestedAtOf(run, path) });
  }

  private constructor(run: StoredRun, deployment: Deployment) {
    this.#run = run;
    this.#deployment = deployment;
  }

  /** @throws Rejection `wrongState` if the deployment is outdated */
  async expectLatest(): Promise<void> {
    const { environment } = this.#deployment;
    const newer = (await this.#findOthers()).find(({ isNewer }) => isNewer) ?? (await this.#findDeletedNewer());
    if (newer === undefined) return;
    const commit = newer.commit?.slice(0, SHORT_COMMIT_LENGTH);
    const problem = `the newer commit ${commit} has begun or waits to deploy to ${environment}`;
    throw new Rejection('wrongState', `${problem}; to go back to this commit, retry the job by its name`);
  }

  /** Cancels a submitted job if it could run after a newer deployment, and the older ones that could run after it. */
  async withdrawOvertaken(own: JobView): Promise<void> {
    if (isPlaceholder(own)) return;
    const olderRuns = new Map<PipelineView['id'], Promise<StoredRun | null>>();
    for (const { isNewer, pipeline, job } of await this.#findOthers()) {
      if (isNewer && !isFinalView(own) && canRunAfter(own, job)) return await this.#withdraw(own);
      if (isNewer || !canBePassed(job, own)) continue;
      const run = await olderRuns.getOrInsertComputed(pipeline, (id) => openIfStored(this.#run.client, id));
      // Without the older run, nothing shows that its job is a rollback.
      if (run === null || this.#outdates(own, job, run)) await this.#withdraw(job);
    }
  }

  /** Whether an older job deploys to this environment, and is neither a rollback nor protected by a resource group. */
  #outdates(own: JobView, older: JobView, olderRun: StoredRun): boolean {
    const state = allJobs(olderRun.state()).find(({ view }) => view?.id === older.id);
    const order = state && DeploymentOrder.of(olderRun, state);
    if (!order) return false;
    const { environment, heldGroups, requestedAt } = order.#deployment;
    if (shorten(environment) !== shorten(this.#deployment.environment) || yieldsTo(own, heldGroups)) return false;
    // The later request wins. The steps of a deployment count as requested with its trigger job, or when they were played.
    const { submittedAt } = this.#deployment.trigger ?? own;
    return requestedAt < Math.max(Date.parse(submittedAt), this.#deployment.requestedAt);
  }

  /** Cancels a job unless it has got a machine meanwhile. Half a deployment would be worse than an outdated one. */
  async #withdraw(job: JobView): Promise<void> {
    if (!hasTakenGroupForChild(job)) await this.#run.cancelJob(job.id, 'queued');
  }

  /** Returns the last deployment to the environment if it is of a newer commit, and a user has deleted its job. */
  async #findDeletedNewer(): Promise<Pick<OtherDeployment, 'commit'> | undefined> {
    const { client, group } = this.#run;
    const { environment, requestedAt } = this.#deployment;
    const own = await client.pipelines.get(group.id);
    const { items } = await client.call('GET /v1/deployments', { query: { project: own.project } });
    const last = items.find((one) => one.environment === shorten(environment) && one.repository === own.repository);
    if (last === undefined || last.commit === own.commit || Date.parse(last.endedAt) < requestedAt) return undefined;
    const other = await client.pipelines.get(last.pipeline).catch(nullOn('notFound'));
    if (other === null || !isOfSameRef(other, own) || !isNewerThan(other, own)) return undefined;
    return (await client.jobs.get(last.job).catch(nullOn('notFound'))) === null ? last : undefined;
  }

  /** Returns the deployments of other commits that wait or have started, except those that a rollback undoes. */
  async #findOthers(): Promise<readonly OtherDeployment[]> {
    const { client, group } = this.#run;
    const { environment, heldGroups, requestedAt } = this.#deployment;
    const own = await client.pipelines.get(group.id);
    const label = [`${ENVIRONMENT_LABELS.name}=${shorten(environment)}`];
    const found: OtherDeployment[] = [];
    for await (const other of this.#pipelinesOfRef(own)) {
      const { id, commit, status } = other;
      const isNewer = isNewerThan(other, own);
      if (commit === own.commit || (!isNewer && status !== 'running')) continue;
      const jobs = await Array.fromAsync(client.jobs.all({ group: id, label }));
      const canInterfere = (job: JobView): boolean => !isFinalView(job) && !(isNewer && yieldsTo(job, heldGroups));
      const active = jobs.filter((job) => hasStarted(job) || canInterfere(job));
      const deployments = active.filter(isDeployment);
      const steps = isNewer ? await this.#requestedLater(id, active.filter(isStep)) : jobs.filter(isStep);
      found.push(...[...deployments, ...steps].map((job) => ({ isNewer, pipeline: id, commit, job })));
    }
    return found.filter(({ isNewer, job }) => !isNewer || Date.parse(job.submittedAt) > requestedAt);
  }

  /** Returns those steps of another pipeline that a user has played or retried after this rollback. */
  async #requestedLater(pipeline: PipelineView['id'], steps: readonly JobView[]): Promise<readonly JobView[]> {
    const { requestedAt } = this.#deployment;
    const run = requestedAt > 0 && steps.length > 0 ? await openIfStored(this.#run.client, pipeline) : null;
    if (run === null) return [];
    const later = allJobs(run.state()).filter(({ path }) => requestedAtOf(run, path) > requestedAt);
    return steps.filter(({ id }) => later.some(({ view }) => view?.id === id));
  }

  async *#pipelinesOfRef(own: PipelineView): AsyncGenerator<PipelineView, void> {
    const query = { project: own.project, ref: own.ref ?? undefined, limit: LIMITS.listMax };
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await this.#run.client.pipelines.list({ ...query, cursor });
      yield* page.items.filter((other) => isOfSameRef(other, own));
      cursor = page.nextCursor;
    }
  }
}

/**
 * Returns the resource group of the nearest trigger job above a job that has taken one, if it no longer holds it. Only
 * connected repositories get it, because the pipelines of earlier versions may rely on jobs that run side by side.
 */
export function releasedGroupAbove(run: StoredRun, path: readonly string[]): string | undefined {
  if (run.record.event === undefined) return undefined;
  const holder = triggersAbove(run, path).findLast(hasTakenGroupForChild);
  return holder === undefined || holdsGroupForChild(holder) ? undefined : holder.spec.resourceGroup;
}

/** Returns null if the cluster no longer has the plan or all jobs of a pipeline. */
async function openIfStored(client: QuorateClient, id: PipelineView['id']): Promise<StoredRun | null> {
  return await StoredRun.open(client, id).catch((error: unknown) =>
    error instanceof Rejection && error.code === 'gone' ? null : nullOn('notFound')(error),
  );
}

/**
 * Returns when a user has started a job or a trigger job above it by name, in milliseconds, or 0. This may be a rollback,
 * so it may follow the newer deployments that were submitted before then.
 */
function requestedAtOf({ decisions }: StoredRun, path: readonly string[]): number {
  let requestedAt = 0;
  let generation = 0;
  // The name of a trigger job stands for the jobs of its child too, until one of these is played or retried again.
  for (const key of path.map((_, at) => hashJobPath(path.slice(0, at + 1)))) {
    generation += decisions.retried[key] ?? 0;
    const play = decisions.played[key];
    if (play?.generation === generation) requestedAt = play.byNameAt ?? 0;
  }
  return requestedAt;
}

/** Whether a newer job leaves a step alone for now, for which these resource groups are held. */
function yieldsTo(newer: JobView, heldGroups: readonly string[]): boolean {
  // A trigger job deploys nothing itself, and each of its steps will be checked.
  const isTrigger = newer.spec.labels?.[PIPELINE_LABELS.child] !== undefined;
  return !hasStarted(newer) && heldGroups.some((group) => isTrigger || group === newer.spec.resourceGroup);
}

/** Returns the trigger jobs whose child pipelines contain a job, the outermost first. */
function triggersAbove(run: StoredRun, path: readonly string[]): readonly JobView[] {
  return path.slice(1).flatMap((_, at) => run.submittedJob(path.slice(0, at + 1)) ?? []);
}

function holdsGroupForChild(job: JobView): boolean {
  return hasTakenGroupForChild(job) && !isFinalView(job) && job.cancelRequestedAt === undefined;
}

/**
 * Whether a pipeline is of an event for the same ref. Its `origin` has a hash of the repository at the forge, and one of
 * the ref. The first changes if the forge moves, but the name of the repository then stays.
 */
function isOfSameRef(other: PipelineView, own: PipelineView): boolean {
  const refOf = ({ origin }: PipelineView): string | undefined => origin?.split('/')[1];
  if (other.event === undefined) return false;
  return other.origin === own.origin || (other.repository === own.repository && refOf(other) === refOf(own));
}

function isNewerThan(one: PipelineView, other: PipelineView): boolean {
  return (one.sequence ?? 0) > (other.sequence ?? 0);
}

function canRunAfter(older: JobView, newer: JobView): boolean {
  const isPassed = older.state !== 'running' && hasStarted(newer);
  // The newer job may have been submitted between the check of the older one and its submission.
  return isPassed || newer.submittedAt <= older.submittedAt || isPostponedBeyond(older, newer);
}

function canBePassed(older: JobView, newer: JobView): boolean {
  if (older.state !== 'waiting' && older.state !== 'queued') return false;
  const { resourceGroup } = older.spec;
  const sharesGroup = resourceGroup !== undefined && resourceGroup === newer.spec.resourceGroup;
  return !sharesGroup || hasStarted(newer) || isPostponedBeyond(older, newer);
}

/** Returns whether a job waits for a time by which the other one may have started. */
function isPostponedBeyond(job: JobView, other: JobView): boolean {
  return postponedUntil(job) > postponedUntil(other);
}

/** Returns the time for which a job waits, in milliseconds, or 0 if it waits for none. */
function postponedUntil({ waitsFor }: JobView): number {
  return waitsFor !== null && 'until' in waitsFor ? Date.parse(waitsFor.until) : 0;
}

function isDeployment(job: JobView): boolean {
  const deploys = deploymentOf(job.spec) !== undefined && job.spec.labels?.[ENVIRONMENT_LABELS.action] === undefined;
  return deploys && job.parent === null && !isPlaceholder(job);
}

/** Whether a job has only the environment of a trigger job above it. */
function isStep(job: JobView): boolean {
  return job.parent === null && job.spec.labels?.[ENVIRONMENT_LABELS.action] === INHERITED_ACTION;
}
