import { hash } from 'node:crypto';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { identifier } from '../../../src/base/fields.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/shorten.ts';
import { SHELL } from '../../../src/gitlab/job-shell.ts';
import type { JobCache } from '../../../src/jobs/caches.ts';
import type { Cache, Image, PlannedJob, ScriptJob, Service } from '../plan/plan.ts';
import { placeOf } from '../variables/private-variables.ts';
import { slugOf, Variables, type GivenVariables, type Variable } from '../../../src/gitlab/job/variables.ts';
import { FOLDERS, scriptOf, variablesOfScript } from './job-script.ts';
import { fullName } from './pipeline-state.ts';
import { LABELS, RETENTION, type RunRecord } from './record.ts';

/** Translates the jobs of a pipeline to jobs of the cluster. */

/** GitLab's default for new projects. */
const DEFAULT_TIMEOUT_MS = 60 * 60 * 1000;

export interface Start<Job extends PlannedJob = PlannedJob> {
  readonly run: Pick<RunRecord, 'settings' | 'sources'>;
  readonly job: Job;
  readonly path: readonly string[];
  readonly given: GivenVariables;
  /** The ids of the jobs whose artifacts it gets. */
  readonly artifactsFrom: readonly string[];
  readonly dotenv: readonly Variable[];
  readonly now: number;
}

/** @param tagRule `ignore`: any runner may run it @throws Rejection when the cluster cannot run such a job */
export function scriptSpec(start: Start<ScriptJob>, tagRule: 'require' | 'ignore'): JobSpec {
  const { run, job, artifactsFrom } = start;
  if (job.unsupported !== null) throw new Rejection('invalidRequest', job.unsupported);
  const { resources, constraints = [] } = run.settings.template;
  const variables = variablesOf(start);
  const tags = job.tags.map((tag) => variables.expand(tag)).filter((tag) => tag !== '');
  const caches = job.caches.map((cache) => ({ ...cache, policy: variables.expand(cache.policy) }));
  const containers = containersOf(start, variables);
  const notices = [
    ...(tagRule === 'ignore'
      ? [`WARNING: the tags are ignored, because no runner has all of them: ${tags.join(', ')}`]
      : []),
    ...serviceWarnings(job, containers, variables),
  ];
  const hasSources = !['none', 'empty'].includes(variables.expand('$GIT_STRATEGY'));
  const outputsOf = artifactsFrom.map((id, at) => ({ job: id, at: `${FOLDERS.dependencies}/${at}` }));
  return {
    ...commonFields(start),
    ...waitingFields(start),
    ...containers,
    command: ['sh', '-c', SHELL],
    stdin: scriptOf(job, { variables, caches, dependencies: artifactsFrom.length, notices }),
    commandLine: true,
    secrets: [...new Set([...variables].filter((one) => one.private).map((one) => placeOf(one).secret))],
    dependsOn: artifactsFrom.map((id) => ({ job: id, on: 'finished' })),
    inputs: { ...(hasSources && { rootDigest: run.sources }), outputsOf, writable: true },
    outputs: [FOLDERS.artifacts, FOLDERS.reports],
    caches: caches.map((cache, at) => cacheOf(cache, `${FOLDERS.caches}/${at}`, variables)),
    resources,
    constraints: [...constraints, ...(tagRule === 'require' ? tags.map(constraintOf) : [])],
    timeout: `${job.timeoutMs ?? DEFAULT_TIMEOUT_MS}ms`,
    retry: retryOf(job),
  };
}

/** A trigger job only records its child. If it has a resource group to hold, it runs until it is cancelled. */
export function triggerSpec(start: Start, child: string): JobSpec {
  const common = { ...commonFields(start), ...waitingFields(start) };
  const command = holdsResourceGroup(start.job) ? ['sleep', String(LIMITS.pipelineTtlMs / 1000)] : ['true'];
  return { ...common, command, labels: { ...common.labels, [LABELS.child]: child }, timeout: RETENTION };
}

export function holdsResourceGroup(job: PlannedJob): boolean {
  return job.kind === 'trigger' && job.strategy !== null && job.resourceGroup !== null;
}

/** Stands for a job that cannot start, so that its failure and the reason are stored like any other. */
export function failureSpec(start: Pick<Start, 'run' | 'job' | 'path'>, reason: string): JobSpec {
  const stdin = `${reason.slice(0, LIMITS.specBytes / 8).toWellFormed()}\n`;
  return { ...commonFields(start), command: ['sh', '-c', 'cat; exit 1'], stdin };
}

function commonFields({ run, job, path }: Pick<Start, 'run' | 'job' | 'path'>): Omit<JobSpec, 'command'> {
  const { template, infeasible } = run.settings;
  const labels = { stage: shorten(job.stage), ...(job.environment && { environment: shorten(job.environment.name) }) };
  return { ...template, resources: { cpu: 0 }, name: shorten(fullName({ path })), labels, infeasible };
}

function waitingFields({ job, given, now }: Start): Pick<JobSpec, 'notBefore' | 'resourceGroup'> {
  const group = `${new Variables(given.predefined).expand('$CI_PROJECT_PATH')}/${job.resourceGroup}`;
  return {
    ...(job.startInMs > 0 && { notBefore: new Date(now + job.startInMs).toISOString() }),
    ...(job.resourceGroup !== null && { resourceGroup: identifier.safeParse(group).data ?? hash('sha256', group) }),
  };
}

/** A number for `CI_JOB_ID` and the id of a child pipeline, which every process derives in the same way. */
export function numberOf({ predefined }: GivenVariables, name: string): string {
  const pipeline = new Variables(predefined).expand('$CI_PIPELINE_ID');
  return String(hash('sha256', `${pipeline} ${name}`, 'buffer').readUIntBE(0, 5));
}

