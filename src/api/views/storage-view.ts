import { z } from 'zod';
import { LIMIT_GUIDE } from '../../base/limit-guide.ts';
import { LIMITS } from '../../base/limits.ts';
import { type LimitUse, needsWarning, usedPart } from '../../state/index.ts';
import { count, time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { bucketView } from './bucket-view.ts';

const bytes = z.int().describe('Bytes, with all copies.');
const keptBytes = z.int().describe('The part of `bytes` that is never evicted: the kinds `work` and `lasting`.');

export const limitUseView = z
  .object({
    name: z.string().describe('As refusals report it. Later versions add names.'),
    what: z.string().describe('What the limit counts.'),
    project: z.string().nullable().describe('Null: the limit is that of the cluster or of a member.'),
    member: z.string().nullable().describe('Null: the limit is that of the cluster or of a project.'),
    unit: z.enum(['count', 'bytes']),
    used: z.int(),
    max: z.int(),
    percent: z.int(),
    warning: z.string().nullable().describe('Null: there is enough room.'),
    remedies: z.array(z.object({ how: z.string(), command: z.string() })).describe('With a warning: what makes room.'),
  })
  .meta({ id: 'LimitUse', description: 'How full a limit is that fills up as the cluster ages.' });
export type LimitUseView = Wire<typeof limitUseView>;

export const limitUsesView = z.object({
  limits: z
    .array(limitUseView)
    .describe(
      `Those with a warning first, then the fullest; at most ${LIMITS.listMax}. Those of the cluster and its members need the scope \`cluster:read\`.`,
    ),
});
export type LimitUsesView = Wire<typeof limitUsesView>;

export const storageMemberView = z.object({
  id: z.string(),
  state: z
    .enum(['counted', 'counting', 'noAnswer', 'tooOld'])
    .describe('`counting`: its store is large, or it has just started. `tooOld`: its version cannot count.'),
  usage: z.object({ capacityBytes: z.int(), bytes, keptBytes, countedAt: time }).nullable(),
  bucket: z
    .object({
      uploadedUntil: time.nullable().describe('All that it had at this time is in the bucket. Null: not known yet.'),
      failure: z.object({ since: time, message: z.string() }).nullable(),
    })
    .optional()
    .describe('Absent without a bucket, and for a member that did not answer.'),
});
export type StorageMemberView = Wire<typeof storageMemberView>;

export const storageProjectView = z.object({
  project: z.string().nullable().describe('Without those below it. Null: uploads that name no project.'),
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
    .describe('As the fields of the same names for the members, with one copy. Null: the count has not ended.'),
  details: z
    .object({ ...bucketView.shape, blobs: count, damagedBlobs: count })
    .nullable()
    .describe('Null without the scope `cluster:read`, and for one project.'),
});
export type BucketStorageView = Wire<typeof bucketStorageView>;

export const storageView = z
  .object({
    bytes: bytes.describe('Bytes of all projects that are asked for and that the caller may see, with all copies.'),
    keptBytes,
    projects: z.array(storageProjectView).describe(`The largest first; at most ${LIMITS.listMax}.`),
    uncountedMembers: count.describe('Members whose blobs are missing from these sizes.'),
    members: z.array(storageMemberView).describe('Empty without the scope `cluster:read`, and for one project.'),
    bucket: bucketStorageView.optional().describe('With a bucket, the other sizes are those of a cache of it.'),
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
