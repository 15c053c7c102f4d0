import type { BucketView } from '../../../../src/api/views/bucket-view.ts';
import type {
  BucketStorageView,
  LimitUseView,
  StorageMemberView,
  StorageView,
} from '../../../../src/api/views/storage-view.ts';
import { formatQuantity, formatSize } from '../../../../src/api/wording/format.ts';
import {
  bucketWarnings,
  formatLimitAmount,
  fullestLimits,
  incompleteText,
  KEPT_MEANING,
  kindsIn,
  kindTitle,
  memberStateText,
  projectTitle,
} from '../../../../src/api/wording/storage.ts';
import { shortenIds } from '../../../../src/base/object-names.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { credentialsToStore, levelOfCluster } from '../../flags/s3-credentials.ts';
import { plain } from '../../terminal/plain-text.ts';
import { formatFields, table } from '../../terminal/table.ts';
import type { STORAGE } from './content-commands.ts';
import { verifyBucket } from './verify-bucket.ts';

/** The maximum number of rows for projects, and for their limits. A limit with a warning is shown even beyond it. */
const PROJECT_ROWS = 40;
/** The maximum number of rows for limits that belong to no project. A limit with a warning is shown even beyond it. */
const CLUSTER_ROWS = 6;

const SHARED_WITH_BACKUPS =
  'the backups have the same prefix, so one mistake can destroy both: give them another bucket';

export const storage: Action<typeof STORAGE> = {
  async show(context, _, { project, ...options }) {
    const view = await connect(context, options).storage.get({ project });
    const isCut = shownProjects(view).length > PROJECT_ROWS;
    const note = isCut ? `Showing the ${PROJECT_ROWS} largest projects; use --project or --json for others` : undefined;
    return { value: view, text: (columns) => describeStorage(view, columns), note };
  },

  async set(context, { address }, options) {
    const level = (): Promise<number> => levelOfCluster(connect(context, options));
    const credentials = await credentialsToStore(context, { ...options, address, level });
    const body = { address, ...omitUndefined({ space: options.space, credentials, move: options.move }) };
    // Programs rely on the output being the same as the bucket in `storage show`.
    const { warnings: ofTrial = [], ...view } = await connect(context, options).call('PUT /v1/storage/bucket', {
      body,
    });
    const warnings = [...ofTrial, ...(view.isBackupTarget ? [SHARED_WITH_BACKUPS] : [])];
    const note = warnings.map((warning) => `warning: ${plain(warning)}`).join('\n');
    return { value: view, text: describeBucket(view), note: note === '' ? undefined : note };
  },

  verify: verifyBucket,
};

function describeBucket({ address, spaceBytes, hasCredentials, movingFrom }: BucketView): string {
  return formatFields([
    ['bucket', plain(address)],
    ['moving from', movingFrom === undefined ? null : plain(movingFrom)],
    ['space', formatSize(spaceBytes)],
    ['credentials', hasCredentials ? 'stored' : 'those of each member'],
  ]);
}

function describeStorage(view: StorageView, columns: number | null): string {
  const { projects = [], others = [] } = Object.groupBy(view.limits, ({ project }) =>
    project === null ? 'others' : 'projects',
  );
  const warnings = warningLines(view).map(plain).join('\n');
  return [
    view.bucket === undefined ? summary(view) : bucketSummary(view, view.bucket),
    projectTable(shownProjects(view), columns),
    view.bucket === undefined ? memberTable(view, columns) : cacheTable(view, columns),
    limitTable('PROJECT', fullestLimits(projects, PROJECT_ROWS), columns),
    limitTable('MEMBER', fullestLimits(others, CLUSTER_ROWS), columns),
    columns === null ? warnings : shortenIds(warnings),
  ]
    .filter((section) => section !== '')
    .join('\n\n');
}

function summary({ bytes, keptBytes, members }: StorageView): string {
  const counted = members.flatMap(({ usage }) => usage ?? []);
  const capacity = counted.reduce((sum, { capacityBytes }) => sum + capacityBytes, 0);
  const where = `${formatSize(capacity)} on ${formatQuantity(counted.length, 'member')}`;
  return formatFields([
    ['capacity', counted.length === 0 ? null : where],
    ['stored', `${formatSize(bytes)}, with all copies`],
    ['kept', `${formatSize(keptBytes)}: ${KEPT_MEANING}`],
    ['gives way', `${formatSize(bytes - keptBytes)}, when the space is needed`],
  ]);
}

