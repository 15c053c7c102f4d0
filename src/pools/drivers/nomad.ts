import { z } from 'zod';
import { secretName } from '../../access/secrets/secret.ts';
import { shortText } from '../../base/fields.ts';

const LIST_LENGTH = 32;

const name = z.string().regex(/^\w[\w.-]{0,127}$/, 'must be a name of letters, digits and _.-');

/** They describe the job that the driver registers. */
const JOB_FIELDS = ['taskDriver', 'image', 'datacenters', 'nodePool', 'constraints', 'mhzPerCpu', 'gpuDevice'] as const;

export const nomadOptions = z
  .strictObject({
    namespace: name.optional().describe('Default: `default`.'),
    region: name.optional().describe('Default: that of the agent.'),
    tokenSecret: secretName.optional().describe('The secret with the ACL token.'),
    job: name.optional().describe('A parameterized job of your own. Default: the driver registers one.'),
    taskDriver: z
      .enum(['exec', 'raw_exec', 'docker'])
      .optional()
      .describe('Default: `docker` with an image, otherwise `exec`.'),
    image: shortText.min(1).optional().describe('An image with `/bin/sh` and `quorate`.'),
    datacenters: z.array(shortText.min(1)).min(1).max(LIST_LENGTH).optional().describe('Default: all.'),
    nodePool: name.optional().describe('Default: that of the namespace.'),
    constraints: z
      .array(z.strictObject({ attribute: shortText, operator: shortText.optional(), value: shortText.optional() }))
      .max(LIST_LENGTH)
      .optional()
      .describe('As in a job of Nomad.'),
    mhzPerCpu: z.int().min(1).max(100_000).optional().describe('Reserves CPU time instead of whole cores.'),
    gpuDevice: shortText.min(1).optional().describe('The name of GPUs in Nomad. Default: `nvidia/gpu`.'),
  })
  .superRefine((options, context) => {
    const refuse = (field: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [field], message });
    const { job, taskDriver, image } = options;
    if (job !== undefined) {
      for (const field of JOB_FIELDS) if (options[field] !== undefined) refuse(field, 'must not be set with job');
    } else if (taskDriver !== undefined && (taskDriver === 'docker') !== (image !== undefined)) {
      refuse('image', 'must be set for the task driver docker, and for no other');
    }
  });

export type NomadOptions = z.output<typeof nomadOptions>;
