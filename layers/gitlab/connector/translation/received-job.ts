import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { checkFields } from './field-support.ts';

// These schemas describe a job as a GitLab server sends it. `JOB_FIELDS` also has the fields that are not used here.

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
export type ReceivedVariable = z.output<typeof variable>;

const when = text.transform((value) => value || 'on_success').pipe(z.enum(['on_success', 'on_failure', 'always']));

const step = z.object({ name: text, script: texts });
const hook = z.object({ name: z.enum(['pre_get_sources_script', 'post_get_sources_script']), script: texts });

const gitInfo = z.object({
  repo_url: text,
  repo_object_format: text,
  ref: text,
  sha: text,
  refspecs: texts,
  protected: z.boolean().nullish(),
  depth: z
    .int()
    .nullish()
    .transform((value) => value ?? 0),
});

const artifact = z.object({
  name: text,
  untracked: flag,
  paths: texts,
  exclude: texts,
  when,
  expire_in: text,
  artifact_type: text,
  artifact_format: text.pipe(z.enum(['', 'zip', 'gzip', 'raw'])),
});

const cache = z.object({ key: text, paths: texts, untracked: flag, policy: text, when, fallback_keys: texts });

const dependency = z.object({
  id: z.int().positive(),
  name: text,
  token: text,
  artifacts_file: z.object({ filename: text, size: z.number().nullish() }).nullish(),
});
export type ReceivedDependency = z.output<typeof dependency>;

const docker = z.object({ user: z.union([z.string(), z.int()]).nullish(), platform: text });
const image = z.object({
  name: text,
  entrypoint: texts,
  executor_opts: z.object({ docker: docker.nullish() }).nullish(),
});
export type ReceivedImage = z.output<typeof image>;

const service = z.object({ ...image.shape, alias: text, command: texts, variables: listOf(variable) });

/** The fields that are needed to report on a job, even on one whose other fields cannot be read. */
export const jobHandle = z.object({
  id: z.int().positive(),
  token: z.string().min(1).max(LIMITS.gitlabTokenLength),
});

export const jobSchema = z.object({
  ...jobHandle.shape,
  job_info: z.object({ name: text, project_id: z.int().nullish() }).nullish(),
  git_info: gitInfo.nullish(),
  runner_info: z.object({ timeout: z.number().positive().nullish() }).nullish(),
  variables: listOf(variable),
  steps: listOf(step),
  hooks: listOf(hook),
  image: image.nullish(),
  services: listOf(service),
  artifacts: listOf(artifact),
  cache: listOf(cache),
  dependencies: listOf(dependency),
  credentials: listOf(z.object({ type: text, url: text, username: text, password: text })),
  features: z.object({ failure_reasons: texts, token_mask_prefixes: texts }).nullish(),
});
export type ReceivedJob = z.output<typeof jobSchema> & { readonly warnings: readonly string[] };

/** Returns the failure reasons that the server knows, even if the other fields of the job cannot be read. */
export function failureReasonsOf(description: unknown): readonly string[] {
  return jobSchema.pick({ features: true }).safeParse(description).data?.features?.failure_reasons ?? [];
}

/**
 * Parses the description of a job.
 * @throws Rejection `invalidRequest` if it has an unknown form or a field that is refused.
 */
export function readJob(description: unknown): ReceivedJob {
  const warnings = checkFields(description);
  const read = jobSchema.safeParse(description);
  if (read.success) return { ...read.data, warnings };
  const [issue] = read.error.issues;
  const where = `${issue?.path.join('.')}: ${issue?.message}`;
  throw new Rejection('invalidRequest', `the server describes the job in an unknown way (${where})`);
}
