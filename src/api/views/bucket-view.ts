import { z } from 'zod';
import { locationOf } from '../../backups/s3-address.ts';
import {
  activeBackupSchedule,
  bucketOf,
  type ClusterState,
  lastBackupsOf,
  previousBucketOf,
  writableBucket,
} from '../../state/index.ts';
import type { Wire } from '../fields/wire.ts';

export const bucketView = z
  .object({
    address: z.string(),
    spaceBytes: z.int().describe('The maximum size of the content in the bucket, in bytes.'),
    hasCredentials: z
      .boolean()
      .describe('Whether credentials are stored for the bucket. If not, each member uses those of its machine.'),
    state: z
      .enum(['active', 'readOnly'])
      .describe(
        'The state of the bucket. `readOnly` means that the cluster was recovered, and the bucket must be set again.',
      ),
    isBackupTarget: z.boolean().describe('Whether the scheduled or the latest backups use the same bucket and prefix.'),
    movingFrom: z
      .string()
      .optional()
      .describe('The address of the previous bucket, for as long as the cluster needs it.'),
    warnings: z
      .array(z.string())
      .optional()
      .describe(
        'What the member could not do, or a change of endpoint. Present only in the answer to setting the bucket.',
      ),
  })
  .meta({ id: 'Bucket' });
export type BucketView = Wire<typeof bucketView>;

export function toBucketView(state: ClusterState): BucketView | null {
  const bucket = bucketOf(state);
  if (bucket === null) return null;
  const { address, spaceBytes, sealed } = bucket;
  const backups = [activeBackupSchedule(state), lastBackupsOf(state).success];
  const previous = previousBucketOf(state);
  return {
    address,
    ...(previous !== null && { movingFrom: previous.address }),
    spaceBytes,
    hasCredentials: sealed !== null,
    state: writableBucket(state) === null ? 'readOnly' : 'active',
    isBackupTarget: backups.some((backup) => backup !== null && locationOf(backup.target) === locationOf(address)),
  };
}
