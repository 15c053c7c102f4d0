import { z } from 'zod';

export const commandEngine = z.strictObject({
  /** The program and its first arguments. The verb is appended. */
  command: z.array(z.string().min(1)).min(1),
  /** In addition to the variables of the member. */
  env: z.record(z.string(), z.string()).default({}),
});

export type CommandEngine = z.output<typeof commandEngine>;
