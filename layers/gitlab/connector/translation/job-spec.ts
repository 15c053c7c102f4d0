import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import { shorten } from '../../../../src/base/text.ts';
import { clusterImage } from '../../../../src/content/images/image-name.ts';
import type { GitlabConnection } from '../../rules/connection.ts';
import {
  SERVER_CA_VARIABLE,
  type CiJob,
  FOLDERS,
  type Image,
  GIT_PASSWORD_VARIABLE,
  selectsFiles,
  type CiService,
  type Sources,
  GITLAB_JOB_LABEL,
} from '../../rules/job/ci-job.ts';
import { withRunnerVariables } from '../../rules/job/runner-variables.ts';
import { translateJob } from '../../rules/translate-job.ts';
import { PROTECTED_LABEL } from '../../../../src/jobs/caches.ts';
import { checkJobSpec } from '../../../../src/jobs/check-spec.ts';
import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { commitLabels } from './commit-labels.ts';
import type { ReceivedImage, ReceivedJob, ReceivedVariable } from './received-job.ts';
import { credentialsOf, registryOf } from './registry-credentials.ts';
import { ServerVariables } from './server-variables.ts';

/** The timeout of a job for which the server names none. GitLab's own runner assumes the same. */
const DEFAULT_TIMEOUT_S = 2 * 60 * 60;

/** What the translation of a server's job needs to know about the cluster that will run it. */
export interface TranslationTarget {
  /** The id that the job will have in the cluster. */
  readonly id: JobId;
  readonly connection: Pick<GitlabConnection, 'name' | 'template' | 'ca' | 'defaultImage'>;
  /** The root digest of the artifacts that the job gets from other jobs, or null if there are none. */
  readonly dependencies: string | null;
  /** The level of the cluster. */
  readonly level: number;
  /** Why the cluster has refused privileges for the job's Docker daemons. Without this, the job asks for them. */
  readonly whyUnprivileged?: string;
}

/** An artifact that a job uploads to GitLab. Its script copies the files to `folder` of its outputs. */
export interface PlannedArtifact {
  readonly folder: string;
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly when: 'on_success' | 'on_failure' | 'always';
  readonly expireIn: string;
}

export interface TranslatedJob {
  readonly spec: JobSpec;
  /** Secrets that only this job has. */
  readonly secrets: readonly { readonly name: string; readonly value: string }[];
  readonly artifacts: readonly PlannedArtifact[];
  readonly hasScriptTimeout: boolean;
}

/**
 * Translates a job of a GitLab server into a spec, its secrets and the artifacts to upload.
 * @throws Rejection if the cluster cannot run such a job.
 */
export function toJobSpec(job: ReceivedJob, target: TranslationTarget): TranslatedJob {
  const { id, connection, dependencies, level, whyUnprivileged } = target;
  const { name, template, ca, defaultImage } = connection;
  const image = job.image?.name ? job.image : defaultImage && { name: defaultImage, entrypoint: [] };
  const secret = `GITLAB_JOB_${id.replaceAll('-', '_')}`;
  const { sources, password } = sourcesOf(job);
  const runner = {
    identities: {},
    image: image ? imageOf(image) : null,
    machine: template.isolation === 'process' ? 'shared' : 'isolated',
    timeoutMs: Math.ceil(job.runner_info?.timeout ?? DEFAULT_TIMEOUT_S) * 1000,
  } as const;
  const files = [
    ...(ca === undefined ? [] : [{ ...FILE, key: SERVER_CA_VARIABLE, value: ca }]),
    ...(password === null
      ? []
      : [{ ...FILE, key: GIT_PASSWORD_VARIABLE, value: password, public: false, masked: true }]),
  ];
  const values = new ServerVariables([...job.variables, ...files], secret, (given) =>
    withRunnerVariables(given, runner),
  );
  const services = job.services.map((service) => serviceOf(service, values));
  const secrets = values.secrets();
  const { logins, warnings } = credentialsOf(job);
  const artifacts = new Map(job.artifacts.filter(selectsFiles).map((one, at) => [`${FOLDERS.artifacts}/${at}`, one]));
  const ciJob: CiJob = {
    ...runner,
    ...scriptsOf(job),
    variables: values.variables,
    unmasked: values.unmasked,
    publicKeys: values.publicKeys,
    projectPath: projectPathOf(job),
    sources,
    dependencies: dependencies === null ? [] : [FOLDERS.dependencies],
    artifacts,
    caches: job.cache.map((cache) => ({ ...cache, fallbackKeys: cache.fallback_keys, exclude: [], unprotect: false })),
    // Caches are separated by the project's id, which a pipeline cannot forge, unlike a variable. The server already
    // gives protected refs their own keys.
    cacheName: (key) => `${name} ${job.job_info?.project_id ?? 0}: ${key} (server)`,
    services,
    whyUnprivileged,
    findImage(written) {
      const found = imageFor(template.project ?? DEFAULT_NAME, written);
      const registry = registryOf(found);
      const login = clusterImage(found) === null ? logins.get(registry) : undefined;
      if (login === undefined) return { name: found };
      const credentials = `${secret}_${[...logins.keys()].indexOf(registry)}`;
      secrets.set(credentials, login);
      return { name: found, credentials };
    },
    warnings: [...job.warnings, ...warnings],
  };
  const client = template.access === 'project' && { commandLine: true };
  const { spec, settings, names } = translateJob(ciJob, { isolation: 'sandbox', ...client, ...template }, level);
  return {
    spec: checkJobSpec({
      ...spec,
      name: shorten(job.job_info?.name || 'job'),
      labels: {
        gitlab: name,
        [GITLAB_JOB_LABEL]: String(job.id),
        ...commitLabels(job, values),
        ...(hasProtectedRef(job) && { [PROTECTED_LABEL]: 'true' }),
      },
      ...(dependencies !== null && { inputs: { rootDigest: dependencies, writable: true } }),
      infeasible: 'refuse',
    }),
    secrets: Array.from(secrets, ([key, text]) => ({ name: key, value: text })),
    artifacts: Array.from(artifacts, ([folder, one]) => ({
      folder,
      name: names.expand(one.name),
      type: one.artifact_type || 'archive',
      format: one.artifact_format || 'zip',
      when: one.when,
      expireIn: names.expand(one.expire_in),
    })),
    hasScriptTimeout: settings.scriptTimeoutMs !== null,
  };
}

