import { z } from 'zod';
import { shortText, stringParsedBy } from '../base/fields.ts';
import { LIMITS } from '../base/limits.ts';
import { parseDuration } from '../base/units.ts';

/** The field `reuse` of a spec. `reuse.ts` has an overview. */
export const reuseSchema = z
  .strictObject({
    maxAge: stringParsedBy(parseDuration, (ms) =>
      ms < 1000 || ms > LIMITS.retentionMaxMs ? 'must be from 1s to 365d' : null,
    )
      .optional()
      .describe('A duration: how long ago the equal job may have ended. Default: `7d`.'),
    fresh: z.boolean().optional().describe('Runs the job in any case. Its result replaces the earlier one.'),
    system: shortText
      .min(1)
      .optional()
      .describe(
        'A name for the programs of the machine that the job uses, which becomes a part of the key. A plain process needs one. In a sandbox it replaces the comparison of the machines.',
      ),
  })
  .meta({ title: 'Reuse' });