function variablesOf({ given, job, dotenv }: Start<ScriptJob>): Variables {
  const own = {
    CI_JOB_ID: numberOf(given, job.name),
    CI_JOB_TIMEOUT: String((job.timeoutMs ?? DEFAULT_TIMEOUT_MS) / 1000),
    ...(job.image && { CI_JOB_IMAGE: job.image.name }),
    ...(job.environment?.url && { CI_ENVIRONMENT_URL: job.environment.url }),
  };
  const predefined = [...job.predefined, ...Object.entries(own).map(([key, value]) => ({ key, value }))];
  return new Variables([...Variables.ofJob(given, { ...job, predefined }, dotenv), ...variablesOfScript(job)]);
}

/** The label that `quorate token create --tag` gives to runners. */
function constraintOf(tag: string): string {
  return `${identifier.safeParse(tag).data ?? (slugOf(tag) || 'tag')} == yes`;
}

function containersOf(
  { run: { settings }, job }: Start<ScriptJob>,
  variables: Variables,
): Pick<JobSpec, 'isolation' | 'image' | 'services'> {
  if (settings.images === 'ignore') return {};
  const name = publicText(job.image?.name ?? '', variables) || settings.defaultImage;
  if (name === null) return {};
  const user = job.image?.user ? { user: variables.expand(job.image.user) } : {};
  const services = job.services.map((service) => serviceOf(service, variables));
  return { isolation: undefined, image: { name, ...entrypointOf(job.image), ...user }, services };
}

function serviceOf(service: Service, ofJob: Variables): NonNullable<JobSpec['services']>[number] {
  const variables = new Variables([...ofJob, ...service.variables]);
  const env: Record<string, string> = {};
  for (const variable of variables) {
    const parts = variables.partsOf(variable);
    if (!variable.file && parts.every((part) => typeof part === 'string')) env[variable.key] = parts.join('');
  }
  for (const { key, value, raw } of service.variables) {
    // In `PASSWORD: $PASSWORD`, the reference means the variable of the job.
    const others = service.variables.filter((other) => other.key !== key);
    if (!raw) env[key] = publicText(value, new Variables([...ofJob, ...others]));
  }
  const [alias] = service.aliases;
  return {
    image: publicText(service.name, ofJob),
    ...(alias !== undefined && { alias: ofJob.expand(alias) }),
    ...entrypointOf(service),
    ...(service.command !== null && { command: [...service.command] }),
    env,
  };
}

function serviceWarnings(job: ScriptJob, { image }: Pick<JobSpec, 'image'>, variables: Variables): readonly string[] {
  if (job.services.length === 0) return [];
  if (image === undefined) return ['WARNING: services are ignored without an image'];
  const isPrivate = (key: string): boolean =>
    variables.parts(`\${${key}}`).some((part) => typeof part !== 'string' && part.private);
  const missing = job.variables.map(({ key }) => key).filter(isPrivate);
  return missing.length === 0
    ? []
    : [`WARNING: services do not get variables with private values: ${missing.join(', ')}`];
}

/** GitLab's users write `[""]` for none. */
function entrypointOf(image: Image | null): { readonly entrypoint?: string[] } {
  return image?.entrypoint?.length ? { entrypoint: image.entrypoint.filter((part) => part !== '') } : {};
}

/** @throws Rejection `invalidRequest` */
function publicText(text: string, variables: Variables): string {
  for (const part of variables.parts(text)) {
    if (typeof part === 'string' || !part.private) continue;
    throw new Rejection('invalidRequest', `${part.key} is private, so images and services cannot use it`);
  }
  return variables.expand(text);
}

const CACHE_MODES = new Map<string, JobCache['mode']>([
  ['pull', 'read'],
  ['push', 'write'],
  ['pull-push', 'both'],
  ['', 'both'],
]);
const CACHE_ENDS = { on_success: 'succeeded', on_failure: 'failed', always: 'finished' } as const;

function cacheOf(cache: Cache, path: string, variables: Variables): JobCache {
  const mode = CACHE_MODES.get(cache.policy);
  if (mode === undefined)
    throw new Rejection('invalidRequest', `cache:policy is ${cache.policy}, not pull, push or pull-push`);
  const isProtected = !cache.unprotect && variables.expand('$CI_COMMIT_REF_PROTECTED') === 'true';
  // The cluster treats a fallback as the beginning of a key. With this ending it matches no longer key.
  const nameOf = (key: string): string =>
    `${variables.expand('$CI_PROJECT_PATH')}: ${key} (${isProtected ? 'protected' : 'unprotected'})`;
  const fallbacks = [...cache.fallbackKeys, '$CACHE_FALLBACK_KEY'].map((key) => variables.expand(key));
  const key = nameOf(variables.expand(cache.key) || 'default');
  return { key, fallback: fallbacks.filter((one) => one !== '').map(nameOf), path, mode, on: CACHE_ENDS[cache.when] };
}

/** GitLab's other reasons are faults of the system, after which the cluster runs a job again in any case. */
function retryOf({ retry: { max, when, exitCodes } }: ScriptJob): JobSpec['retry'] {
  const has = (reason: string): boolean => when.includes('always') || when.includes(reason);
  const on = [
    ...(has('script_failure') || exitCodes.length > 0 ? (['failed'] as const) : []),
    ...(has('job_execution_timeout') ? (['timedOut'] as const) : []),
  ];
  if (max === 0 || on.length === 0) return undefined;
  return { max, on, ...(!has('script_failure') && { exitCodes: [...exitCodes] }), backoff: { initial: '0s' } };
}
