import { LIMITS } from '../../../../src/base/limits.ts';
import { clusterImage } from '../../../../src/content/images/image-name.ts';
import { namesOfPath } from '../../../../src/jobs/caches.ts';
import { aliasesOf } from '../../../../src/jobs/isolation.ts';
import type { LiveJob } from '../../../../src/jobs/job.ts';
import { expandBraces } from '../../../../src/jobs/path-pattern.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { type LogFormat, reportToken } from './frames.ts';
import {
  canStart,
  commandOf,
  FOLDERS_FILE,
  framedLines,
  OUTPUTS_FOLDER,
  plainLines,
  variable,
  type ProtocolVariable,
} from './script.ts';

/** What the description of a job for a runner needs besides the job itself. */
export interface JobSurroundings {
  /** The token of the attempt. */
  readonly token: string;
  /** The address of the cluster as the runner knows it. */
  readonly url: string;
  /** Variables whose values are that address followed by these paths. */
  readonly routePaths: Readonly<Record<string, string>> | null;
  readonly secrets: Readonly<Record<string, string>>;
  readonly format: LogFormat;
  /** The features that the runner declares. */
  readonly features: Readonly<Record<string, unknown>>;
}

/** How long a runner may take for the image and the files of a job, in addition to the timeout of its command. */
const TRANSFER_SECONDS = 600;
const NO_COMMIT = '0'.repeat(40);
/** The failure reasons that a runner may report. Others arrive as `unknown_failure`. */
const FAILURE_REASONS = [
  'unknown_failure',
  'script_failure',
  'runner_system_failure',
  'job_execution_timeout',
  'runner_configuration_error',
  'job_canceled',
];

/**
 * The fields of a spec that a gitlab-runner does not support, each with the test for whether a spec uses it in that
 * way.
 */
const UNSUPPORTED: { readonly [Field in keyof JobSpec]?: (spec: JobSpec) => boolean } = {
  caches: ({ caches }) => caches !== undefined,
  limits: ({ limits }) => limits !== undefined,
  idleTimeout: ({ idleTimeout }) => idleTimeout !== undefined,
  baseEnv: ({ baseEnv }) => baseEnv === 'none',
  network: ({ network }) => network === 'none',
  command: (spec) => !canStart(spec),
};

