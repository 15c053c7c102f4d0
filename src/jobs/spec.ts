import { z } from 'zod';
import { secretNames } from '../access/secret.ts';
import {
  envVariablesSchema,
  givenTime,
  groupReference,
  identifier,
  jobReference,
  stringParsedBy,
  wellFormed,
  commandWords,
  labelValue,
  shortText,
} from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { expandSizeUnit, formatDuration, parseDuration, parseSize } from '../base/units.ts';
import { parseConstraint } from '../resources/constraint.ts';
import { cachesSchema } from './caches.ts';
import { inputsSchema, outputsSchema, relativePath } from './files.ts';
import { isolationFields } from './isolation.ts';
import { reuseSchema } from './reuse-schema.ts';

/**
 * The job spec of the API, as clients write it. It is validated once at the API boundary; the rest of the code trusts
 * the type and takes its numbers from `planOf`.
 */

function duration(minMs: number, maxMs: number) {
  const message = `must be from ${formatDuration(minMs)} to ${formatDuration(maxMs)}`;
  return stringParsedBy(parseDuration, (ms) => (ms < minMs || ms > maxMs ? message : null));
}

const pause = duration(0, LIMITS.timeoutMaxMs);
const timeLimit = duration(1, LIMITS.timeoutMaxMs);
const sizeText = z.string().overwrite(expandSizeUnit).pipe(stringParsedBy(parseSize));
const size = z
  .union([z.int().nonnegative(), sizeText], 'must be bytes or a size such as "512MiB" or "512M"')
  .meta({ title: 'Size' });
const SIZE = 'Bytes, or a size: `512MiB` or `512Mi` is 512 × 2^20 bytes, `512MB` or `512M` is 512 × 10^6.';

export const resourcesSchema = z.strictObject({
  cpu: z
    .number()
    .nonnegative()
    .max(100_000)
    .optional()
    .describe('Number of processors. Fractions are allowed; use 0 for jobs that only wait.'),
  memory: size.optional().describe(SIZE),
  gpu: z.int().nonnegative().max(100_000).optional(),
  disk: size.optional().describe(SIZE),
  custom: z
    .record(identifier, z.number().nonnegative().max(1_000_000_000))
    .refine((custom) => Object.keys(custom).length <= LIMITS.customResources, `at most ${LIMITS.customResources} kinds`)
    .optional()
    .describe('Amounts of custom resources, by the names that the runners declare.'),
});

const TOO_LITTLE = `must be at least ${LIMITS.memoryLimitMinBytes / 2 ** 20}MiB: no program starts with less`;
const memoryLimit = z.union([
  z.int().min(LIMITS.memoryLimitMinBytes, TOO_LITTLE),
  z
    .string()
    .overwrite(expandSizeUnit)
    .pipe(stringParsedBy(parseSize, (bytes) => (bytes < LIMITS.memoryLimitMinBytes ? TOO_LITTLE : null))),
]);

export const attemptLimitsSchema = z.strictObject({
  memory: memoryLimit.optional().describe(`${SIZE} An attempt that needs more fails with the reason \`outOfMemory\`.`),
  cpu: z
    .number()
    .min(0.01)
    .max(100_000)
    .optional()
    .describe('The maximum number of processors, even if others are idle. Fractions are allowed.'),
  processes: z
    .int()
    .min(1)
    .max(LIMITS.jobProcessesMax)
    .optional()
    .describe('The maximum number of concurrent processes and threads.'),
});

const backoffSchema = z.strictObject({
  initial: pause.optional(),
  factor: z.number().min(1).max(100).optional(),
  max: pause.optional(),
});

