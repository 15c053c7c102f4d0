import { z } from 'zod';
import { secretName } from '../../access/secrets/secret.ts';
import { identifier, text } from '../../base/fields.ts';

export const commandOptions = z.strictObject({
  parameters: z
    .record(identifier, z.union([text, z.number(), z.boolean()]))
    .superRefine((parameters, context) => {
      for (const [key, value] of Object.entries(parameters)) {
        if (!key.endsWith('Secret') || secretName.safeParse(value).success) continue;
        context.addIssue({ code: 'custom', path: [key], message: 'must be the name of a secret' });
      }
    })
    .optional()
    .describe('Values for the program. One whose key ends in `Secret` names a secret, whose value the program gets.'),
});

export type CommandOptions = z.output<typeof commandOptions>;
