import { z } from 'zod';
import { wellFormed } from '../../base/fields.ts';
import type { GitlabConnection } from '../../gitlab/connection.ts';
import { jobSpecSchema } from '../../jobs/spec.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Wire } from '../fields/wire.ts';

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
  })
  .meta({ description: 'What all jobs from this server have in common. Without an image, they run in a sandbox.' });

const common = {
  url: wellFormed
    .min(1)
    .max(LIMITS.nameLength)
    .refine(isServer, 'must be an address with http or https, without a query')
    .meta({ description: 'The address of the server, as `https://gitlab.example`.' }),
  ca: z
    .exactOptional(wellFormed.max(LIMITS.identityKeysLength).regex(/-----BEGIN CERTIFICATE-----/, 'must be in PEM'))
    .meta({ description: 'Certificates that the server is checked with, in PEM.' }),
};

function isServer(text: string): boolean {
  const url = URL.parse(text);
  if (url === null || url.search !== '' || url.hash !== '' || url.username !== '') return false;
  return url.protocol === 'https:' || url.protocol === 'http:';
}

export const gitlabConnectionSettings = z.strictObject({
  ...common,
  token: z
    .string()
    .regex(/^[\x21-\x7e]+$/, 'must be a token')
    .max(LIMITS.gitlabTokenLength)
    .meta({ description: 'The token of the runner that was created at the server, as `glrt-…`.' }),
  maxJobs: z
    .int()
    .min(1)
    .max(LIMITS.gitlabJobs)
    .default(DEFAULT_MAX_JOBS)
    .meta({ description: 'How many of its jobs the cluster has at the same time.' }),
  job: template.default({}),
});

export const gitlabConnectionView = z
  .object({
    name: z.string(),
    ...common,
    maxJobs: z.int(),
    job: template,
    jobs: z.int().meta({ description: 'Jobs whose end the server does not know yet.' }),
    state: z.enum(['connected', 'failing', 'closing']).meta({
      description: '`closing`: it was disconnected, and ends with its last job.',
    }),
    problem: z.string().nullable().meta({ description: 'Why the cluster gets no jobs from it.' }),
  })
  .meta({ id: 'GitlabConnection' });
export type GitlabConnectionView = Wire<typeof gitlabConnectionView>;

export function toGitlabConnectionView(connection: GitlabConnection, jobs: number): GitlabConnectionView {
  const { name, url, ca, maxJobs, template: job, problem, closing } = connection;
  const state = closing === true ? 'closing' : problem === null ? 'connected' : 'failing';
  return { name, url, ...(ca !== undefined && { ca }), maxJobs, job, jobs, state, problem };
}
