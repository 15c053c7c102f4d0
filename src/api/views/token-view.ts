import { z } from 'zod';
import { type JobLimits, PROJECT_SCOPES, SCOPES } from '../../access/grants.ts';
import { identifier, labelValue } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { compareText } from '../../base/text.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import { EXECUTOR_LABEL } from '../../matching/hosted-runner.ts';
import type { TokenRecord, TokenUses } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { toTime } from './job-view.ts';

export const scope = z.enum(SCOPES);

function listOf<Item extends z.ZodType>(item: Item) {
  return z.array(item).min(1).max(LIMITS.grantNames);
}

const names = listOf(
  z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._/-]{0,126}(\/\*)?$/, 'must be a name, or end with "/*" for all below it'),
);
const images = listOf(
  z
    .string()
    .max(LIMITS.imageNameLength)
    .regex(/^[A-Za-z0-9][A-Za-z0-9._:/-]*(\/\*)?$/, 'must be the name of an image, or end with "/*" for all below it')
    .refine((name) => name.includes('/'), 'must begin with a project or a registry, as docker.io/library/debian')
    .refine((name) => !/:[^/]*$/.test(name), 'must have no tag'),
);
const secretNames = listOf(
  z.string().regex(/^[A-Za-z_][A-Za-z0-9_]{0,126}\*?$/, 'must be the name of a secret, or a prefix followed by "*"'),
);
const pool = z
  .string()
  .max(LIMITS.nameLength)
  .regex(/^[A-Za-z0-9._/:+@-]+$/, 'must be a value of the label "pool"');

const limits = {
  queues: names.describe("The queues that the token's jobs may use. Default: all."),
  priority: z
    .int()
    .min(0)
    .max(LIMITS.priorityMax)
    .describe(
      "The highest priority of the token's jobs. Default: any, but a priority above 50 counts only within the project.",
    ),
  isolation: z
    .array(z.enum(ISOLATIONS))
    .min(1)
    .max(ISOLATIONS.length)
    .describe(
      "The isolation modes that the token's jobs may use. Default: `sandbox` and `image`. A `process` can reach other jobs and the data of the node.",
    ),
  images: images.describe(
    "The images that the token's jobs may use, such as `team-a/*` or `docker.io/library/debian`. Default: all.",
  ),
  secrets: secretNames.describe(
    "The secrets of the projects that the token's jobs may use, such as `CI_*`. Default: all.",
  ),
  pools: listOf(pool).describe(
    "The token's jobs run only on runners whose label `pool` has one of these values. Default: all runners.",
  ),
  access: z
    .literal('own')
    .describe('If set, the token\'s jobs cannot have `"access": "project"`. By default they can.'),
} satisfies { readonly [Name in keyof Required<JobLimits>]: z.ZodType };

/** What a token may do in some projects. */
export const grant = z
  .strictObject({
    projects: names.describe('Names of projects; `team-a/*` stands for all that begin with `team-a/`.'),
    scopes: z.array(z.enum(PROJECT_SCOPES)).min(1),
    privileged: z
      .exactOptional(z.literal(true))
      .describe(
        "Allows the token's jobs to have privileged services, which are root on their machines. Only `admin` can grant this.",
      ),
    ...z.strictObject(limits).exactPartial().shape,
  })
  .meta({ title: 'Grant' });

/** The settings of a token for hosted runners, which are not members of the cluster. */
export const runnerTerms = z.strictObject({
  protocol: z.literal('gitlab').describe('The protocol of gitlab-runner.'),
  labels: z
    .record(identifier, labelValue)
    .refine((labels) => Object.keys(labels).length <= LIMITS.labels, `at most ${LIMITS.labels} labels`)
    .refine(
      (labels) => !Object.hasOwn(labels, EXECUTOR_LABEL),
      `the label "${EXECUTOR_LABEL}" follows from the protocol`,
    )
    .default({})
    .describe('Labels of these runners, besides those of their machines.'),
  maxJobs: z
    .int()
    .min(1)
    .max(LIMITS.hostedRunnerJobs)
    .default(LIMITS.hostedRunnerJobs)
    .describe('The maximum number of concurrent jobs of each runner.'),
  waitMs: z
    .int()
    .min(0)
    .max(LIMITS.hostedWaitMaxMs)
    .default(2000)
    .describe('How long a request for a job waits for one, in milliseconds.'),
});

