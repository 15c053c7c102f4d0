import { z } from 'zod';

const name = z.string().regex(/^\w[\w.@+-]{0,127}$/, 'must be a name of letters, digits and _.@+-');

export const slurmOptions = z.strictObject({
  partition: z
    .string()
    .regex(/^\w[\w.,+-]{0,255}$/, 'must be the name of a partition, or several with commas')
    .optional()
    .describe('Default: that of Slurm.'),
  account: name.optional().describe('The account that is charged.'),
  qos: name.optional().describe('The quality of service.'),
  constraint: z
    .string()
    .regex(/^[\w[(][\w.,:=&|*()[\]+-]{0,255}$/, 'must be an expression of features, such as "intel&ib"')
    .optional()
    .describe('The features that a node must have.'),
  gres: z
    .string()
    .regex(/^\w[\w.,:/+-]{0,255}$/, 'must be a list of generic resources, such as "gpu:a100:2"')
    .optional()
    .describe('Generic resources. Default: `gpu:N` for the GPUs of the machine.'),
});

export type SlurmOptions = z.output<typeof slurmOptions>;
