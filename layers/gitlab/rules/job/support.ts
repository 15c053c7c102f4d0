// This module lists what the cluster does with each variable that gitlab-runner reads. docs/reference/gitlab-jobs.md is
// generated from it.

/**
 * How the cluster treats a feature of gitlab-runner:
 * - `supported`: it works as with gitlab-runner.
 * - `no effect`: the result of the job is the same without it.
 * - `warning`: it is ignored, and the log of the job names it.
 * - `refused`: the job fails without running, and its log names it.
 */
export type SupportState = 'supported' | 'no effect' | 'warning' | 'refused';

export interface Support {
  readonly state: SupportState;
  /** The state in jobs of `quorate pipeline`, if it is another one. */
  readonly inPipelines?: SupportState;
  /** A difference from gitlab-runner, or the reason for the state. Messages end with it. */
  readonly note?: string;
}

export const SUPPORTED = { state: 'supported' } as const;

export function noEffect(note: string): Support {
  return { state: 'no effect', note };
}

const NOT_FETCHED = {
  state: 'supported',
  inPipelines: 'warning',
  note: 'pipelines take the repository from your clone',
} as const;
const TRANSFER = noEffect('the cluster transfers, compresses and retries by itself');

/** The variables that gitlab-runner reads. A name that ends with `*` stands for all others that begin like it. */
export const READ_VARIABLES = {
  AFTER_SCRIPT_IGNORE_ERRORS: SUPPORTED,
  ARCHIVER_STAGING_DIR: TRANSFER,
  ARTIFACT_COMPRESSION_LEVEL: TRANSFER,
  ARTIFACT_DOWNLOAD_ATTEMPTS: TRANSFER,
  CACHE_CHUNK_SIZE: TRANSFER,
  CACHE_COMPRESSION_FORMAT: TRANSFER,
  CACHE_COMPRESSION_LEVEL: TRANSFER,
  CACHE_CONCURRENCY: TRANSFER,
  CACHE_FALLBACK_KEY: SUPPORTED,
  CACHE_MAX_UPLOADED_ARCHIVE_SIZE: { state: 'warning', note: 'the storage of the project limits its caches' },
  CACHE_REQUEST_TIMEOUT: TRANSFER,
  CACHE_TRANSFER_BUFFER_SIZE: TRANSFER,
  CI_DEBUG_SERVICES: { state: 'warning', note: 'the output of a service is shown only if it does not start' },
  CI_DEBUG_TRACE: SUPPORTED,
  DOCKER_AUTH_CONFIG: {
    state: 'supported',
    inPipelines: 'warning',
    note: 'only jobs of servers pull images with it, and only with its `auths`',
  },
  EXECUTOR_JOB_SECTION_ATTEMPTS: noEffect('a job runs again if its machine is lost'),
  'FASTZIP_*': TRANSFER,
  FF_DISABLE_UMASK_FOR_DOCKER_EXECUTOR: {
    state: 'supported',
    note: 'the default is `true`. With `false`, every user of a job in an image can change the checkout',
  },
  FF_ENABLE_BASH_EXIT_CODE_CHECK: SUPPORTED,
  FF_ENABLE_JOB_CLEANUP: noEffect('the folder of every job is deleted'),
  FF_GIT_URLS_WITHOUT_TOKENS: noEffect('the URL of the repository never has the token'),
  FF_NETWORK_PER_BUILD: noEffect('a job and its services always have a network of their own'),
  FF_USE_DIRECT_DOWNLOAD: TRANSFER,
  FF_USE_FASTZIP: TRANSFER,
  FF_USE_NEW_BASH_EVAL_STRATEGY: noEffect('steps always run in a subshell'),
  'FF_*': { state: 'warning', note: 'this feature flag of gitlab-runner has no counterpart' },
  GET_SOURCES_ATTEMPTS: SUPPORTED,
  GIT_CHECKOUT: SUPPORTED,
  GIT_CLEAN_FLAGS: { state: 'supported', inPipelines: 'no effect', note: 'every job starts in an empty folder' },
  GIT_CLONE_EXTRA_FLAGS: { state: 'warning', note: 'the repository is fetched; use GIT_FETCH_EXTRA_FLAGS' },
  GIT_CLONE_PATH: { state: 'supported', note: 'it must begin with $CI_BUILDS_DIR/, not with /builds/' },
  GIT_DEPTH: SUPPORTED,
  GIT_FETCH_EXTRA_FLAGS: NOT_FETCHED,
  GIT_LFS_SKIP_SMUDGE: NOT_FETCHED,
  GIT_STRATEGY: { state: 'supported', note: '`clone` is like `fetch`, and `none` like `empty`' },
  GIT_SUBMODULE_DEPTH: SUPPORTED,
  GIT_SUBMODULE_FORCE_HTTPS: { ...NOT_FETCHED, inPipelines: 'no effect' },
  GIT_SUBMODULE_PATHS: SUPPORTED,
  GIT_SUBMODULE_STRATEGY: SUPPORTED,
  GIT_SUBMODULE_UPDATE_FLAGS: NOT_FETCHED,
  'KUBERNETES_*': {
    state: 'warning',
    note: 'jobs do not run on Kubernetes; in pipelines, requests and limits apply after `quorate project set NAME --declared-sizes use`',
  },
  RESTORE_CACHE_ATTEMPTS: TRANSFER,
  RUNNER_AFTER_SCRIPT_TIMEOUT: { state: 'supported', note: 'the image needs `sleep`' },
  RUNNER_GENERATE_ARTIFACTS_METADATA: { state: 'warning', note: 'artifacts get no statement of provenance' },
  RUNNER_SCRIPT_TIMEOUT: { state: 'supported', note: 'the image needs `sleep`; the exit code is 124' },
  SECRETS_RETRIEVAL_ATTEMPTS: noEffect('jobs with `secrets` are refused'),
  SLSA_PROVENANCE_SCHEMA_VERSION: noEffect('artifacts get no statement of provenance'),
  TRANSFER_METER_FREQUENCY: TRANSFER,
} as const satisfies Readonly<Record<string, Support>>;

/** Returns the entry of a table for a name: its own, or else the first whose prefix matches. */
export function supportOf(table: Readonly<Record<string, Support>>, name: string): Support | undefined {
  if (Object.hasOwn(table, name)) return table[name];
  return Object.entries(table).find(([key]) => key.endsWith('*') && name.startsWith(key.slice(0, -1)))?.[1];
}
