import { z } from 'zod';
import { projectField, time } from '../../../src/api/fields/fields.ts';
import type { Wire } from '../../../src/api/fields/wire.ts';
import { toTime } from '../../../src/api/views/job-view.ts';
import { identifier, shortText, textWithoutNul } from '../../../src/base/fields.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { jobSpecSchema } from '../../../src/jobs/spec.ts';
import { FORGES, nameOfRepository, type Repository } from '../rules/forges/repository.ts';
import { EVENT_CAUSES, EVENT_ENDS, type RepositoryEvent } from '../rules/forges/repository-event.ts';
import type { Deployment } from '../rules/pipelines/deployment.ts';
import type { ClusterState } from '../../../src/state/index.ts';
import { problemOfRepository } from '../state/repository-problem.ts';

const text = z.string().nullable();

/** Returns a schema for an http or https URL without credentials, query or fragment, and without `/` at its end. */
function plainUrl(path: RegExp, expected: string) {
  return shortText
    .refine((given) => {
      const url = URL.parse(given);
      return (
        url !== null &&
        /^https?:$/.test(url.protocol) &&
        url.href === url.origin + url.pathname &&
        path.test(url.pathname)
      );
    }, `must be ${expected}, without credentials`)
    .overwrite((given) => (URL.parse(given)?.href ?? given).replace(/(?:\.git)?\/?$/, ''));
}

export const clusterUrlField = plainUrl(/^\/$/, 'a URL such as https://quorate.example.org:8750');

const settingsSchema = z.strictObject({
  job: jobSpecSchema
    .pick({ queue: true, isolation: true, resources: true, constraints: true })
    .optional()
    .describe('Fields of the job spec that apply to all jobs. Jobs without an image run in a sandbox by default.'),
  images: z.enum(['use', 'ignore']).optional().describe('With `ignore`, jobs run without their images and services.'),
  protectedTags: z
    .array(shortText.regex(/^[^*\s]+\*?$|^\*$/, 'must be the name of a tag, or its beginning and *'))
    .max(LIMITS.protectedTags)
    .optional()
    .describe('The tags that count as protected, such as `v*`. For branches, the forge decides.'),
  forkPool: identifier.optional().describe('The pool to which the jobs of forks are confined.'),
  forkNetwork: z.enum(['outgoing', 'none']).optional().describe('The network access of the jobs of forks.'),
});

export const repositoryRequest = z.strictObject({
  project: projectField,
  url: plainUrl(/^(?:\/[\w.-]+){2,}\/?$/, 'the URL of a repository, such as https://git.example.org/team/app').describe(
    'The URL of the repository.',
  ),
  token: z
    .string()
    .regex(/^[\x21-\x7e]+$/, 'must be a token')
    .max(LIMITS.forgeSecretLength)
    .describe('A token of the forge that can read the repository, post statuses and, optionally, create webhooks.'),
  forge: z.enum(FORGES).optional().describe('The API of the forge. Default: `github` for github.com, else `gitea`.'),
  ca: textWithoutNul
    .max(LIMITS.identityKeysLength)
    .regex(/-----BEGIN CERTIFICATE-----/, 'must be in PEM format')
    .optional()
    .describe('CA certificates that verify the forge, in PEM format.'),
  clusterUrl: clusterUrlField
    .optional()
    .describe('The URL at which the forge and its users reach the cluster. A new connection needs it.'),
  settings: settingsSchema
    .extend({ forkPool: identifier.nullish().describe('The pool of forks, or null for none.') })
    .default({})
    .describe('An existing connection keeps the settings that are omitted.'),
});

export const repositoryView = z
  .object({
    id: z.string(),
    project: z.string(),
    name: z.string().describe('The name at the forge, as `OWNER/REPOSITORY`.'),
    url: z.string(),
    forge: z.enum(FORGES),
    clusterUrl: z.string(),
    settings: settingsSchema,
    owner: z.string().describe('The principal with whose rights the pipelines run.'),
    problem: text.describe('Why the cluster cannot read the forge or post statuses there, or null.'),
  })
  .meta({ id: 'Repository' });
export type RepositoryView = Wire<typeof repositoryView>;

export const connectedRepositoryView = z.object({
  repository: repositoryView,
  webhook: z.object({
    url: z.string(),
    problem: z.string().optional().describe('Why the cluster could not create the webhook. Absent if it has.'),
    secret: z.string().optional().describe('The secret for a webhook that you create yourself.'),
  }),
  defaultBranch: z.string(),
  isDefaultBranchProtected: z.boolean(),
});
export type ConnectedRepositoryView = Wire<typeof connectedRepositoryView>;

export const repositoryEventView = z
  .object({
    id: z.string(),
    repository: z.string().describe('The id of the repository.'),
    project: z.string(),
    cause: z
      .enum(EVENT_CAUSES)
      .describe('What has made the event. `poll`: the cluster has found a change without a delivery. `web`: a user.'),
    ref: text.describe('The full name of the ref, such as `refs/heads/main` or `refs/pull/7/head`.'),
    commit: text,
    state: z.enum(['received', 'needsApproval', 'preparing', 'started', 'ignored', ...EVENT_ENDS]),
    reason: text.describe('Why the event has started no pipeline.'),
    job: text.describe('The id of the job that fetches the commit and creates the pipeline.'),
    pipeline: text,
    restartedBy: text.describe('The principal that has last approved or retried the event.'),
    createdAt: time,
  })
  .meta({ id: 'RepositoryEvent' });
export type RepositoryEventView = Wire<typeof repositoryEventView>;

export const deploymentView = z
  .object({
    project: z.string(),
    repository: text,
    environment: z.string(),
    ref: text,
    commit: text,
    localChanges: z.boolean().describe('Whether it has deployed files or commits that were not pushed.'),
    pipeline: z.string().describe('The id of the pipeline, which may have expired.'),
    job: z.string(),
    endedAt: time,
  })
  .meta({ id: 'Deployment' });
export type DeploymentView = Wire<typeof deploymentView>;

export function toRepositoryView(state: ClusterState, repository: Repository): RepositoryView {
  const { id, project, url, forge, clusterUrl, settings, owner } = repository;
  const name = nameOfRepository(repository);
  const problem = problemOfRepository(state, repository);
  return { id, project, name, url, forge, clusterUrl, settings, owner: owner.id, problem };
}

export function toRepositoryEventView(event: RepositoryEvent): RepositoryEventView {
  const { id, repository, project, cause, ref, commit, stage, job = null, restartedBy = null } = event;
  return {
    id,
    repository,
    project,
    cause,
    ref,
    commit,
    state: stage.kind,
    reason: 'reason' in stage ? stage.reason : null,
    job,
    pipeline: stage.kind === 'started' ? stage.pipeline : null,
    restartedBy,
    createdAt: toTime(event.createdAt),
  };
}

export function toDeploymentView({ repository, localChanges, endedAt, ...deployment }: Deployment): DeploymentView {
  return {
    ...deployment,
    repository: repository ?? null,
    localChanges: localChanges === true,
    endedAt: toTime(endedAt),
  };
}