/** The settings of a token with which the workers of a pool register. */
export const workerTerms = z.strictObject({
  pool: pool.describe("The value of the workers' label `pool`."),
  projects: z
    .exactOptional(names)
    .describe(
      'The projects whose jobs the workers run; `team-a/*` stands for all that begin with `team-a/`. Default: all.',
    ),
  uses: z
    .exactOptional(z.int().min(1))
    .describe('How many workers may ever register with the token. Default: any number.'),
});

const countedTerms = z.object({
  ...workerTerms.shape,
  used: count.describe('The number of workers that have ever registered with the token.'),
  present: count.describe('The number of those workers that the cluster still knows.'),
});

export const tokenView = z
  .object({
    id: z.string(),
    name: z.string(),
    scopes: z.array(scope),
    grants: z
      .exactOptional(z.array(grant))
      .describe('The permissions of the token in specific projects. Absent if it has none.'),
    expiresAt: time.nullable(),
    runners: z.exactOptional(runnerTerms).describe('Present if the token is for hosted runners only.'),
    workers: z.exactOptional(countedTerms).describe('Present if the token can only register workers.'),
  })
  .meta({ id: 'Token' });
export type TokenView = Wire<typeof tokenView>;

export const callerView = z
  .object({
    id: z
      .string()
      .nullable()
      .describe("The id of the caller's token; null if the caller is a job, or if the cluster needs no token."),
    name: z.string(),
    scopes: z.array(scope).describe('The permissions of the caller in the whole cluster.'),
    grants: z.array(grant).describe('The permissions of the caller in specific projects.'),
    defaultProject: z.string().describe("The project of the caller's requests that specify none."),
    expiresAt: time.nullable(),
  })
  .meta({ id: 'Caller' });
export type CallerView = Wire<typeof callerView>;

const secret = z.string().describe('The value of the token. It is returned only once.');

export const createdToken = z.object({ ...tokenView.shape, token: secret }).meta({ id: 'CreatedToken' });
export type CreatedToken = Wire<typeof createdToken>;

export const tokenUsesView = z
  .object({
    schedules: z
      .array(z.object({ project: z.string(), name: z.string() }))
      .describe('The schedules whose jobs would be refused.'),
    gitlabConnections: z.array(z.string()).describe('The GitLab connections that would request no further jobs.'),
    repositories: z.array(z.string()).describe('The connected repositories that would start no further pipelines.'),
    pipelines: z.array(z.string()).describe('The pipelines that would start no further jobs until they are resumed.'),
    runners: z.array(z.string()).describe('Hosted runners and workers that would lose their jobs and get no others.'),
  })
  .meta({ id: 'TokenUses' });
export type TokenUsesView = Wire<typeof tokenUsesView>;

export const createdJoinToken = z
  .object({ token: secret, uses: z.int(), expiresAt: time })
  .meta({ id: 'CreatedJoinToken' });
export type CreatedJoinToken = Wire<typeof createdJoinToken>;

export const invitation = z
  .object({
    ...createdJoinToken.shape,
    command: z.string().describe('The command to run on the new machine.'),
  })
  .meta({ id: 'Invitation' });
/** A join token, and the command with which another machine uses it to become a member. */
export type InvitationView = Wire<typeof invitation>;

export function toTokenUsesView({ schedules, ofLayers, runners }: TokenUses): TokenUsesView {
  const namesIn = (wanted: TokenUses['ofLayers'][number]['field']): string[] =>
    ofLayers.flatMap(({ field, name }) => (field === wanted ? [name] : [])).toSorted();
  return {
    schedules: schedules
      .map(({ spec, name }) => ({ project: spec.project ?? DEFAULT_NAME, name }))
      .toSorted((a, b) => compareText(a.project, b.project) || compareText(a.name, b.name)),
    gitlabConnections: namesIn('gitlabConnections'),
    repositories: namesIn('repositories'),
    pipelines: namesIn('pipelines'),
    runners: runners.flatMap(({ id, state }) => (state === 'lost' ? [] : [id])).toSorted(),
  };
}

/** Orders tokens by name, and then by id. */
export function compareTokens(a: TokenRecord, b: TokenRecord): number {
  return compareText(a.name, b.name) || compareText(a.id, b.id);
}

export function toTokenView({ id, name, scopes, grants, expiresAt, runners, workers }: TokenRecord): TokenView {
  return {
    id,
    name,
    scopes: [...scopes],
    ...(grants && { grants }),
    expiresAt: expiresAt === null ? null : toTime(expiresAt),
    ...(runners && { runners }),
    ...(workers && { workers }),
  };
}
