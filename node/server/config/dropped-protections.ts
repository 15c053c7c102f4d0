import { LIMITS } from '../../../src/base/limits.ts';
import { ISOLATIONS } from '../../../src/jobs/isolation.ts';
import { DEFAULT_BLOB_COPIES } from './config.ts';
import { FLAG_OF, type SettingName, type NodeSettings } from './settings.ts';
import type { SettingsSource } from './sources.ts';

/** Returns a description of what is weaker now than before, or false if nothing is. */
type ProtectionCheck = (before: NodeSettings, now: NodeSettings) => string | false;

const NODE_PROTECTIONS = {
  httpTlsCert: ifRemoved('httpTlsCert', 'the HTTP API is no longer encrypted'),
  grpcTlsCert: ifRemoved('grpcTlsCert', 'gRPC is no longer encrypted'),
  runner: (before, now) => before.runner === false && now.runner !== false && 'this machine now runs jobs',
  blobSpace: ({ blobSpace = Infinity }, now) =>
    now.blobSpace === undefined && blobSpace < LIMITS.blobSpaceBytes && 'blobs may now use more disk space',
  blobCopies: ({ blobCopies = 0 }, now) =>
    now.blobCopies === undefined && blobCopies > DEFAULT_BLOB_COPIES && 'blobs now have fewer copies',
} satisfies Partial<Record<SettingName, ProtectionCheck>>;

const JOB_PROTECTIONS = {
  isolation({ isolation: before = ISOLATIONS }, { isolation: now = ISOLATIONS }) {
    const defaultOf = (ways: typeof before) => ways.find((way) => way !== 'image');
    if (defaultOf(before) === 'sandbox' && defaultOf(now) === 'process') return 'jobs no longer run in sandboxes';
    const added = now.filter((way) => way !== 'sandbox' && !before.includes(way));
    return added.length > 0 && `jobs may now choose the isolation ${added.join(' or ')}`;
  },
  jobUser: ({ jobUser: before = 'root' }, { jobUser: now = 'root' }) =>
    !isRoot(before) && isRoot(now) && `jobs no longer run as the user ${before}`,
  exec: (before, now) => before.exec === false && now.exec !== false && 'clients may now start commands in jobs',
  cpu: ifRemoved('cpu', 'jobs are now offered all processors'),
  memory: ifRemoved('memory', 'jobs are now offered all memory'),
  killJobs: (before, now) => before.killJobs === true && now.killJobs === undefined && 'jobs may now outlive the node',
  labels({ labels: before = {} }, { labels: now = {} }) {
    const gone = Object.keys(before).filter((name) => !Object.hasOwn(now, name));
    return gone.length > 0 && `constraints of jobs no longer see the labels ${gone.join(', ')}`;
  },
} satisfies Partial<Record<SettingName, ProtectionCheck>>;

const KEY_OF: Partial<Record<SettingName, SettingName>> = { httpTlsCert: 'httpTlsKey', grpcTlsCert: 'grpcTlsKey' };

/** Returns a sentence for each setting that protected something before and no longer does, with its former value. */
export function droppedProtections({ raw, settings: before }: SettingsSource, now: NodeSettings): readonly string[] {
  const comparisons: Record<string, ProtectionCheck> = {
    ...NODE_PROTECTIONS,
    ...(now.runner !== false && JOB_PROTECTIONS),
  };
  return Object.entries(comparisons).flatMap(([name, compare]) => {
    const weaker = compare(before, now);
    if (weaker === false) return [];
    const names = [name as SettingName, KEY_OF[name as SettingName] ?? []].flat();
    const flags = names.flatMap((setting) => formatFlags(setting, { raw, settings: before })).join(' ');
    return `${weaker}: if that is not intended, start with your other settings and ${flags}`;
  });
}

/** Formats a setting as it is written on the command line. */
function formatFlags(name: SettingName, { raw, settings }: SettingsSource): readonly string[] {
  const flag = FLAG_OF[name];
  if (settings[name] === undefined) return [];
  if (typeof settings[name] === 'boolean') return [flag];
  if (name === 'labels') return Object.entries(settings.labels ?? {}).map((label) => `${flag} ${label.join('=')}`);
  return [`${flag} ${String(raw[name])}`];
}

function ifRemoved(name: SettingName, weaker: string): ProtectionCheck {
  return (before, now) => before[name] !== undefined && now[name] === undefined && weaker;
}

function isRoot(user: string): boolean {
  return user === 'root' || user === '0';
}
