import { hash, randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { assert, Rejection } from '../../../src/base/errors.ts';
import { levelHas } from '../../../src/base/features.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/text.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import type { PipelineRequest } from '../../../src/client/resources/pipelines-client.ts';
import { FOLDERS } from '../rules/job/ci-job.ts';
import { Variables } from '../rules/job/variables.ts';
import { retryRequest } from '../../../node/client/retry-request.ts';
import { formatProblem, InvalidConfig, type ConfigProblem } from './config/problem.ts';
import { isDaemonWarning } from './plan/daemon-warnings.ts';
import { type JobVariableLookup, lookupIn } from './plan/job-checkout.ts';
import type { PipelinePlan, PlanRequest } from './plan/plan.ts';
import { isLfsWarning } from './project/check-out-files.ts';
import { buildJobTrees, type CheckoutTrees, type TreesRequest } from './project/job-trees.ts';
import { lacksServer, type SubmoduleProblems } from './project/mirror.ts';
import type { Project } from './project/open-project.ts';
import { PackCatalog } from './project/packs/pack-catalog.ts';
import { storeSources } from './project/store-sources.ts';
import { isGenerated, planChild } from './run/child-pipeline.ts';
import { readClusterLevel } from './run/cluster-level.ts';
import { type ActivePipeline, JobStarter } from './run/job-starter.ts';
import { nullIfNeedsUpgrade } from './run/needs-upgrade.ts';
import type { PipelineOptions } from './run/pipeline-event.ts';
import {
  keepPipelineContent,
  PIPELINE_LABELS,
  type PipelineRecord,
  type RecordedSources,
  type RunRecord,
  storeRecord,
} from './run/record.ts';
import { recordSources } from './run/recorded-sources.ts';
import { planForLevel } from './run/status.ts';
import { stopPipeline } from './run/stop-pipeline.ts';
import { StoredRun } from './run/stored-run.ts';
import { cancelSuperseded } from './run/supersede.ts';
import { deleteSecrets, type ConcealedVariables, concealPrivate, storeSecrets } from './variables/private-variables.ts';

/** What `startPipeline` needs besides the project: the plan, and how its jobs are to run. */
export type StartPipelineRequest = Pick<
  RunRecord,
  'plan' | 'played' | 'settings' | 'detached' | 'clusterUrl' | 'event'
> & {
  /** The repository and the ref of that event. Pipelines with the same ones have the same origin. */
  readonly eventSubject?: readonly [string, string];
  readonly submoduleProblems?: SubmoduleProblems;
  /** The running job that will wait for the pipeline. */
  readonly job?: string | undefined;
};

/**
 * Who submits the jobs of a pipeline when they are due. Below cluster level 3, this is the user's `command` line, and
 * jobs then start only while `followPipeline` runs.
 */
export type PipelineAdvancer = 'cluster' | 'command';

interface Created {
  readonly run: StoredRun;
  readonly controller: PipelineAdvancer;
}

interface ChildProblems {
  readonly warnings: ConfigProblem[];
  /** The errors of the children without which the pipeline cannot pass. */
  readonly errors: InvalidConfig[];
}

interface Uploaded {
  readonly record: RunRecord;
  readonly digest: string;
  readonly project: string;
  readonly concealed: ConcealedVariables;
  /** The further fields of the pipeline that the cluster knows at its level. */
  readonly fields: Pick<PipelineRequest, 'sources' | 'repository' | 'localChanges'>;
}

/**
 * Uploads a project, creates its pipeline, and cancels the pipelines that it supersedes. The project must stay open
 * while the starter is used.
 * @throws the reason of the signal, after cancelling the pipeline if it already exists
 */
export async function startPipeline(
  client: QuorateClient,
  source: Project,
  request: StartPipelineRequest,
  { signal, onEvent }: PipelineOptions,
): Promise<ActivePipeline & Created> {
  const uploaded = await upload(client, source, request, { signal, onEvent });
  signal.throwIfAborted();
  const { run, controller } = await create(client, source, uploaded, request);
  // For a connected repository, the leader does that.
  if (request.event === undefined) await cancelSuperseded(run, controller, onEvent);
  if (signal.aborted) await stopPipeline(client, run.group.id);
  signal.throwIfAborted();
  const { others, changes: changesSince } = source.request;
  return { run, controller, starter: new JobStarter(run, { others, changesSince, variables: source.variables.files }) };
}

/** Returns the commit, ref and source that a pipeline runs for. */
export function pipelineSubject({ variables }: RunRecord): Pick<PipelineRequest, 'commit' | 'ref' | 'source'> {
  const valueOf = (name: string): string | undefined =>
    shorten(variables.predefined.findLast(({ key }) => key === name)?.value ?? '') || undefined;
  return {
    commit: valueOf('CI_COMMIT_SHA'),
    ref: valueOf('CI_COMMIT_REF_NAME'),
    source: valueOf('CI_PIPELINE_SOURCE'),
  };
}

async function upload(
  client: QuorateClient,
  source: Project,
  { plan, played, settings, detached, event, submoduleProblems, clusterUrl = client.url }: StartPipelineRequest,
  options: PipelineOptions,
): Promise<Uploaded> {
  await using cleanup = new AsyncDisposableStack();
  const call = { signal: options.signal };
  const clusterLevel = await readClusterLevel(client, options.signal);
  const knowsRepositories = levelHas(clusterLevel, 'repositories');
  if (!knowsRepositories && plan.jobs.some((job) => job.kind === 'script' && job.retry.isNever))
    throw new Rejection('needsUpgrade', '`retry: never` needs a cluster at level 6');
  const localChanges = source.localChanges === null ? undefined : (true as const);
  const catalog = new PackCatalog(client, { project: settings.template.project, clusterLevel }, call);
  const canJoinIndex = levelHas(clusterLevel, 'incrementalSources');
  const wanted = { plan, event, catalog, canJoinIndex, submoduleProblems };
  const { trees, recorded } = await prepareSources(cleanup, source, wanted, options);
  const { submodules, variants, content } = trees;
  const [sources, ...otherRoots] = new Set(variants.map(({ root }) => root));
  assert(sources !== undefined, 'a plan has a job');
  const concealed = concealPrivate(source.variables.files);
  const record: RunRecord = {
    plan: planForLevel(plan, clusterLevel),
    played,
    settings,
    detached,
    event,
    localChanges,
    ...(event !== undefined && trees.warnings.some(isLfsWarning) && { lacksLfs: true }),
    clusterUrl,
    variables: { ...source.request.variables, project: [...concealed.variables, ...source.variables.secrets] },
    secrets: [...concealed.secrets.keys()],
    changes: plan.jobs.some(({ kind }) => kind === 'trigger') ? await source.request.changes(null) : null,
    recorded,
    sources,
    checkouts: { submodules, variants },
    // An event runs the files of its commit, which saves hashing their list.
    revision: shortHash([source.checkout.commit, event === undefined ? content : null]),
  };
  for (const message of source.takeWarnings()) options.onEvent({ kind: 'warning', message });
  const keepAll = async (): Promise<Pick<Uploaded, 'digest' | 'project'>> => {
    // The cluster chooses the project if the settings name none.
    const [digest, { project }] = await Promise.all([
      storeRecord(client, settings.template.project, record),
      keepPipelineContent(client, settings.template.project, sources, 'tree'),
    ]);
    for (const root of otherRoots) await keepPipelineContent(client, project, root, 'tree');
    return { digest, project };
  };
  const { digest, project } = await storeSources(client, trees, keepAll, call);
  for (const [key, packs] of trees.packs) await catalog.save(key, packs);
  const roots = [sources, ...otherRoots].slice(0, LIMITS.namesAtOnce);
  const fields = {
    ...(levelHas(clusterLevel, 'pipelineSources') && { sources: roots }),
    ...(knowsRepositories && { repository: shorten(source.event['CI_PROJECT_PATH'] ?? '') || undefined, localChanges }),
  } as const;
  return { record, digest, project, concealed, fields };
}

async function create(
  client: QuorateClient,
  source: Project,
  { record, digest, project, concealed, fields }: Uploaded,
  { job, event, eventSubject }: StartPipelineRequest,
): Promise<Created> {
  const { name, title, origin } = describe(source, record.plan, eventSubject);
  const secrets = concealed.secrets.size === 0 ? undefined : Object.fromEntries(concealed.secrets);
  const request = { project, name, origin, record: digest, ...fields, ...pipelineSubject(record), job, event, secrets };
  const once = { idempotencyKey: randomUUID() };
  const created = await client.pipelines
    .create({ ...request, title }, once)
    .catch((error: unknown) => {
      // Retry without the title, because cluster level 3 has no titles, and version 0.3 does not know the field.
      if (!(error instanceof ApiError) || (error.code !== 'needsUpgrade' && error.status !== 400)) throw error;
      return client.pipelines.create(request, once);
    })
    .catch(nullIfNeedsUpgrade);
  if (created !== null) {
    const group = await retryRequest(() => client.groups.get(created.id));
    return { run: new StoredRun(client, group, record), controller: 'cluster' };
  }
  try {
    await storeSecrets(client, project, concealed);
    // The group is created last, so that a pipeline is never incomplete.
    const labels = { [PIPELINE_LABELS.record]: digest, [PIPELINE_LABELS.origin]: origin };
    const group = await client.groups.create({ project, name, labels });
    return { run: new StoredRun(client, group, record), controller: 'command' };
  } catch (error) {
    // The first error is the one to report. Secrets that remain are deleted when they have expired.
    await deleteSecrets(client, project, record.secrets).catch(() => undefined);
    throw error;
  }
}

function describe(
  source: Project,
  plan: PipelinePlan,
  eventSubject: StartPipelineRequest['eventSubject'],
): Pick<PipelineRequest, 'name' | 'title'> & { readonly origin: string } {
  const {
    CI_PROJECT_PATH: path,
    CI_COMMIT_REF_NAME: ref,
    CI_PIPELINE_SOURCE: event,
    CI_CONFIG_PATH: file,
    CI_COMMIT_TITLE: title = '',
  } = source.event;
  // The folder alone is not unique, because sandboxed jobs clone to the same path. So hash the project's path too.
  const ofWorkingCopy = `${workingCopyId(source.checkout.folder)}/${shortHash([path, ref, event, file])}`;
  return {
    name: shorten(plan.name || `${path} ${ref}`),
    title: shorten(plan.name || title) || undefined,
    origin: eventSubject?.map(shortHash).join('/') ?? ofWorkingCopy,
  };
}

/** Returns the hash that identifies a working copy. The label `PIPELINE_LABELS.origin` begins with it. */
export function workingCopyId(folder: string): string {
  return shortHash([hostname(), folder]);
}

function shortHash(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 16);
}

