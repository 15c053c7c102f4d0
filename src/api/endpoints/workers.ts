import { z } from 'zod';
import { workerIdOf } from '../../access/worker-credential.ts';
import { shortText } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { nodeId } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { endpoint, jsonBody } from './endpoint.ts';

export const admittedWorker = z.object({
  id: z.string(),
  clusterId: z.string(),
  pool: z.string(),
  projects: z.exactOptional(z.array(z.string())).describe('The projects whose jobs it runs. Absent: all.'),
});
export type AdmittedWorker = Wire<typeof admittedWorker>;

export const admitWorker = endpoint({
  method: 'POST',
  path: '/v1/workers',
  // The handler checks the token, which every other endpoint refuses.
  scope: 'public',
  summary:
    'Register the credential of a new worker, for `quorate worker`; needs the token of a pool or machine as bearer token',
  body: jsonBody(
    z
      .strictObject({
        id: nodeId.describe('`w-` and the first 20 digits of `hash`.'),
        hash: z
          .string()
          .regex(/^[0-9a-f]{64}$/)
          .describe("The SHA-256 of the worker's own token, which is `qw_` and 64 random hexadecimal digits."),
        name: shortText
          .min(1)
          .regex(/^\P{Cc}*$/u, 'must not contain control characters')
          .describe('Its name for users, such as its host name.'),
        addresses: z
          .exactOptional(z.array(z.union([z.ipv4(), z.ipv6()])).max(LIMITS.machineAddresses))
          .describe('The IP addresses of its machine, by which a managed pool recognises that.'),
      })
      .refine(({ id, hash }) => id === workerIdOf(hash), { path: ['id'], error: 'must follow from the hash' }),
    { limit: 'publicBodyBytes' },
  ),
  responses: {
    200: {
      description: "The worker's token is valid. A repeated request has the same answer and uses nothing up.",
      schema: admittedWorker,
    },
  },
});
