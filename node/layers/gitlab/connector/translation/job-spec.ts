import { shorten } from '../../../../../src/base/shorten.ts';
import type { GitlabConnection } from '../../../../../src/gitlab/connection.ts';
import { SHELL } from '../../../../../src/gitlab/job-shell.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import { clusterImage } from '../../../../../src/content/images/image-name.ts';
import { checkJobSpec } from '../../../../../src/jobs/check-spec.ts';
import { DEFAULT_NAME } from '../../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { PrivateValues } from './private-values.ts';
import type { ReceivedJob, Variable } from './received-job.ts';
import { CA_FILE, FOLDERS, scriptOf } from './script.ts';
import { Variables } from './variables.ts';

/** What GitLab's own runner assumes. */
const DEFAULT_TIMEOUT_S = 2 * 60 * 60;

export interface TranslatedJob {
  readonly spec: JobSpec;
  /** Secrets that only this job has. */
  readonly secrets: readonly { readonly name: string; readonly value: string }[];
}

/**
 * @param id that the job will have in the cluster
 * @param artifacts the root digest of what it gets from other jobs; null: nothing
 * @throws Rejection when the cluster cannot run such a job
 */
export function toJobSpec(
  job: ReceivedJob,
  id: JobId,
  { name: connection, template, ca }: Pick<GitlabConnection, 'name' | 'template' | 'ca'>,
  artifacts: string | null,
): TranslatedJob {
  const variables = new Variables([...job.variables, ...(ca === undefined ? [] : [certificates(ca)])]);
  const own = `GITLAB_JOB_${id.replaceAll('-', '_')}`;
  const values = new PrivateValues(own);
  const stdin = scriptOf(job, variables, values);
  const { secret } = values;
  if (secret !== null && Buffer.byteLength(secret) > LIMITS.gitlabVariablesBytes) {
    const limit = `${LIMITS.gitlabVariablesBytes} bytes (gitlabVariablesBytes)`;
    throw new Rejection('tooLarge', `the variables that are not public have more than ${limit}`);
  }
  const secrets = secret === null ? [] : [{ name: own, value: secret }];
  const registries = new Map(
    job.credentials
      .filter(({ type }) => type === 'registry')
      .map((one, i) => [one.url, { ...one, name: `${own}_${i}` }]),
  );
  const withCredentials = (image: string) => {
    const registry = registries.get(image.slice(0, Math.max(image.indexOf('/'), 0)));
    if (registry === undefined) return {};
    const { name, username, password } = registry;
    if (!secrets.some((one) => one.name === name)) secrets.push({ name, value: `${username}:${password}` });
    return { credentials: name };
  };
  const { project = DEFAULT_NAME } = template;
  const image = imageFor(project, variables.shown(job.image?.name ?? ''));
  const spec = checkJobSpec({
    ...template,
    ...(image === ''
      ? { isolation: template.isolation ?? 'sandbox' }
      : { isolation: undefined, image: { name: image, ...entrypointOf(job.image), ...withCredentials(image) } }),
    ...(job.services.length > 0 && {
      services: job.services.map(({ name, alias, command, variables: env, ...service }) => {
        const from = imageFor(project, variables.shown(name));
        return {
          image: from,
          ...(alias !== '' && { alias }),
          ...entrypointOf(service),
          ...(command.length > 0 && { command }),
          env: serviceEnv(from, env, variables),
          ...withCredentials(from),
        };
      }),
    }),
    command: ['sh', '-c', SHELL],
    stdin,
    name: shorten(job.job_info?.name || 'job'),
    labels: { gitlab: connection, 'gitlab.job': String(job.id) },
    ...(secret !== null && { secrets: [own] }),
    ...(artifacts !== null && { inputs: { rootDigest: artifacts } }),
    outputs: job.artifacts.flatMap(({ paths }) =>
      paths.map((path) => `${FOLDERS.project}/${artifactPath(path, variables)}`.replace(/\/$/, '')),
    ),
    timeout: `${Math.ceil(job.runner_info?.timeout ?? DEFAULT_TIMEOUT_S)}s`,
    infeasible: 'refuse',
  });
  return { spec, secrets };
}

/**
 * The job is submitted with the rights of an admin, but authors of pipelines must not get the images of other
 * projects of the cluster. For GitLab such a name is one of Docker Hub.
 */
function imageFor(project: string, image: string): string {
  const own = clusterImage(image);
  return own === null || own.repository.project === project ? image : `docker.io/${image}`;
}

/** GitLab's own runner sets it, too. */
function certificates(ca: string): Variable {
  return { key: CA_FILE, value: ca, public: true, masked: false, file: true, raw: true };
}

/**
 * Anyone who may read the job can read this. @param own the variables that only this service has: it would not work
 * without them, so private ones are refused instead of being left out
 */
function serviceEnv(image: string, own: readonly Variable[], variables: Variables): Readonly<Record<string, string>> {
  const env: Record<string, string> = {};
  for (const one of variables) {
    const value = variables.publicValueOf(one);
    if (value !== null) env[one.key] = value;
  }
  for (const one of own) {
    const value = variables.publicValueOf(one);
    if (value === null) {
      throw new Rejection(
        'invalidRequest',
        `${one.key} of the service ${image}: services cannot have private variables`,
      );
    }
    env[one.key] = value;
  }
  return env;
}

/** A pattern relative to the folder of the project. */
export function artifactPath(path: string, variables: Variables): string {
  return variables
    .shown(path)
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
}

/** GitLab's users write `[""]` for none. */
function entrypointOf(image: { readonly entrypoint: readonly string[] } | null | undefined) {
  const { entrypoint = [] } = image ?? {};
  return entrypoint.length === 0 ? {} : { entrypoint: entrypoint.filter((part) => part !== '') };
}
