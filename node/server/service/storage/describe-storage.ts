import { allows, allowsIn, type Rights } from '../../../../src/access/grants.ts';
import type { BucketView } from '../../../../src/api/views/bucket-view.ts';
import {
  type BucketStorageView,
  type LimitUseView,
  type StorageMemberView,
  type StorageProjectView,
  type StorageView,
  toLimitUseView,
} from '../../../../src/api/views/storage-view.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { isFillingLimit } from '../../../../src/base/limit-guide.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { NO_PROJECT } from '../../../../src/base/shares.ts';
import { isInProject } from '../../../../src/projects/project-settings.ts';
import type { SpaceUsage } from '../../../../src/space/kinds.ts';
import { byUrgency } from '../../../../src/state/member.ts';
import type { LimitUse } from '../../../../src/state/index.ts';
import type { BucketStatus } from '../../../blobs/index.ts';
import type { StorageReport } from '../../p2p/storage-report.ts';
import { keptBytesOf } from './kept-bytes.ts';

type Part = NonNullable<StorageReport['usage']>['parts'][number];

export interface MemberAnswer {
  readonly id: NodeId;
  readonly report: StorageReport | 'noAnswer' | 'tooOld';
}

export interface StorageSources {
  readonly self: NodeId;
  /** How much of each limit is used, as far as this member knows. */
  readonly uses: readonly LimitUse[];
  readonly answers: readonly MemberAnswer[];
}

/** The inputs of `describeBucket`. They come from one member, because every member has the whole catalog. */
export interface BucketSources {
  readonly settings: BucketView;
  readonly status: Pick<BucketStatus, 'blobs' | 'damagedBlobs'>;
  /** The use of the bucket, or null if the count has not ended. */
  readonly usage: SpaceUsage | null;
}

/** What a caller has asked for and may see. */
export interface StorageSelection {
  /** Whether the selection includes the members, and the limits that are not those of a project. */
  readonly hasCluster: boolean;
  hasContentOf(project: string): boolean;
  hasLimitsOf(project: string): boolean;
}

/**
 * Returns what the caller may see of the wanted project, or of the whole cluster.
 * @throws Rejection `forbidden` if the caller may see neither the project nor those below it
 */
export function selectionFor(rights: Rights, wanted?: string): StorageSelection {
  const sees = (project: string): boolean => allowsIn(rights, 'jobs:read', project);
  if (wanted === undefined)
    return { hasCluster: allows(rights.scopes, 'cluster:read'), hasContentOf: sees, hasLimitsOf: sees };
  if (!sees(wanted) && !sees(`${wanted}/`))
    throw new Rejection('forbidden', 'this needs the scope jobs:read in that project');
  return {
    hasCluster: false,
    hasContentOf: (project) => sees(project) && isInProject(project, wanted),
    // The limits of the projects above the wanted one apply to it too.
    hasLimitsOf: (project) => sees(project) && (isInProject(project, wanted) || isInProject(wanted, project)),
  };
}

/** Sums the storage that the members have counted. Members without a count are left out, not estimated. */
export function describeStorage(sources: StorageSources, selection: StorageSelection): StorageView {
  const members = sources.answers.map(toMemberView);
  const parts = sources.answers.flatMap(({ report }) =>
    typeof report === 'string' ? [] : (report.usage?.parts ?? []),
  );
  return {
    ...describeParts(parts, selection),
    uncountedMembers: members.filter(({ usage }) => usage === null).length,
    members: selection.hasCluster ? members : [],
    limits: describeLimits(sources, selection),
  };
}

export function describeBucket(
  { settings, status, usage }: BucketSources,
  selection: StorageSelection,
): BucketStorageView {
  return {
    usage: usage === null ? null : describeParts(usage.parts, selection),
    details: selection.hasCluster ? { ...settings, blobs: status.blobs, damagedBlobs: status.damagedBlobs } : null,
  };
}

function describeParts(
  all: readonly Part[],
  selection: StorageSelection,
): Pick<StorageView, 'bytes' | 'keptBytes' | 'projects'> {
  const parts = all.filter(({ project }) => selection.hasContentOf(project));
  const projects = Array.from(
    Map.groupBy(parts, ({ project }) => project),
    ([project, own]) => toProjectView(project, own),
  );
  return {
    bytes: bytesOf(parts),
    keptBytes: keptBytesOf(parts),
    projects: projects.sort((a, b) => b.bytes - a.bytes).slice(0, LIMITS.listMax),
  };
}

export function describeLimits({ self, uses, answers }: StorageSources, selection: StorageSelection): LimitUseView[] {
  const ofOthers = answers.filter(({ id }) => id !== self).flatMap(reportedUses);
  return [...uses.map((use) => ({ ...use, member: self })), ...ofOthers]
    .filter(({ project }) => (project === null ? selection.hasCluster : selection.hasLimitsOf(project)))
    .sort(byUrgency)
    .slice(0, LIMITS.listMax)
    .map((use) => toLimitUseView(use, use.member));
}

function reportedUses({ id, report }: MemberAnswer): readonly (LimitUse & { readonly member: NodeId })[] {
  if (typeof report === 'string') return [];
  return report.limits.flatMap(({ limit, ...fill }) =>
    isFillingLimit(limit) ? [{ limit, project: null, member: id, ...fill }] : [],
  );
}

function toMemberView({ id, report }: MemberAnswer): StorageMemberView {
  if (typeof report === 'string') return { id, state: report, usage: null };
  const member = { id, ...(report.bucket !== undefined && { bucket: toUploadsView(report.bucket) }) };
  if (report.usage === null) return { ...member, state: 'counting', usage: null };
  const { capacityBytes, bytes, parts, countedAt } = report.usage;
  const usage = { capacityBytes, bytes, keptBytes: keptBytesOf(parts), countedAt: timeText(countedAt) };
  return { ...member, state: 'counted', usage };
}

function toUploadsView({
  uploadedUntil,
  failure,
}: NonNullable<StorageReport['bucket']>): NonNullable<StorageMemberView['bucket']> {
  return {
    uploadedUntil: uploadedUntil === null ? null : timeText(uploadedUntil),
    failure: failure === null ? null : { since: timeText(failure.since), message: failure.message },
  };
}

function toProjectView(project: string, parts: readonly Part[]): StorageProjectView {
  const byKind = Map.groupBy(parts, ({ kind }) => kind);
  return {
    project: project === NO_PROJECT ? null : project,
    bytes: bytesOf(parts),
    keptBytes: keptBytesOf(parts),
    kinds: Object.fromEntries(Array.from(byKind, ([kind, own]) => [kind, bytesOf(own)])),
  };
}

function bytesOf(parts: readonly Part[]): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0);
}

function timeText(at: number): string {
  return new Date(at).toISOString();
}