export const retryPolicySchema = z
  .strictObject({
    max: z
      .int()
      .min(0)
      .max(LIMITS.retryMax)
      .optional()
      .describe('Maximum number of further attempts after failed or timed-out ones.'),
    on: z
      .array(z.enum(['failed', 'timedOut']))
      .optional()
      .describe('Which outcomes are retried. Default: both.'),
    exitCodes: z
      .array(z.int().min(0).max(255))
      .max(256)
      .optional()
      .describe('Only these exit codes are retried. Default: all.'),
    backoff: backoffSchema
      .optional()
      .describe('Duration between attempts: `initial`, multiplied by `factor` for each further one, up to `max`.'),
    lostMax: z
      .int()
      .min(0)
      .max(LIMITS.retryMax)
      .optional()
      .describe('Maximum number of further attempts after ones that were lost with their machine.'),
    maxMemory: size
      .optional()
      .describe(
        "A size. An attempt that runs out of memory is retried with twice as much, up to this size, whatever `max` says. Default: the queue's `retryMemory`.",
      ),
  })
  .meta({ title: 'RetryPolicy' });

const retrySchema = z.union([z.literal('never'), retryPolicySchema], {
  error: `must be "never" or an object with any of ${Object.keys(retryPolicySchema.shape).join(', ')}`,
});

export const dependencyEnd = z.enum(['succeeded', 'failed', 'finished']);
export const dependencyOn = dependencyEnd
  .optional()
  .describe(
    'The final state that the dependency must reach. `failed`: any except `succeeded`. `finished`: any. Default: `succeeded`.',
  );
export const dependencySchema = z
  .strictObject({
    job: jobReference.describe('The id of the job to wait for.'),
    on: dependencyOn,
  })
  .meta({ title: 'Dependency' });

export const labelsSchema = z
  .record(identifier, labelValue)
  .refine((labels) => Object.keys(labels).length <= LIMITS.labels, `at most ${LIMITS.labels} labels`);

