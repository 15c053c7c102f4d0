import { z } from 'zod';
import { BACKUP_ERROR_LENGTH } from '../../backups/backups.ts';
import { Rejection } from '../../base/errors.ts';
import { identifier, shortText, textWithoutNul } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import type { ClusterState } from '../../state/index.ts';
import { readQuery } from '../fields/fields.ts';
import { s3Credentials } from '../fields/s3-credentials.ts';
import {
  backupScheduleView,
  type BackupScheduleView,
  backupScope,
  backupsView,
  toBackupScheduleView,
  toBackupsView,
} from '../views/backup-view.ts';
import { endpoint, jsonBody } from './endpoint.ts';

const schedule = { 200: { description: 'The schedule.', schema: backupScheduleView } };

export const noteBackup = endpoint({
  method: 'POST',
  path: '/v1/cluster/backup-results',
  scope: 'admin',
  summary: 'Report how a backup has ended, for the status of the cluster and its metrics',
  body: jsonBody(
    z.strictObject({
      scope: backupScope,
      target: shortText.min(1),
      id: identifier.optional().describe('The id of the backup, if it is a full backup that was completed.'),
      error: textWithoutNul.min(1).max(BACKUP_ERROR_LENGTH).optional(),
    }),
  ),
  responses: { 200: { description: 'The result was recorded.', schema: backupsView } },
  command: ({ body: { id = null, error = null, ...attempt } }) => ({ kind: 'noteBackup', ...attempt, id, error }),
  answer: (state) => toBackupsView(state),
});

export const getBackupSchedule = endpoint({
  method: 'GET',
  path: '/v1/cluster/backup-schedule',
  scope: 'cluster:read',
  summary: 'Get the schedule for backups and its last result',
  query: readQuery,
  responses: schedule,
  answer: (state) => backupScheduleIn(state),
});

export const setBackupSchedule = endpoint({
  method: 'PUT',
  path: '/v1/cluster/backup-schedule',
  scope: 'admin',
  summary: 'Make a full backup now and at the times of a cron expression; replaces all earlier settings',
  body: jsonBody(
    z.strictObject({
      cron: textWithoutNul
        .min(1)
        .max(LIMITS.cronLength)
        .describe('A cron expression, in the same format as for schedules of jobs.'),
      timeZone: shortText.default('UTC'),
      target: shortText
        .regex(/^(\/|s3:\/\/)/, 'must be an absolute path or s3://BUCKET/PREFIX')
        .describe(
          'Where backups are written: `s3://BUCKET/PREFIX`, or the absolute path of a folder that all voters share.',
        ),
      keep: z.int().positive().optional().describe('How many backups of this cluster are kept. Default: all.'),
      passphrase: shortText
        .min(1)
        .optional()
        .describe(
          'The passphrase that protects the secrets in the backups. Without it, the backups contain no secrets.',
        ),
      credentials: s3Credentials
        .optional()
        .describe(
          'The credentials for an S3 target. Default: the credentials, region and endpoint that the leader finds on its machine.',
        ),
    }),
  ),
  responses: schedule,
});

export const deleteBackupSchedule = endpoint({
  method: 'DELETE',
  path: '/v1/cluster/backup-schedule',
  scope: 'admin',
  summary: 'Delete the schedule for backups and stop a running backup; existing backups are kept',
  responses: { 204: { description: 'The schedule was deleted.' } },
  command: () => ({ kind: 'deleteBackupSchedule' }),
});

export const exportBlobs = endpoint({
  method: 'POST',
  path: '/v1/cluster/backup/blobs',
  scope: 'admin',
  summary: 'Download many blobs for a complete backup',
  body: jsonBody(
    z.strictObject({
      blobs: z
        .array(
          z.strictObject({
            name: shortText.describe('The name of the blob, such as `sha256:…`.'),
            size: z
              .int()
              .nonnegative()
              .optional()
              .describe('The size of the blob in bytes, if known. It saves the node a lookup.'),
          }),
        )
        .max(LIMITS.blobNames),
    }),
  ),
  responses: {
    200: {
      description:
        'For each blob in order: a status byte, a big-endian unsigned 64-bit length, and that many bytes. With status 0, the bytes are the blob. With 1, there are none, because no member has the blob. With 2, they are the reason why the blob cannot be read now.',
      mediaType: 'application/octet-stream',
    },
  },
});

export const exportKeys = endpoint({
  method: 'POST',
  path: '/v1/cluster/backup/keys',
  scope: 'admin',
  summary: 'Get the keys that decrypt the secrets of a backup',
  responses: {
    200: {
      description: 'The keys. They give no access to the network of the members.',
      schema: z.object({ keys: z.array(z.string()) }),
    },
  },
});

/**
 * Returns the view of the schedule for backups.
 * @throws Rejection `notFound` if the cluster has no schedule
 */
export function backupScheduleIn(state: ClusterState): BackupScheduleView {
  const view = toBackupScheduleView(state);
  if (view === null) throw new Rejection('notFound', 'the cluster has no schedule for backups');
  return view;
}