const FILE = { public: true, masked: false, file: true, raw: true } as const satisfies Partial<ReceivedVariable>;

function scriptsOf({
  steps,
  hooks,
}: ReceivedJob): Pick<CiJob, 'steps' | 'afterScript' | 'preGetSourcesScript' | 'postGetSourcesScript'> {
  const main = steps.filter(({ name }) => name !== 'after_script');
  const empty = main.find(({ script }) => script.length === 0);
  if (main.length === 0 || empty !== undefined) {
    throw new Rejection('invalidRequest', `${empty ? `the step ${shorten(empty.name)}` : 'the job'} has no commands`);
  }
  const scriptOf = (name: string): readonly string[] =>
    [...steps, ...hooks].find((one) => one.name === name)?.script ?? [];
  return {
    steps: main.map(({ script }) => script),
    afterScript: scriptOf('after_script'),
    preGetSourcesScript: scriptOf('pre_get_sources_script'),
    postGetSourcesScript: scriptOf('post_get_sources_script'),
  };
}

/** Returns the repository of a job. The password is removed from the URL, which every reader of the job can see. */
function sourcesOf({ git_info: git }: ReceivedJob): { readonly sources: Sources; readonly password: string | null } {
  if (!git?.repo_url) return { sources: { kind: 'none' }, password: null };
  const url = URL.parse(git.repo_url);
  if (url === null) throw new Rejection('invalidRequest', 'git_info.repo_url is not a URL');
  const user = decodeURIComponent(url.username);
  const password = decodeURIComponent(url.password);
  if (password !== '') Object.assign(url, { username: '', password: '' });
  const { ref, sha, depth } = git;
  const sources = {
    kind: 'repository',
    url: url.href,
    user: password === '' ? null : user,
    refspecs: git.refspecs.length > 0 ? git.refspecs : [`+refs/heads/${ref}:refs/remotes/origin/${ref}`],
    objectFormat: git.repo_object_format || 'sha1',
    ref,
    sha,
    depth,
  } as const;
  return { sources, password: password || null };
}

/**
 * Returns the project's path. Like gitlab-runner, this uses the repository's URL, since a pipeline can set any
 * variable.
 */
function projectPathOf({ git_info: git, job_info: info }: ReceivedJob): string {
  const url = URL.parse(git?.repo_url ?? '');
  const path = url?.host ? url.pathname.replace(/\.git$/, '') : '';
  return /\w/.test(path) ? path : `project-${info?.project_id ?? 0}`;
}

function imageOf({ name, entrypoint, executor_opts: options }: ReceivedImage): Image {
  return {
    name,
    entrypoint,
    user: String(options?.docker?.user ?? '') || null,
    platform: options?.docker?.platform ?? '',
  };
}

/**
 * Translates a service. Its variables are written in the configuration, so they are public although the server does not
 * say so.
 */
function serviceOf(service: ReceivedJob['services'][number], values: ServerVariables): CiService {
  return {
    ...imageOf(service),
    // A service runs as the user of its image. `checkFields` has warned if the job names another.
    user: null,
    aliases: service.alias.match(/[^\s,]+/g) ?? [],
    command: service.command.length > 0 ? service.command : null,
    variables: service.variables.map((one) => values.addOfService(one)),
  };
}

/**
 * Returns the name of the image to use. The job is submitted with the rights of an admin, but authors of pipelines must
 * not get the images of other projects of the cluster. So the name of another project's image is looked up on Docker
 * Hub instead, as GitLab would do.
 */
function imageFor(project: string, image: string): string {
  const own = clusterImage(image);
  return own === null || own.repository.project === project ? image : `docker.io/${image}`;
}

/**
 * Returns whether a job runs for a protected ref. Before 18.3, GitLab says so only in a variable. If a pipeline
 * overrides that variable, the server sends both values, so all must agree.
 */
function hasProtectedRef({ git_info: git, variables }: ReceivedJob): boolean {
  const given = variables.filter(({ key }) => key === 'CI_COMMIT_REF_PROTECTED');
  return git?.protected ?? (given.length > 0 && given.every(({ value }) => value === 'true'));
}
