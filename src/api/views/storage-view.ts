import { z } from 'zod';
import { LIMIT_GUIDE } from '../../base/limit-guide.ts';
import { LIMITS } from '../../base/limits.ts';
import { type LimitUse, needsWarning, usedPart } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { bucketView } from './bucket-view.ts';

const bytes = z.int().describe('A size in bytes, including all copies.');
const keptBytes = z.int().describe('The part of `bytes` that is never evicted: the kinds `work` and `lasting`.');

export const limitUseView = z
  .object({
    name: z.string().describe('The name of the limit, as errors report it. Later versions may add names.'),
    what: z.string().describe('What the limit counts.'),
    project: z
      .string()
      .nullable()
      .describe('The project that the limit applies to; null for a limit of the cluster or of a member.'),
    member: z
      .string()
      .nullable()
      .describe('The member that the limit applies to; null for a limit of the cluster or of a project.'),
    unit: z.enum(['count', 'bytes']),
    used: z.int(),
    max: z.int(),
    percent: z.int(),
    warning: z.string().nullable().describe('A warning about the limit, or null if there is enough room.'),
    remedies: z
      .array(z.object({ how: z.string(), command: z.string() }))
      .describe('The ways to make room, if there is a warning.'),
  })
  .meta({ id: 'LimitUse', description: 'The usage of a limit that fills up over the life of the cluster.' });
export type LimitUseView = Wire<typeof limitUseView>;

export const limitUsesView = z.object({
  limits: z
    .array(limitUseView)
    .describe(
      `The limits: those with a warning first, then the fullest; at most ${LIMITS.listMax}. Limits of the cluster and its members need the scope \`cluster:read\`.`,
    ),
});
export type LimitUsesView = Wire<typeof limitUsesView>;

export const storageMemberView = z.object({
  id: z.string(),
  state: z
    .enum(['counted', 'counting', 'noAnswer', 'tooOld'])
    .describe(
      'Whether the member has counted its blobs. `counting`: its store is large, or it has just started. `tooOld`: its version cannot count.',
    ),
  usage: z.object({ capacityBytes: z.int(), bytes, keptBytes, countedAt: time }).nullable(),
  bucket: z
    .object({
      uploadedUntil: time
        .nullable()
        .describe('Everything that the member had at this time is in the bucket. Null if that time is not known yet.'),
      failure: z.object({ since: time, message: z.string() }).nullable(),
    })
    .optional()
    .describe(
      "The state of the member's uploads to the bucket. Absent without a bucket, and if the member did not answer.",
    ),
});
export type StorageMemberView = Wire<typeof storageMemberView>;

export const storageProjectView = z.object({
  project: z
    .string()
    .nullable()
    .describe('The project, excluding its subprojects. Null stands for uploads that name no project.'),
  bytes,
  keptBytes,
  kinds: z
    .record(z.string(), bytes)
    .describe(
      'The parts of `bytes` that are not 0: `work`, `lasting`, `outputs`, `logs`, `buildCache`, `caches`, `sources`, `testResults`, `replacedImages` and `expired`. Content that several kinds share is divided by an estimate.',
    ),
});
export type StorageProjectView = Wire<typeof storageProjectView>;

export const bucketStorageView = z.object({
  usage: z
    .object({ bytes: z.int(), keptBytes, projects: z.array(storageProjectView) })
    .nullable()
    .describe(
      'The usage of the bucket, with the same fields as for the members, but counting one copy. Null until the count has ended.',
    ),
  details: z
    .object({ ...bucketView.shape, blobs: count, damagedBlobs: count })
    .nullable()
    .describe(
      'The settings and blob counts of the bucket. Null without the scope `cluster:read`, or if one project was requested.',
    ),
});
export type BucketStorageView = Wire<typeof bucketStorageView>;

export const storageView = z
  .object({
    bytes: bytes.describe('The size in bytes of all requested projects that the caller may see, including all copies.'),
    keptBytes,
    projects: z
      .array(storageProjectView)
      .describe(`The usage of each project, the largest first; at most ${LIMITS.listMax}.`),
    uncountedMembers: count.describe('The number of members whose blobs are missing from these sizes.'),
    members: z
      .array(storageMemberView)
      .describe('The usage of each member. Empty without the scope `cluster:read`, or if one project was requested.'),
    bucket: bucketStorageView
      .optional()
      .describe(
        "The usage of the bucket, if the cluster has one. The other sizes then describe the members' cache of the bucket.",
      ),
    ...limitUsesView.shape,
  })
  .meta({ id: 'Storage' });
export type StorageView = Wire<typeof storageView>;

/**
 * Returns the view of a limit's use, with a warning and remedies if the limit is nearly reached.
 * @param member the id of the member that has reported the use
 */
export function toLimitUseView(use: LimitUse, member: string): LimitUseView {
  const { limit, project, used, max } = use;
  const { what, unit, of, effect, remedies } = LIMIT_GUIDE[limit];
  const percent = Math.floor(100 * usedPart(use));
  const view = { name: limit, what, project, member: of === 'member' ? member : null, unit, used, max, percent };
  if (!needsWarning(use)) return { ...view, warning: null, remedies: [] };
  const subject = { cluster: 'the cluster', project: `the project ${project}`, member: `the member ${member}` }[of];
  const warning =
    effect === 'refuses' ? `${subject} has used ${percent} % of its limit on ${what}` : historyCutText(what);
  const inProject = (command: string): string => (project === null ? command : command.replace('NAME', () => project));
  return { ...view, warning, remedies: remedies.map(({ how, command }) => ({ how, command: inProject(command) })) };
}

/** Returns the warning for a limit at which the cluster removes old records. */
export function historyCutText(what: string): string {
  return `the cluster removes history before its time, because it has reached its limit on ${what}`;
}
