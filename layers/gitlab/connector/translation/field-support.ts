// This file says what the cluster does with each field of a server's job. docs/reference/gitlab-jobs.md is generated
// from it.
import { isObject } from '../../../../src/base/checks.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/text.ts';
import { noEffect, type Support, SUPPORTED, supportOf } from '../../rules/job/support.ts';

const INFORMATION = noEffect('it only informs the runner');
const BY_NAME = noEffect('as for gitlab-runner, only the name after_script makes a step special');

function supportedFields(prefix: string, fields: string): Record<string, Support> {
  return Object.fromEntries(fields.split(' ').map((field) => [prefix + field, SUPPORTED]));
}

function imageFields(prefix: string): Record<string, Support> {
  return {
    ...supportedFields(prefix, 'name entrypoint'),
    [`${prefix}executor_opts.docker.platform`]: {
      state: 'supported',
      note: 'it selects machines; nothing is emulated',
    },
    [`${prefix}executor_opts.kubernetes`]: { state: 'warning', note: 'jobs do not run on Kubernetes' },
    [`${prefix}ports`]: noEffect('there is no web terminal'),
    [`${prefix}pull_policy`]: { state: 'warning', note: 'the cluster decides when it looks for a newer image' },
  };
}

/**
 * The support for each field, by its path. The entries of a list have the path of the list. A name that ends with `*`
 * stands for all other fields with that prefix.
 */
export const JOB_FIELDS: Readonly<Record<string, Support>> = {
  ...supportedFields('', 'id token'),
  allow_git_fetch: noEffect('every job starts in an empty folder'),
  ...supportedFields('artifacts.', 'name paths exclude untracked when artifact_type artifact_format expire_in'),
  ...supportedFields('cache.', 'key paths untracked policy when fallback_keys'),
  ...supportedFields('credentials.', 'type url username password'),
  ...supportedFields('dependencies.', 'id name token artifacts_file'),
  ...supportedFields('features.', 'failure_reasons token_mask_prefixes'),
  'features.*': INFORMATION,
  ...supportedFields('git_info.', 'repo_url repo_object_format ref sha refspecs depth protected'),
  'git_info.*': INFORMATION,
  ...supportedFields('hooks.', 'name script'),
  ...imageFields('image.'),
  'image.executor_opts.docker.user': SUPPORTED,
  inputs: { state: 'refused', note: 'use variables instead' },
  ...supportedFields('job_info.', 'name project_id'),
  'job_info.*': INFORMATION,
  policy_options: INFORMATION,
  run: { state: 'refused', note: 'use script instead' },
  'runner_info.timeout': SUPPORTED,
  'runner_info.*': INFORMATION,
  secrets: { state: 'refused', note: 'use masked variables, or id_tokens and a client in the script' },
  ...imageFields('services.'),
  ...supportedFields('services.', 'alias command variables'),
  'services.executor_opts.docker.user': { state: 'warning', note: 'the user of the image is used' },
  ...supportedFields('steps.', 'name script'),
  'steps.allow_failure': BY_NAME,
  'steps.timeout': noEffect('as for gitlab-runner, only the timeout of the job counts'),
  'steps.when': BY_NAME,
  suspend_options: { state: 'warning', note: 'the folder of every job is deleted' },
  ...supportedFields('variables.', 'key value public masked file raw'),
};

const UNKNOWN = { state: 'warning', note: 'this version of Quorate does not know it' } as const;

/**
 * Checks the fields that a job sets against `JOB_FIELDS`.
 * @returns Warnings about the fields that are set and ignored.
 * @throws Rejection `invalidRequest` for an unsupported field without which the job would do something else.
 */
export function checkFields(job: unknown): readonly string[] {
  return Array.from(new Map(fieldsOf(job, '')), ([path, { state, note }]) => {
    if (state === 'refused') throw new Rejection('invalidRequest', `${path} is not supported: ${note}`);
    return state === 'warning' ? `${shorten(path)} is ignored: ${note}` : [];
  }).flat();
}

function* fieldsOf(value: unknown, prefix: string): Generator<readonly [string, Support], void> {
  for (const item of [value].flat()) {
    for (const [key, inner] of Object.entries(isObject(item) ? item : {})) {
      if (isEmpty(inner)) continue;
      const path = prefix + key;
      const support = supportOf(JOB_FIELDS, path);
      const hasFields = support === undefined && Object.keys(JOB_FIELDS).some((one) => one.startsWith(`${path}.`));
      if (hasFields) yield* fieldsOf(inner, `${path}.`);
      else yield [path, support ?? UNKNOWN];
    }
  }
}

/** Returns whether a field counts as not set. Servers send `run` as JSON in a string, which is then `[]` or `null`. */
function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (isObject(value)) return Object.values(value).every((inner) => !inner);
  return !value || value === '[]' || value === 'null';
}
