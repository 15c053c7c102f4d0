import { z } from 'zod';
import type { Secret } from '../../access/secret.ts';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { toTime } from './job-view.ts';

export const secretView = z
  .object({
    name: z.string(),
    project: z.string(),
    state: z
      .enum(['set', 'lost'])
      .describe(
        'The state of the value. `lost` means that the cluster was restored from a backup, and the value must be set again.',
      ),
    createdAt: time,
    changedAt: time,
  })
  .meta({ id: 'Secret' });
/** Everything about a secret except its value. */
export type SecretView = Wire<typeof secretView>;

export function toSecretView({ name, project, sealed, createdAt, changedAt }: Secret): SecretView {
  return {
    name,
    project,
    state: sealed === null ? 'lost' : 'set',
    createdAt: toTime(createdAt),
    changedAt: toTime(changedAt),
  };
}
