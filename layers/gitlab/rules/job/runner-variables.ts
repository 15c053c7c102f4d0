// This module defines the variables that a runner adds to those of a job.
import type { CiJob } from './ci-job.ts';
import { type Support, SUPPORTED } from './support.ts';
import { type CiVariable, Variables } from './variables.ts';

type Job = Pick<CiJob, 'identities' | 'image' | 'machine' | 'timeoutMs'>;

/** The variables that are known only where the job runs. The script sets them, and the job cannot override them. */
const OF_SCRIPT = [
  'CI_BUILDS_DIR',
  'CI_PROJECT_DIR',
  'CI_RUNNER_EXECUTABLE_ARCH',
  'GITLAB_ENV',
  'RUNNER_TEMP_PROJECT_DIR',
] as const;

/** The version of gitlab-runner whose behaviour is the specification. */
export const RUNNER_VERSION = '19.4.0';

const NOT_UNIQUE = { state: 'supported', note: 'always 0; use CI_JOB_ID for names that must be unique' } as const;

/** The variables that the runner sets. docs/reference/gitlab-jobs.md is generated from this table. */
export const SET_VARIABLES = {
  CI_BUILDS_DIR: SUPPORTED,
  CI_CONCURRENT_ID: NOT_UNIQUE,
  CI_CONCURRENT_PROJECT_ID: NOT_UNIQUE,
  CI_DISPOSABLE_ENVIRONMENT: SUPPORTED,
  CI_JOB_IMAGE: SUPPORTED,
  CI_JOB_STATUS: SUPPORTED,
  CI_JOB_TIMEOUT: SUPPORTED,
  CI_PROJECT_DIR: SUPPORTED,
  CI_RUNNER_EXECUTABLE_ARCH: { state: 'supported', note: 'empty if the image has no `uname`' },
  CI_RUNNER_VERSION: { state: 'supported', note: 'the version of gitlab-runner that the cluster follows' },
  CI_SERVER: SUPPORTED,
  CI_SHARED_ENVIRONMENT: SUPPORTED,
  GITLAB_ENV: SUPPORTED,
  RUNNER_TEMP_PROJECT_DIR: SUPPORTED,
} as const satisfies Readonly<Record<string, Support>>;

/**
 * The variables that stay unset, because they describe gitlab-runner itself or a setting of it that the cluster lacks.
 */
export const UNSET_VARIABLES = [
  'CI_BUILD_NETWORK_NAME',
  'CI_RUNNER_REVISION',
  'CI_SERVER_TLS_CERT_FILE',
  'CI_SERVER_TLS_KEY_FILE',
] as const;

/** Returns the keys of all variables that a runner may set. */
export function runnerKeys(): readonly string[] {
  return Object.keys(SET_VARIABLES);
}

/**
 * Returns placeholders for the variables that the script sets. References to them stay unexpanded, like those to files.
 */
export function variablesOfScript(identities: readonly string[]): readonly CiVariable[] {
  return [...OF_SCRIPT, ...identities].map((key) => ({ key, value: '', file: true }));
}

/** Returns the given variables together with those of the runner. They expand by the rules of a runner. */
export function withRunnerVariables(given: readonly CiVariable[], job: Job): Variables {
  const isShared = job.image === null && job.machine === 'shared';
  const defaults = {
    CI_CONCURRENT_ID: '0',
    CI_CONCURRENT_PROJECT_ID: '0',
    CI_DISPOSABLE_ENVIRONMENT: isShared ? null : 'true',
    CI_JOB_IMAGE: job.image && new Variables(given, 'runner').expandKnown(job.image.name),
    CI_JOB_STATUS: 'running',
    CI_JOB_TIMEOUT: String(Math.floor(job.timeoutMs / 1000)),
    CI_RUNNER_VERSION: RUNNER_VERSION,
    CI_SERVER: 'yes',
    CI_SHARED_ENVIRONMENT: isShared ? 'true' : null,
  } satisfies Record<Exclude<keyof typeof SET_VARIABLES, (typeof OF_SCRIPT)[number]>, string | null>;
  const own = Object.entries(defaults).flatMap(([key, value]) => (value === null ? [] : { key, value }));
  return new Variables([...own, ...given, ...variablesOfScript(Object.keys(job.identities))], 'runner');
}
