import { z } from 'zod';

export const localEngine = z.strictObject({
  /** The words that run `quorate`. Default: the program of this member. */
  program: z.array(z.string().min(1)).min(1).optional(),
  /** Its workers get TERM when the member exits, instead of working on for the other members. */
  endWithMember: z.boolean().default(false),
});

export type LocalEngine = z.output<typeof localEngine>;
