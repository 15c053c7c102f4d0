import { z } from 'zod';
import { readBy } from '../../../src/base/fields.ts';
import { parseDuration } from '../../../src/base/units.ts';

export const slurmEngine = z.strictObject({
  /** The words that run `quorate` on a compute node. */
  program: z.array(z.string().min(1)).min(1).default(['quorate']),
  /** Shell text that runs on the compute node before the worker. */
  setup: z.string().optional(),
  /** For Slurm's commands, in addition to the variables of the member. */
  env: z.record(z.string(), z.string()).default({}),
  /** For every `sbatch`. Those of the driver and the pool take precedence. */
  sbatchArguments: z.array(z.string().regex(/^--\w/, 'must have the form --name or --name=value')).default([]),
  /** The shortest time between two calls of `squeue` for one pool. */
  listInterval: readBy(parseDuration).default('30s'),
  /** For the output of workers. Compute nodes must have it too. Null: none. Default: in the home folder. */
  outputFolder: z
    .string()
    .regex(/^\/[^%\\]*$/, 'must be an absolute path without % and \\')
    .nullable()
    .optional(),
});

export type SlurmEngine = z.output<typeof slurmEngine>;
