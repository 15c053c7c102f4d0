import { hash } from 'node:crypto';
import { PROTECTED_SUFFIX } from '../../../../src/content/content-name.ts';
import { PROTECTED_LABEL } from '../../../../src/jobs/caches.ts';
import { KEEPS_RESOURCE_GROUP_LABEL } from '../../../../src/jobs/kept-resource-group.ts';
import { DECLARED_SIZE_LABEL } from '../../../../src/jobs/more-memory.ts';
import { REF_NAME_LABEL } from '../../../../src/jobs/listed-checkout.ts';
import { LOCAL_CHANGES_LABEL } from '../../../../src/jobs/ref-trust.ts';
import { requireOfWorkers } from '../../../../src/jobs/worker-level.ts';
import type { JobInputs, JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { levelHas } from '../../../../src/base/features.ts';
import { identifier } from '../../../../src/base/fields.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import { type ArtifactTime, type CiJob, FOLDERS, SCRIPT_TIMED_OUT, MODES_SUFFIX } from '../../rules/job/ci-job.ts';
import { REGISTRY_ADDRESS_FILE } from '../../rules/job/cluster-registry.ts';
import { declaredSizeOf, SIZE_VARIABLE, type SizeLookup } from '../../rules/job/declared-size.ts';
import { variablesOfScript } from '../../rules/job/runner-variables.ts';
import { type GivenVariables, slugOf, type CiVariable, Variables } from '../../rules/job/variables.ts';
import { ENVIRONMENT_LABELS, INHERITED_ACTION } from '../../rules/pipelines/deployment.ts';
import { translateJob } from '../../rules/translate-job.ts';
import type { PlannedJob, ScriptJob } from '../plan/plan.ts';
import { withCredentials, withRegistryLogin } from '../variables/registry-variables.ts';
import { type ArtifactProducer, earliestStart, timesByDepth, timesOfHits } from './artifact-times.ts';
import { type DeclaredInputs, declaredInputsOf, withDeclaredVariables } from './job-inputs.ts';
import { machineForTags } from './machine-for-tags.ts';
import { fullName, hasRunningChild, type PipelineJobState } from './pipeline-state.ts';
import { PLACEHOLDER_COMMAND } from './placeholder.ts';
import { PIPELINE_LABELS, PIPELINE_RETENTION, type RunRecord } from './record.ts';

// This module translates the jobs of a pipeline to jobs of the cluster.

/** GitLab's default job timeout for new projects. */
const DEFAULT_TIMEOUT_MS = 60 * 60 * 1000;

/** The exit codes of a process that SIGHUP, SIGINT, SIGKILL or SIGTERM has ended. */
const KILLED = [129, 130, 137, 143];

const NO_LFS = 'files of Git LFS are not fetched; if the job needs only their pointers, set GIT_LFS_SKIP_SMUDGE to 1';
const NO_REMOTE_SUBMODULES = 'GIT_SUBMODULE_UPDATE_FLAGS has --remote, but only the recorded commits are fetched';
const NOT_REUSED =
  'the job is not reused, because it runs as a plain process: use an image or a sandbox, or set QUORATE_REUSE_SYSTEM';

/** Everything that the spec of a due job is built from. */
export interface PipelineJobStart<Job extends PlannedJob = PlannedJob> {
  readonly run: Pick<RunRecord, 'event' | 'lacksLfs' | 'settings' | 'sources' | 'localChanges'>;
  /** The page of the pipeline in the console. */
  readonly pipelineUrl?: string | undefined;
  readonly job: Job;
  readonly path: readonly string[];
  readonly given: GivenVariables;
  /** The ids of the jobs whose artifacts this job gets. */
  readonly artifactsFrom: readonly string[];
  readonly dotenv: readonly CiVariable[];
  readonly now: number;
  /** The jobs that have ended with artifacts or caches, including those of `artifactsFrom`, by their ids. */
  readonly producers?: ReadonlyMap<string, ArtifactProducer>;
  /** The secrets of the jobs whose artifacts or dotenv variables it gets. */
  readonly earlierSecrets?: ReadonlySet<string>;
  /** The texts of the scripts that the job lists and calls. */
  readonly calledScripts?: readonly string[];
  /** How often a user has retried the job. */
  readonly generation?: number;
  /** Whether the job's project lets it declare its size. */
  readonly usesDeclaredSize?: boolean;
  /** The environment of the trigger job above it, if that has one. */
  readonly environmentAbove?: string | undefined;
  /** The resource group that a trigger job above it no longer holds for it. The job takes that itself if it has none. */
  readonly releasedGroup?: string | undefined;
  /** The present name of a connected repository. After a rename, it differs from `CI_PROJECT_PATH`. */
  readonly repository?: string | undefined;
}

/** The choices with which a job is submitted. They are relaxed when the cluster refuses the job. */
export interface SubmissionChoices {
  /**
   * What happens if no runner has the job's tags. With `require`, the job is refused. With `await`, it waits for such a
   * runner. With `ignore`, only the tags that name a system, architecture or GPU apply.
   */
  readonly tags: 'require' | 'await' | 'ignore';
  /** The level that the cluster is assumed to have. */
  readonly level: number;
  /** The access that the job gets unless the settings of the pipeline specify one. The default is `own`. */
  readonly access?: 'project' | undefined;
  /**
   * The reason why the cluster has refused privileges for the job's Docker daemons. Without one, the job asks for them.
   */
  readonly whyUnprivileged?: string;
  /** Set if the cluster has refused the sandbox that the job needs to be reused. */
  readonly lacksSandbox?: boolean;
  /** The reason why the cluster has refused the patterns of the job's inputs. */
  readonly whyAllFiles?: string;
}

/**
 * Builds the spec of a job that runs a script.
 * @throws Rejection when the cluster cannot run such a job
 */
export function scriptSpec(start: PipelineJobStart<ScriptJob>, placement: SubmissionChoices): JobSpec {
  const { run, job, artifactsFrom } = start;
  if (job.unsupported !== null) throw new Rejection('invalidRequest', job.unsupported);
  const variables = variablesOf(start);
  const listed = levelHas(placement.level, 'spec.reuse')
    ? declaredInputsOf(start, variables, placement.whyAllFiles)
    : null;
  const declared = listed?.kind === 'declared' ? listed : null;
  const whole = { ...ciJobOf(start), dependencyTimes: artifactTimes(start, declared) };
  const ciJob = declared === null ? whole : withDeclaredVariables(whole, declared);
  const tags = job.tags.map((tag) => variables.expand(tag)).filter((tag) => tag !== '');
  const isIgnored = placement.tags === 'ignore';
  const isOnMachine = ciJob.image === null && declared?.reuse.system === undefined;
  const isPlainProcess =
    isOnMachine && (run.settings.template.isolation === 'process' || placement.lacksSandbox === true);
  const problem = findProblemOfNames(job);
  const warnings = [
    ...(isIgnored ? [`the tags are ignored, because no runner has all of them: ${tags.join(', ')}`] : []),
    ...(listed?.kind === 'ignored' ? [listed.warning] : []),
    ...(problem === null ? [] : [problem]),
    ...(declared !== null && isPlainProcess ? [NOT_REUSED] : []),
  ];
  const offered = levelHas(placement.level, 'spec.access') ? placement.access : undefined;
  const { constraints = [], access = offered } = run.settings.template;
  const { resources, limits, hasOwnMemory } = sizeOf(start, variables, ciJob);
  const machine = isIgnored ? machineForTags(tags) : { constraints: tags.map(constraintOf), hasGpu: false };
  // An older worker would not report the kill of a subprocess.
  const ofSize = hasOwnMemory ? [requireOfWorkers('memoryRetries')] : [];
  const required = [...constraints, ...machine.constraints, ...ofSize];
  const template = { constraints: required, outputs: ciJob.artifacts.size > 0 ? [REGISTRY_ADDRESS_FILE] : [] };
  const { whyUnprivileged, level } = placement;
  const { spec, settings, subtree } = translateJob({ ...ciJob, warnings, whyUnprivileged }, template, level);
  if (run.lacksLfs && settings.needsSources && !settings.skipsLfs) throw new Rejection('invalidRequest', NO_LFS);
  if (run.event !== undefined && settings.submodules?.updateFlags.includes('--remote'))
    throw new Rejection('invalidRequest', NO_REMOTE_SUBMODULES);
  const common = commonFields(start);
  return {
    ...common,
    ...waitingFields(start, startForArtifacts(start, declared)),
    ...spec,
    resources: machine.hasGpu ? { ...resources, gpu: resources?.gpu || 1 } : resources,
    ...(limits && { limits }),
    ...(placement.tags === 'await' && { infeasible: 'wait', queueTimeout: `${LIMITS.pipelineTagWaitMs}ms` }),
    commandLine: true,
    ...(access === 'project' && { access }),
    labels: {
      ...inheritedLabels(start),
      ...common.labels,
      ...(hasProtectedRef(start) && { [PROTECTED_LABEL]: 'true' }),
      ...(declared !== null && refLabelOf(variables)),
      ...(hasOwnMemory && { [DECLARED_SIZE_LABEL]: 'true' }),
    },
    dependsOn: artifactsFrom.map((id) => ({ job: id, on: 'finished' })),
    inputs: {
      ...(settings.needsSources && { rootDigest: run.sources, ...selectionOf(declared) }),
      ...(subtree && { subtree }),
      outputsOf: artifactsFrom.flatMap((id, index) => artifactsOf(id, index, declared)),
      writable: true,
    },
    ...(declared !== null && !isPlainProcess && { reuse: declared.reuse }),
    ...(levelHas(level, 'spec.outputsRetention') && outputsRetentionOf(job)),
    retry: retryOf(job, settings.scriptTimeoutMs === null ? [] : [SCRIPT_TIMED_OUT]),
  };
}

/** Returns the label under whose branch `quorate test` keeps its history. A variable would be a part of the key. */
function refLabelOf(variables: Variables): JobSpec['labels'] {
  const name = variables.expand('$CI_MERGE_REQUEST_SOURCE_BRANCH_NAME') || variables.expand('$CI_COMMIT_REF_NAME');
  return name === '' ? {} : { [REF_NAME_LABEL]: shorten(name) };
}

/** Returns whether a job has variables that declare its size. */
export function declaresSize(start: PipelineJobStart<ScriptJob>): boolean {
  return [...variablesOf(start)].some(({ key }) => SIZE_VARIABLE.test(key));
}

/** Returns the size that the pipeline gives all jobs, with what this one declares instead. */
function sizeOf(
  { run, usesDeclaredSize }: PipelineJobStart<ScriptJob>,
  variables: Variables,
  { image, services }: CiJob,
): Pick<JobSpec, 'resources' | 'limits'> & { readonly hasOwnMemory: boolean } {
  const { resources } = run.settings.template;
  if (usesDeclaredSize !== true) return { resources, hasOwnMemory: false };
  const lookupWith = (own: readonly CiVariable[]): SizeLookup => {
    const all = new Variables([...variables, ...own]);
    return (key) => all.expand(`$${key}`);
  };
  const ofServices = image === null ? [] : services.map((service) => lookupWith(service.variables));
  const declared = declaredSizeOf(lookupWith([]), ofServices);
  const hasLimits = Object.keys(declared.limits).length > 0;
  return {
    resources: { ...resources, ...declared.resources },
    ...(hasLimits && { limits: declared.limits }),
    hasOwnMemory: declared.resources.memory !== undefined,
  };
}

/** Returns the fields of `inputs` that select the listed files of the checkout. */
function selectionOf(declared: DeclaredInputs | null): JobInputs {
  return declared === null ? {} : { subtree: { path: FOLDERS.checkout, at: FOLDERS.checkout }, only: declared.only };
}

/**
 * Returns the entries of `outputsOf` for the artifacts of another job. A job that lists its inputs gets only the files
 * and their modes, without the reports and the times, which differ even if the other job has built the same again.
 */
function artifactsOf(job: string, index: number, declared: DeclaredInputs | null): NonNullable<JobInputs['outputsOf']> {
  const at = `${FOLDERS.dependencies}/${index}`;
  if (declared === null) return [{ job, at }];
  return [
    { job, path: FOLDERS.artifacts, at: `${at}/${FOLDERS.artifacts}` },
    { job, path: FOLDERS.modes, at: `${at}/${FOLDERS.artifacts}${MODES_SUFFIX}` },
  ];
}

function artifactsFolder(index: number): string {
  return `${FOLDERS.dependencies}/${index}/${FOLDERS.artifacts}`;
}

/** Returns the times of the artifacts that do not keep their own, by their folders. */
function artifactTimes(
  { artifactsFrom, producers = new Map<string, ArtifactProducer>() }: PipelineJobStart<ScriptJob>,
  declared: DeclaredInputs | null,
): ReadonlyMap<string, ArtifactTime> {
  const all = artifactsFrom.flatMap((id) => producers.get(id) ?? []);
  const times = declared === null ? timesOfHits(all) : timesByDepth(all);
  return new Map(
    artifactsFrom.flatMap((id, index) => {
      const producer = producers.get(id);
      const time = producer && times.get(producer);
      return time === undefined ? [] : [[artifactsFolder(index), time] as const];
    }),
  );
}

/** Returns the earliest start of a job that keeps the times of artifacts in order, in milliseconds. */
function startForArtifacts(
  { job, artifactsFrom, producers }: PipelineJobStart<ScriptJob>,
  declared: DeclaredInputs | null,
): number {
  const hasArtifacts = job.artifacts !== null;
  // A job that lists its inputs gives other times to the artifacts that it gets.
  const usesTimes = hasArtifacts || (declared === null && artifactsFrom.length + job.caches.length > 0);
  return usesTimes ? earliestStart([...(producers?.values() ?? [])], hasArtifacts && declared !== null) : 0;
}

function outputsRetentionOf({ artifactsTtlMs = Infinity }: ScriptJob): Pick<JobSpec, 'outputsRetention'> {
  return artifactsTtlMs < LIMITS.pipelineTtlMs ? { outputsRetention: `${Math.ceil(artifactsTtlMs / 1000)}s` } : {};
}

/** Returns the job as a GitLab server would send it to a runner. */
function ciJobOf(start: PipelineJobStart<ScriptJob>): CiJob {
  const { job, run, artifactsFrom } = start;
  const { images, defaultImage, template } = run.settings;
  const variables = variablesOf(start);
  const hasImage = job.image !== null && variables.expand(job.image.name) !== '';
  const fallback = defaultImage === null ? null : { entrypoint: null, user: null, ...job.image, name: defaultImage };
  const image = hasImage ? job.image : fallback;
  const report = { exclude: [], untracked: false, when: 'always' } as const;
  return {
    variables: new Variables([...variables, ...variablesOfScript(Object.keys(job.idTokens))]).forRunner(),
    unmasked: [],
    publicKeys: [...variables]
      .filter((variable) => !variable.private && !Object.hasOwn(job.idTokens, variable.key))
      .map(({ key }) => key),
    identities: Object.fromEntries(Object.entries(job.idTokens).map(([key, [audience = '']]) => [key, audience])),
    projectPath: new Variables(start.given.predefined).expand('$CI_PROJECT_PATH'),
    sources: { kind: 'uploaded' },
    preGetSourcesScript: job.preGetSourcesScript,
    postGetSourcesScript: [],
    steps: [job.script.map(withRegistryLogin)],
    afterScript: job.afterScript.map(withRegistryLogin),
    dependencies: artifactsFrom.map((_, index) => artifactsFolder(index)),
    artifacts: new Map([
      ...Object.entries(job.reports).map(
        ([kind, paths]) => [`${FOLDERS.reports}/${kind}`, { ...report, paths }] as const,
      ),
      ...(job.artifacts === null ? [] : [[FOLDERS.artifacts, job.artifacts] as const]),
    ]),
    caches: job.caches,
    cacheName: (key, { unprotect }) => cacheName(key, !unprotect && hasProtectedRef(start), start.given),
    ...(images === 'ignore' ? { image: null, services: [] } : { image, services: job.services }),
    findImage: (name) => ({ name }),
    machine: template.isolation === 'sandbox' ? 'isolated' : 'shared',
    timeoutMs: job.timeoutMs ?? DEFAULT_TIMEOUT_MS,
    usesDeclaredSize: start.usesDeclaredSize,
    // The pattern of `coverage` could match the numbers in those lines.
    mayLogTransfers: job.coverage === null,
    warnings: [],
  };
}

/**
 * Builds the placeholder job of a trigger. A label links it to the child pipeline. If the trigger must hold a resource
 * group, the job sleeps until it is cancelled.
 */
export function triggerSpec(start: PipelineJobStart, child: string): JobSpec {
  const common = { ...commonFields(start), ...waitingFields(start) };
  const labels = { ...inheritedLabels(start), ...common.labels, [PIPELINE_LABELS.child]: child };
  const trigger = { ...common, command: ['true'], labels, timeout: PIPELINE_RETENTION };
  if (!holdsResourceGroup(start.job)) return trigger;
  return {
    ...trigger,
    command: ['sleep', String(LIMITS.pipelineTtlMs / 1000)],
    labels: { ...labels, [KEEPS_RESOURCE_GROUP_LABEL]: 'true' },
    // The child goes on if this process is killed or its machine is lost, so the job must not end then.
    retry: { max: LIMITS.retryMax, on: ['failed'], exitCodes: KILLED, lostMax: LIMITS.retryMax },
  };
}

/** Returns whether a trigger job holds a resource group for as long as its child pipeline runs. */
export function holdsResourceGroup(job: PlannedJob): boolean {
  return job.kind === 'trigger' && job.strategy !== null && job.resourceGroup !== null;
}

/** Whether cancelling a trigger job would release its resource group before the jobs of its child have ended. */
export function holdsGroupForRunningChild(job: PipelineJobState): boolean {
  return holdsResourceGroup(job.planned) && hasRunningChild(job);
}

/**
 * Builds a placeholder for a job that cannot start. It prints the reason and fails, so that the failure is stored and
 * shown like any other.
 */
export function failureSpec(start: Pick<PipelineJobStart, 'run' | 'job' | 'path'>, reason: string): JobSpec {
  const stdin = `${reason.slice(0, LIMITS.specBytes / 8).toWellFormed()}\n`;
  return { ...commonFields(start), command: PLACEHOLDER_COMMAND, stdin };
}

function commonFields({ run, job, path }: Pick<PipelineJobStart, 'run' | 'job' | 'path'>): Omit<JobSpec, 'command'> {
  const { access: _, ...template } = run.settings.template;
  const { infeasible } = run.settings;
  const labels = {
    stage: shorten(job.stage),
    ...environmentLabels(job),
    ...(run.localChanges && { [LOCAL_CHANGES_LABEL]: 'true' }),
  };
  // Copy only these fields: a client wrote the template, and the cluster submits with rights that the client may lack.
  const { project, queue, priority, isolation, constraints } = template;
  return {
    project,
    queue,
    priority,
    isolation,
    constraints,
    resources: { cpu: 0 },
    name: shorten(fullName({ path })),
    labels,
    infeasible,
  };
}

function environmentLabels({ environment }: PlannedJob): JobSpec['labels'] {
  if (environment === null) return {};
  const { name, action } = environment;
  return {
    [ENVIRONMENT_LABELS.name]: shorten(name),
    ...(action !== 'start' && { [ENVIRONMENT_LABELS.action]: action }),
  };
}

/** Marks a step of the deployment of a trigger job, so that neither `debug` nor a queue repeats it without a request. */
function inheritedLabels({ job, environmentAbove }: PipelineJobStart): JobSpec['labels'] {
  if (environmentAbove === undefined || job.environment !== null) return {};
  return { [ENVIRONMENT_LABELS.name]: environmentAbove, [ENVIRONMENT_LABELS.action]: INHERITED_ACTION };
}

/** Returns why the name of a job's environment or resource group cannot be the one that was meant, or null. */
export function findProblemOfNames({ environment, resourceGroup }: PlannedJob): string | null {
  if (environment?.name === '') return 'the name of the environment is empty, because its variables are not set';
  const [, key] = /\$\{(\w+)\}/.exec(`${environment?.name} ${resourceGroup}`) ?? [];
  return key === undefined
    ? null
    : `${key} is private, so it cannot be in the name of an environment or a resource group`;
}

function waitingFields(
  { job, given, now, repository, releasedGroup }: PipelineJobStart,
  earliest = 0,
): Pick<JobSpec, 'notBefore' | 'resourceGroup'> {
  const group = `${repository ?? new Variables(given.predefined).expand('$CI_PROJECT_PATH')}/${job.resourceGroup}`;
  const startAt = Math.max(now + job.startInMs, earliest);
  return {
    ...(startAt > now && { notBefore: new Date(startAt).toISOString() }),
    ...(job.kind === 'script' && releasedGroup !== undefined && { resourceGroup: releasedGroup }),
    ...(job.resourceGroup !== null && { resourceGroup: identifier.safeParse(group).data ?? hash('sha256', group) }),
  };
}

/** Returns a number for `CI_JOB_ID` or the id of a child pipeline, which every process derives in the same way. */
export function derivedNumericId({ predefined }: GivenVariables, name: string): string {
  const pipeline = new Variables(predefined).expand('$CI_PIPELINE_ID');
  return String(hash('sha256', `${pipeline} ${name}`, 'buffer').readUIntBE(0, 5));
}

function variablesOf({ given, job, path, dotenv, pipelineUrl }: PipelineJobStart<ScriptJob>): Variables {
  const isUrlGiven = given.predefined.some(({ key }) => key === 'CI_PIPELINE_URL');
  const own = {
    CI_JOB_ID: derivedNumericId(given, job.name),
    ...(pipelineUrl !== undefined && !isUrlGiven && { CI_PIPELINE_URL: pipelineUrl }),
    ...(pipelineUrl !== undefined && {
      CI_JOB_URL: `${pipelineUrl}?job=${encodeURIComponent(fullName({ path }).toWellFormed())}`,
    }),
    ...(job.image && { CI_JOB_IMAGE: job.image.name }),
    ...(job.environment?.url && { CI_ENVIRONMENT_URL: job.environment.url }),
  };
  const predefined = [...job.predefined, ...Object.entries(own).map(([key, value]) => ({ key, value }))];
  return withCredentials(Variables.ofJob(given, { ...job, predefined }, dotenv));
}

/** Returns the constraint for a tag. It requires the label that `quorate token create --tag` gives to runners. */
function constraintOf(tag: string): string {
  return `${identifier.safeParse(tag).data ?? (slugOf(tag) || 'tag')} == yes`;
}

/**
 * Returns whether the ref is protected. Only the variables of the event are read, because the configuration can
 * override the variable for its jobs.
 */
function hasProtectedRef({ given }: PipelineJobStart): boolean {
  return new Variables(given.predefined).expand('$CI_COMMIT_REF_PROTECTED') === 'true';
}

/**
 * Returns the name of a cache in the cluster. Fallback keys match by prefix, so every name has a suffix, which stops
 * `deps` from matching `deps-old`.
 */
function cacheName(key: string, isProtected: boolean, { predefined }: GivenVariables): string {
  const repository = new Variables(predefined).expand('$CI_PROJECT_PATH');
  return `${repository}: ${key}${isProtected ? PROTECTED_SUFFIX : ' (unprotected)'}`;
}

/**
 * Translates `retry` for script failures and timeouts. GitLab's other reasons are faults of the system, after which the
 * cluster runs a job again, unless that has `retry: never`.
 * @param timeoutCodes the exit codes that mean a timeout
 */
function retryOf({ retry }: ScriptJob, timeoutCodes: readonly number[]): JobSpec['retry'] {
  const { max, when, exitCodes, isNever } = retry;
  if (isNever) return 'never';
  const has = (reason: string): boolean => when.includes('always') || when.includes(reason);
  const codes = [...exitCodes, ...(has('job_execution_timeout') ? timeoutCodes : [])];
  const on = [
    ...(has('script_failure') || codes.length > 0 ? (['failed'] as const) : []),
    ...(has('job_execution_timeout') ? (['timedOut'] as const) : []),
  ];
  if (max === 0 || on.length === 0) return undefined;
  return { max, on, ...(!has('script_failure') && { exitCodes: codes }), backoff: { initial: '0s' } };
}
