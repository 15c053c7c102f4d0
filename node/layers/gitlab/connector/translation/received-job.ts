import { z } from 'zod';
import { LIMITS } from '../../../../../src/base/limits.ts';

/** What a GitLab server sends to describe a job. Fields that are not used here are ignored. */

const text = z
  .string()
  .nullish()
  .transform((value) => value ?? '');
const flag = z
  .boolean()
  .nullish()
  .transform((value) => value ?? false);
const texts = z
  .array(z.string())
  .nullish()
  .transform((value) => value ?? []);

function listOf<Item extends z.ZodType>(item: Item) {
  return z
    .array(item)
    .nullish()
    .transform((value) => value ?? []);
}

const variable = z.object({ key: z.string(), value: text, public: flag, masked: flag, file: flag, raw: flag });
export type Variable = z.output<typeof variable>;

const step = z.object({
  name: text,
  script: texts,
  when: z.enum(['on_success', 'on_failure', 'always']).catch('on_success'),
  allow_failure: flag,
});
export type Step = z.output<typeof step>;

const gitInfo = z.object({
  repo_url: text,
  ref: text,
  sha: text,
  refspecs: texts,
  depth: z
    .int()
    .nullish()
    .transform((value) => value ?? 0),
});
export type GitInfo = z.output<typeof gitInfo>;

const artifact = z.object({
  name: text,
  untracked: flag,
  paths: texts,
  exclude: texts,
  when: z.enum(['on_success', 'on_failure', 'always']).nullish().catch('on_success'),
  expire_in: text,
  artifact_type: text,
  artifact_format: text,
});

const dependency = z.object({
  id: z.int().positive(),
  name: text,
  token: text,
  artifacts_file: z.object({ filename: text, size: z.number().nullish() }).nullish(),
});
export type Dependency = z.output<typeof dependency>;

const service = z.object({
  name: z.string(),
  alias: text,
  entrypoint: texts,
  command: texts,
  variables: listOf(variable),
});

/** What is needed to report on a job, also on one that cannot be read otherwise. */
export const jobHandle = z.object({
  id: z.int().positive(),
  token: z.string().min(1).max(LIMITS.gitlabTokenLength),
});

export const receivedJob = z.object({
  ...jobHandle.shape,
  job_info: z.object({ name: text }).nullish(),
  git_info: gitInfo.nullish(),
  runner_info: z.object({ timeout: z.number().positive().nullish() }).nullish(),
  variables: listOf(variable),
  steps: listOf(step),
  image: z.object({ name: text, entrypoint: texts }).nullish(),
  services: listOf(service),
  artifacts: listOf(artifact),
  dependencies: listOf(dependency),
  credentials: listOf(z.object({ type: text, url: text, username: text, password: text })),
  features: z.object({ failure_reasons: texts }).nullish(),
});
export type ReceivedJob = z.output<typeof receivedJob>;