const CHARACTER_SET = /\[[!^]?[^/][^\]/]{0,255}\]/gu;
/** The characters that the runner expands as a shell does, or reads otherwise than our patterns do. */
const SPECIAL_CHARACTERS = /[$`\\[\]{}]/g;

/** Returns why a gitlab-runner cannot run a job, or null if it can. */
export function whyUnsupported(spec: JobSpec): string | null {
  const names = Object.entries(UNSUPPORTED).flatMap(([name, isUsed]) => (isUsed(spec) ? [name] : []));
  if (names.length > 0) return `gitlab-runner cannot run a job with this in its spec: ${names.join(', ')}`;
  const images = [
    normalizeImage(spec),
    ...(spec.services ?? []).map(({ image, credentials }) => ({ name: image, credentials })),
  ];
  for (const image of images) {
    if (image === null) continue;
    if (image.credentials !== undefined)
      return 'gitlab-runner needs the credentials of registries in its own configuration';
    if (clusterImage(image.name) !== null) {
      return `gitlab-runner finds the image ${image.name} only with the address of its registry before the name`;
    }
  }
  return null;
}

/** Returns the number by which GitLab's protocol names a job. */
export function gitlabJobNumber({ sequence }: Pick<LiveJob, 'sequence'>): number {
  return sequence;
}

/** Describes a job to a runner, as a GitLab server would. */
export function toJobResponse(job: LiveJob, surroundings: JobSurroundings): object {
  const { token, url, routePaths, secrets, format, features } = surroundings;
  const { spec, plan, id, current } = job;
  const number = gitlabJobNumber(job);
  const seconds = Math.ceil((plan.timeoutMs ?? LIMITS.timeoutMaxMs) / 1000);
  // A runner uploads nothing after the job's timeout. So if it supports a separate timeout for the script, the job's
  // timeout gets extra time for transfers.
  const timeout = features['cancel_gracefully'] === true ? seconds + TRANSFER_SECONDS : seconds;
  const reportsWith = reportToken(token, format);
  const command = commandOf(spec, [
    ...Object.entries(spec.env ?? {}).map(([key, value]) => variable(key, value)),
    // With frames the runner must not mask secrets: it would also replace one where a frame happens to contain it.
    ...Object.entries(secrets).map(([key, value]) => variable(key, value, { masked: format === 'plain' })),
  ]);
  const set = [
    // Timestamps make the runner keep the lines of different sources apart, so that nothing is mixed into a frame.
    ...(format === 'framed' ? [variable('FF_USE_TIMESTAMPS', 'true', { public: true })] : []),
    variable('FF_ENABLE_JOB_CLEANUP', 'true', { public: true }),
    variable('CI', 'true', { public: true }),
    variable('CI_JOB_ID', String(number), { public: true }),
    variable('CI_SERVER_URL', url, { public: true }),
    ...command.variables,
    ...(timeout === seconds ? [] : [variable('RUNNER_SCRIPT_TIMEOUT', `${seconds}s`, { public: true })]),
    variable('QUORATE_JOB_ID', id, { public: true }),
    variable('QUORATE_ATTEMPT', String(current.attempt), { public: true }),
    variable('QUORATE_URL', url, { public: true }),
    variable('QUORATE_TOKEN', token, { masked: true }),
    ...(spec.access === 'project' ? [variable('QUORATE_ACCESS', 'project', { public: true })] : []),
    ...Object.entries(routePaths ?? {}).map(([name, path]) => variable(name, url + path, { public: true })),
    variable('CI_JOB_TOKEN', token, { masked: true }),
    // Without a repository, runners fail with any other strategy.
    variable('GIT_STRATEGY', 'empty', { public: true }),
  ];
  const framing = { name: id.slice(-12), stopping: features['image'] === true ? 'each' : 'group' } as const;
  const script = format === 'framed' ? framedLines(spec, command.line, framing) : plainLines(spec, command.line);
  return {
    id: number,
    token: reportsWith,
    allow_git_fetch: true,
    job_info: {
      id: number,
      name: spec.name ?? `job-${number}`,
      stage: 'test',
      project_id: 1,
      project_name: plan.project,
      project_full_path: plan.project,
      time_in_queue_seconds: 0,
      project_jobs_running_on_instance_runners_count: '0',
    },
    git_info: {
      repo_url: '',
      ref: 'main',
      sha: NO_COMMIT,
      before_sha: NO_COMMIT,
      ref_type: 'branch',
      refspecs: [],
      depth: 0,
    },
    runner_info: { timeout, runner_session_url: null },
    variables: features['raw_variables'] === true ? set : set.map(escaped),
    steps: [{ name: 'script', script, timeout, when: 'on_success', allow_failure: false }],
    image: imageResponse(spec),
    services: (spec.services ?? []).map(({ image, entrypoint, command, env, ...names }) => ({
      name: image,
      ...(aliasesOf(names).length > 0 && { alias: aliasesOf(names).join(',') }),
      ...(entrypoint && { entrypoint }),
      ...(command && { command }),
      ...(env && { variables: Object.entries(env).map(([key, value]) => variable(key, value)) }),
    })),
    artifacts: artifactsResponse(spec, format),
    cache: [],
    credentials: [],
    // The job names itself as its dependency, so that the runner downloads the inputs as that job's artifacts.
    dependencies:
      spec.inputs === undefined
        ? []
        : [{ id: number, token: reportsWith, name: 'inputs', artifacts_file: { filename: 'inputs.zip', size: 1 } }],
    hooks: [],
    features: { trace_sections: true, failure_reasons: FAILURE_REASONS },
  };
}

/**
 * Describes the files that the runner uploads. As with other runners, they are also uploaded after a failure. What
 * exactly is kept is decided when the files arrive.
 */
function artifactsResponse({ outputs }: JobSpec, format: LogFormat): object | null {
  if (outputs === undefined && format === 'plain') return null;
  const paths = [...uploadedPaths(outputs ?? []), OUTPUTS_FOLDER, ...(format === 'framed' ? [FOLDERS_FILE] : [])];
  const archive = { artifact_type: 'archive', artifact_format: 'zip', expire_in: '1 week' };
  return [{ name: 'outputs', untracked: false, paths, when: 'always', ...archive }];
}

function escaped(one: ProtocolVariable): ProtocolVariable {
  return { ...one, raw: false, value: one.value.replaceAll('$', '$$$$') };
}

function normalizeImage({ image }: Pick<JobSpec, 'image'>) {
  if (image === undefined) return null;
  return typeof image === 'string' ? { name: image } : image;
}

function imageResponse(spec: JobSpec): object | null {
  const image = normalizeImage(spec);
  if (image === null) return null;
  const { name, entrypoint, user } = { entrypoint: undefined, user: undefined, ...image };
  return {
    name,
    ...(entrypoint && { entrypoint }),
    ...(user !== undefined && { executor_opts: { docker: { user } } }),
  };
}

/**
 * Returns patterns with which a gitlab-runner uploads at least the files that `outputs` selects. They have only the
 * wildcards that mean the same to every version. The node chooses among the files that arrive.
 */
function uploadedPaths(outputs: readonly string[]): readonly string[] {
  const paths = outputs.flatMap((written) => {
    const path = namesOfPath(written).join('/') || '.';
    const patterns = (expandBraces(path) ?? []).map((one) => one.replaceAll(CHARACTER_SET, '?'));
    // The path itself is included too, because a path that exists as it is written is no pattern.
    return [path, ...patterns].map((one) => one.replaceAll(SPECIAL_CHARACTERS, '?'));
  });
  return [...new Set(paths)].filter((path) => path !== '');
}