export const jobSpecSchema = z.strictObject({
  command: commandWords.describe(
    'The program and its arguments. They are not passed to a shell: write `["sh", "-c", "…"]` to use one. Only jobs with an `image` can leave it empty, which runs what the image defines.',
  ),
  ...isolationFields,
  name: shortText.min(1).optional().describe('A display name; need not be unique.'),
  project: identifier
    .optional()
    .describe("The project of the job. Default: the project of a team's token, or else `default`."),
  queue: identifier.optional().describe('The queue that the job waits in. Default: `default`.'),
  labels: labelsSchema.optional().describe('Labels by which lists of jobs and events can be filtered.'),
  env: envVariablesSchema
    .optional()
    .describe('Environment variables, in addition to `PATH`, `HOME` and the others that every job gets.'),
  baseEnv: z
    .enum(['usual', 'none'])
    .optional()
    .describe(
      'With `none`, the job gets no variables except `env` and its secrets, and `PATH` if these do not set it.',
    ),
  commandLine: z
    .boolean()
    .optional()
    .describe('Appends the `quorate` command of the node to the PATH of the job, also in a sandbox or an image.'),
  access: z
    .enum(['own', 'project'])
    .optional()
    .describe(
      "What the token in the job's environment may do. `own`, the default: submit and follow children. `project`: also upload files, use names, images and secrets, and start pipelines and test runs in the job's project, as far as its submitter may.",
    ),
  secrets: secretNames
    .optional()
    .describe("Names of secrets of the job's project. They are set in its environment and masked in its log."),
  workdir: relativePath.optional().describe('The directory that the job starts in, relative to its work folder.'),
  stdin: wellFormed.optional().describe("The contents of the job's standard input. Default: empty."),
  inputs: inputsSchema.optional().describe("The files in the job's work folder when it starts."),
  outputs: outputsSchema
    .optional()
    .describe('Paths and patterns of the files to keep from the work folder, for example `reports/*.xml`.'),
  caches: cachesSchema
    .optional()
    .describe('Folders that are restored from earlier jobs of the same project, and stored for later ones.'),
  logTransfers: z
    .boolean()
    .optional()
    .describe(
      "Adds lines to the job's standard output that say which caches were found, and what was stored, with sizes and times. A job with neither `inputs` nor `caches` gets no such lines.",
    ),
  reuse: reuseSchema
    .optional()
    .describe(
      'If an equal job of the project has succeeded, the job does not run, and gets the outputs and the log of that one. It runs in a sandbox unless it has an `image` or a `system`.',
    ),
  resources: resourcesSchema.optional().describe('The resources that the job needs. Default: one processor.'),
  limits: attemptLimitsSchema
    .optional()
    .describe(
      'Limits for all processes of the job together. Without `memory`, the queue decides whether the memory in `resources` is a limit.',
    ),
  constraints: z
    .array(stringParsedBy(parseConstraint))
    .max(LIMITS.constraints)
    .optional()
    .describe('Conditions on the labels of a runner, for example `os == linux`. All must be true.'),
  avoidRunners: z
    .array(identifier)
    .max(LIMITS.constraints)
    .optional()
    .describe(
      'The ids of runners to avoid, as in `attempts`. The job does not run on them, unless no other runner could run it when it is submitted.',
    ),
  priority: z
    .int()
    .min(0)
    .max(LIMITS.priorityMax)
    .optional()
    .describe(`The priority of the job, from 0 to ${LIMITS.priorityMax}; higher priorities run first.`),
  timeout: timeLimit.optional().describe('A duration: how long one attempt may run.'),
  idleTimeout: duration(1000, LIMITS.timeoutMaxMs)
    .optional()
    .describe('A duration of at least `1s`: how long an attempt may run without writing to stdout or stderr.'),
  cancelGracePeriod: duration(0, LIMITS.cancelGraceMaxMs)
    .optional()
    .describe('A duration of at most `1h`: the time between TERM and KILL when the job is cancelled. Default: `5s`.'),
  queueTimeout: timeLimit
    .optional()
    .describe('A duration: how long the job may wait in the queue before it is `expired`.'),
  notBefore: givenTime
    .optional()
    .describe('The job is not queued before this time, which must include an offset from UTC.'),
  dependsOn: z
    .array(dependencySchema)
    .max(LIMITS.dependencies)
    .refine((all) => new Set(all.map(({ job }) => job)).size === all.length, 'must not list a job twice')
    .optional()
    .describe(
      'Jobs that have to be final first. If one of them ends in another state than `on` asks for, this job is cancelled.',
    ),
  group: groupReference.optional().describe('The id of an open group to add the job to.'),
  parent: jobReference
    .optional()
    .describe(
      'The id of the parent job, whose cancellation also cancels this job. Default for submissions from inside a job: that job.',
    ),
  awaitedBy: jobReference
    .optional()
    .describe(
      'The id of a job that waits for this one, and lends its processors meanwhile, as a parent does. Requires `jobs:write` in its project. A job that has ended is ignored.',
    ),
  detach: z.boolean().optional().describe('Keeps the job running when its parent is cancelled.'),
  resourceGroup: identifier
    .optional()
    .describe('Of all jobs of a project with the same resource group, only one is queued or running at a time.'),
  retry: retrySchema
    .optional()
    .describe('When the job is retried. With `never`, it has at most one attempt, even if its machine is lost.'),
  infeasible: z
    .enum(['wait', 'refuse'])
    .optional()
    .describe(
      'What to do when no runner of the cluster could ever run the job, even an idle one: let it `wait`, the default, or `refuse` it.',
    ),
  retention: duration(1000, LIMITS.retentionMaxMs)
    .optional()
    .describe('A duration from `1s` to `365d`: how long the job is kept once it is final. Default: `7d`.'),
  outputsRetention: duration(1000, LIMITS.retentionMaxMs)
    .optional()
    .describe(
      "A duration, after which the job's outputs are the first to be deleted when space runs out. A bucket keeps them for 7 more days. Default and maximum: `retention`.",
    ),
});
z.globalRegistry.add(jobSpecSchema, { title: 'JobSpec' });

export type JobSpec = z.infer<typeof jobSpecSchema>;