/**
 * Builds each checkout variant that the jobs of the pipeline and its children need, and records the external includes
 * of the child pipelines.
 * @throws InvalidConfig for an event, if the server of such an include has failed. No retry of a job would fetch it.
 */
async function prepareSources(
  cleanup: AsyncDisposableStack,
  source: Project,
  { plan, event, ...wanted }: Omit<TreesRequest, 'jobs' | 'at'> & Pick<RunRecord, 'plan' | 'event'>,
  { onEvent }: PipelineOptions,
): Promise<{ readonly trees: CheckoutTrees; readonly recorded: RecordedSources }> {
  const { recorded, ...sources } = recordSources(source.request);
  const request = { ...source.request, ...sources };
  const ofChildren: ChildProblems = { warnings: [], errors: [] };
  const jobs = await Array.fromAsync(variablesOfJobs(request, { plan, variables: request.variables }, [], ofChildren));
  const outage = ofChildren.errors.find(lacksServer);
  if (event !== undefined && outage !== undefined) throw outage;
  const trees = await buildJobTrees(cleanup, source, { jobs, at: FOLDERS.checkout, ...wanted });
  for (const message of new Set([...ofChildren.warnings.map(formatProblem), ...trees.warnings]))
    onEvent({ kind: 'warning', message });
  return { trees, recorded };
}

