import type { UsageKind } from '../../space/kinds.ts';
import type { LimitUseView, StorageMemberView, StorageView } from '../views/storage-view.ts';
import { formatNumber, formatQuantity, formatSize, inWords } from './format.ts';

// This file has the texts about storage that the command line and the console share.

/** The title of each kind of content, in the order in which the kinds are shown. */
const KIND_TITLES: Readonly<Record<string, string>> = {
  work: 'Work',
  lasting: 'Lasting',
  outputs: 'Outputs',
  logs: 'Logs',
  buildCache: 'Build cache',
  caches: 'Caches',
  sources: 'Sources',
  testResults: 'Test results',
  replacedImages: 'Replaced images',
  expired: 'Expired',
} satisfies Record<UsageKind, string>;

const MEMBER_STATES: Readonly<Record<StorageMemberView['state'], string>> = {
  counted: 'counted',
  counting: 'still counting; try again later',
  noAnswer: 'did not answer',
  tooOld: 'needs version 0.5',
};

/** Explains to users which content counts as kept. */
export const KEPT_MEANING = 'what unfinished work needs, and lasting names such as images';

/** Returns the kinds of content that any of the projects stores, including unknown ones from a later version. */
export function kindsIn(projects: StorageView['projects']): readonly string[] {
  const present = new Set(projects.flatMap(({ kinds }) => Object.keys(kinds)));
  return [...new Set([...Object.keys(KIND_TITLES), ...present])].filter((kind) => present.has(kind));
}

export function kindTitle(kind: string): string {
  return KIND_TITLES[kind] ?? inWords(kind);
}

export function projectTitle(project: string | null): string {
  return project ?? '(no project)';
}

export function memberStateText({ state }: StorageMemberView): string {
  return MEMBER_STATES[state];
}

/** Returns warnings about the bucket. Members with the same error are named together. */
export function bucketWarnings({ bucket, members }: StorageView): readonly string[] {
  if (bucket === undefined) return [];
  const failing = members.flatMap(({ id, bucket: seen }) => (seen?.failure ? [{ id, ...seen.failure }] : []));
  const warnings = Array.from(
    Map.groupBy(failing, ({ message }) => message),
    ([message, failures]) => {
      const [since] = failures.map((failure) => failure.since).toSorted();
      return `at ${failures.map(({ id }) => id).join(', ')} since ${since}: ${message}`;
    },
  );
  const damaged = bucket.details?.damagedBlobs ?? 0;
  if (damaged > 0) warnings.push(`the objects of ${formatQuantity(damaged, 'blob')} are missing or damaged`);
  if (bucket.usage === null) warnings.push('the content of the bucket is not counted yet; try again later');
  return warnings;
}

/** Returns a warning that the sizes are too low because members were not counted, or null if they are complete. */
export function incompleteText({ uncountedMembers, bucket }: StorageView): string | null {
  if (uncountedMembers === 0) return null;
  const sizes = bucket === undefined ? 'the sizes' : 'the sizes on the disks';
  return `${sizes} are too low, because they lack the blobs of ${formatQuantity(uncountedMembers, 'member')}`;
}

export function formatLimitAmount(unit: LimitUseView['unit'], amount: number): string {
  return unit === 'bytes' ? formatSize(amount) : formatNumber(amount);
}

/**
 * Returns all limits with a warning, and then the fullest ones until there are `rows` in all.
 * @param limits the limits in the order in which the API returns them
 */
export function fullestLimits(limits: readonly LimitUseView[], rows: number): readonly LimitUseView[] {
  return limits.filter(({ warning, used }, index) => warning !== null || (index < rows && used > 0));
}
