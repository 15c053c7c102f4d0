import { z } from 'zod';

const path = z.string().min(1).optional();

export const nomadEngine = z
  .strictObject({
    /** Of an agent. Pools cannot change it, so that the credentials below go nowhere else. */
    address: z.url({ protocol: /^https?$/ }).default('http://127.0.0.1:4646'),
    /** The ACL token of pools without `tokenSecret`. It is read for each request. */
    tokenFile: path,
    /** The certificates that the agent is checked with. Default: those of the system. */
    caFile: path,
    /** For agents that verify their clients. */
    certFile: path,
    keyFile: path,
    /** The words that run `quorate` in a task. */
    program: z.array(z.string().min(1)).min(1).default(['quorate']),
    /** Shell text that runs in the task before the worker. */
    setup: z.string().optional(),
  })
  .refine(({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined), {
    path: ['keyFile'],
    message: 'must be set together with certFile',
  })
  .refine(({ address, caFile, certFile }) => address.startsWith('https:') || (caFile ?? certFile) === undefined, {
    path: ['address'],
    message: 'must begin with https: if caFile or certFile is set',
  });

export type NomadEngine = z.output<typeof nomadEngine>;
