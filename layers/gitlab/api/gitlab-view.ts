import { z } from 'zod';
import { shortText, textWithoutNul } from '../../../src/base/fields.ts';
import type { GitlabConnection } from '../rules/connection.ts';
import { imageName } from '../../../src/jobs/isolation.ts';
import { jobSpecSchema } from '../../../src/jobs/spec.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Wire } from '../../../src/api/fields/wire.ts';

const DEFAULT_MAX_JOBS = 4;

const template = jobSpecSchema
  .pick({
    project: true,
    queue: true,
    resources: true,
    limits: true,
    constraints: true,
    priority: true,
    retry: true,
    isolation: true,
    network: true,
    access: true,
  })
  .describe('Fields of the job spec that apply to all jobs from this server. Jobs without an image run in a sandbox.');

const common = {
  url: shortText
    .min(1)
    .refine(isServer, 'must be an http or https URL without credentials or a query')
    .describe('The URL of the server, such as `https://gitlab.example`.'),
  ca: z
    .exactOptional(
      textWithoutNul.max(LIMITS.identityKeysLength).regex(/-----BEGIN CERTIFICATE-----/, 'must be in PEM format'),
    )
    .describe('CA certificates that verify the server, in PEM format.'),
  defaultImage: z.exactOptional(imageName).describe('The image for jobs that specify none. Needs cluster level 5.'),
  privileged: z
    .exactOptional(z.literal(true))
    .describe('The jobs of this server may use `docker:dind`, which makes them root on their machines.'),
};

function isServer(given: string): boolean {
  const url = URL.parse(given);
  if (url === null || url.search !== '' || url.hash !== '' || url.username + url.password !== '') return false;
  return url.protocol === 'https:' || url.protocol === 'http:';
}

export const runnerTokenSchema = z
  .string()
  .regex(/^[\x21-\x7e]+$/, 'must be a token')
  .max(LIMITS.gitlabTokenLength);

export const gitlabConnectionSettings = z.strictObject({
  ...common,
  token: runnerTokenSchema.describe('The runner token from the server (`glrt-…`).'),
  maxJobs: z
    .int()
    .min(1)
    .max(LIMITS.gitlabJobs)
    .default(DEFAULT_MAX_JOBS)
    .describe('The maximum number of jobs from this server that are in the cluster at a time.'),
  job: template.default({}),
});

export const gitlabConnectionView = z
  .object({
    name: z.string(),
    ...common,
    maxJobs: z.int(),
    job: template,
    jobs: z.int().describe('The number of jobs whose result has not been reported to the server yet.'),
    state: z
      .enum(['connected', 'failing', 'closing'])
      .describe(
        'The state of the connection. `closing` means that the server was disconnected; the connection is deleted when its last job has ended.',
      ),
    problem: z
      .string()
      .nullable()
      .describe('Why the cluster gets no jobs from the server, or null if there is no problem.'),
  })
  .meta({ id: 'GitlabConnection' });
export type GitlabConnectionView = Wire<typeof gitlabConnectionView>;

export function toGitlabConnectionView(connection: GitlabConnection, jobs: number): GitlabConnectionView {
  const { name, url, ca, defaultImage, maxJobs, template: job, privileged, problem, closing } = connection;
  const stateWhileOpen = problem === null ? 'connected' : 'failing';
  const state = closing === true ? 'closing' : stateWhileOpen;
  return {
    name,
    url,
    ...(ca !== undefined && { ca }),
    ...(defaultImage !== undefined && { defaultImage }),
    ...(privileged && { privileged }),
    maxJobs,
    job,
    jobs,
    state,
    problem,
  };
}