function bucketSummary({ bytes: onDisks }: StorageView, { usage, details }: BucketStorageView): string {
  return formatFields([
    ['bucket', details?.address ?? null],
    ['moving from', details?.movingFrom ?? null],
    ['space', details && formatSize(details.spaceBytes)],
    ['stored', usage && `${formatSize(usage.bytes)} in the bucket`],
    ['kept', usage && `${formatSize(usage.keptBytes)}: ${KEPT_MEANING}`],
    [
      'gives way',
      usage && `${formatSize(usage.bytes - usage.keptBytes)}, when its time is over or the space is needed`,
    ],
    ['on the disks', `${formatSize(onDisks)}, with all copies`],
  ]);
}

/**
 * Returns the usage by project. If there is a bucket, its figures are used, because the disks then hold only new and
 * recently used content.
 */
function shownProjects({ bucket, projects }: StorageView): StorageView['projects'] {
  return bucket === undefined ? projects : (bucket.usage?.projects ?? []);
}

function projectTable(projects: StorageView['projects'], columns: number | null): string {
  const shown = projects.slice(0, PROJECT_ROWS);
  if (shown.length === 0) return '';
  const kinds = kindsIn(shown);
  const titles = kinds.map((kind) => kindTitle(kind).toUpperCase());
  const rows = shown.map((one) => [
    projectTitle(one.project),
    formatSize(one.bytes),
    ...kinds.map((kind) => (one.kinds[kind] === undefined ? '-' : formatSize(one.kinds[kind]))),
  ]);
  return table(['PROJECT', 'STORED', ...titles], rows, columns, titles.toReversed());
}

function memberTable({ members }: StorageView, columns: number | null): string {
  if (members.length === 0) return '';
  const rows = members.map((member) => {
    const { id, usage } = member;
    if (usage === null) return [id, '-', '-', '-', memberStateText(member)];
    return [id, formatSize(usage.bytes), formatSize(usage.keptBytes), formatSize(usage.capacityBytes), ''];
  });
  const notes = members.some(({ usage }) => usage === null) ? ['NOTES'] : [];
  return table(['MEMBER', 'STORED', 'KEPT', 'CAPACITY', ...notes], rows, columns);
}

/**
 * Formats the members of a cluster with a bucket. There is no column KEPT, because the disks need not keep anything
 * that the bucket has.
 */
function cacheTable({ members }: StorageView, columns: number | null): string {
  if (members.length === 0) return '';
  const rows = members.map((member) => [
    member.id,
    member.usage === null ? '-' : formatSize(member.usage.bytes),
    member.usage === null ? '-' : formatSize(member.usage.capacityBytes),
    member.bucket?.uploadedUntil ?? '-',
    noteOn(member),
  ]);
  const notes = members.some((member) => noteOn(member) !== '') ? ['NOTES'] : [];
  return table(['MEMBER', 'STORED', 'CAPACITY', 'UPLOADED UNTIL', ...notes], rows, columns);
}

function noteOn(member: StorageMemberView): string {
  if (member.bucket?.failure) return 'the bucket fails';
  return member.usage === null ? memberStateText(member) : '';
}

function limitTable(holder: 'PROJECT' | 'MEMBER', limits: readonly LimitUseView[], columns: number | null): string {
  if (limits.length === 0) return '';
  const rows = limits.map(({ name, project, member, unit, used, max, percent, what }) => [
    name,
    project ?? member ?? '-',
    formatLimitAmount(unit, used),
    formatLimitAmount(unit, max),
    `${percent}%`,
    what,
  ]);
  return table(['LIMIT', holder, 'USED', 'MAX', 'FULL', 'WHAT'], rows, columns, ['WHAT']);
}

function warningLines(view: StorageView): readonly string[] {
  const incomplete = incompleteText(view);
  const ofLimits = view.limits.flatMap(({ name, warning, remedies }) =>
    warning === null
      ? []
      : [`warning: ${warning} (${name})`, ...remedies.map(({ how, command }) => `  ${how}: ${command}`)],
  );
  const others = [...bucketWarnings(view), ...(incomplete === null ? [] : [incomplete])];
  return [...others.map((text) => `warning: ${text}`), ...ofLimits];
}