/**
 * Yields the variables of each job, including those of child pipelines. If a child cannot be planned yet, the
 * variables of its trigger job approximate those of the child's jobs.
 * @param problems collects what the planning of the children has found
 */
async function* variablesOfJobs(
  request: PlanRequest,
  { plan, variables: given }: PipelineRecord,
  above: readonly string[],
  problems: ChildProblems,
): AsyncGenerator<JobVariableLookup, void> {
  for (const job of plan.jobs) {
    yield lookupIn(Variables.ofJob(given, job));
    if (job.kind !== 'trigger') continue;
    if (!job.forward.yamlVariables) yield () => undefined;
    if (isGenerated(job.target)) continue;
    const path = [...above, job.name];
    const isRequired = job.when !== 'on_failure' && job.allowFailure !== true;
    try {
      const sources = { ...request, known: [], readArtifact: async () => null };
      const child = await planChild({ job, path, given, dotenv: [] }, sources);
      problems.warnings.push(...child.warnings.filter((warning) => !isDaemonWarning(warning)));
      yield* variablesOfJobs(request, child, path, isRequired ? problems : { ...problems, errors: [] });
    } catch (error) {
      // A child that cannot be planned is reported when its trigger job starts.
      if (!(error instanceof Rejection || error instanceof InvalidConfig)) throw error;
      if (error instanceof InvalidConfig && isRequired) problems.errors.push(error);
    }
  }
}
