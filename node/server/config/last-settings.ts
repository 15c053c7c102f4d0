import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { ISOLATIONS } from '../../../src/jobs/isolation.ts';
import { parseAddress, type Address } from '../../platform/net/address.ts';
import { NODE_FILE, PREVIOUS_SETTINGS_FILE, readNodeFile, SETTINGS_FILE } from '../storage/node-files.ts';
import { DEFAULT_COPIES, type SettingsHistory } from './config.ts';
import { FLAG_OF, type RawSettings, type SettingName, type Settings } from './settings.ts';
import { checkFile, mergeSources, type Source } from './sources.ts';

/** These concern only one start, and `join` is a secret. */
const OF_ONE_START: readonly SettingName[] = ['data', 'join', 'bootstrap', 'printTokens'];
/** A start that gives no others is a restart. */
const OF_A_RESTART: readonly SettingName[] = [...OF_ONE_START, 'logLevel'];
/** node.json has these with the ports that were chosen. */
const ADDRESSES: readonly SettingName[] = ['http', 'p2p', 'grpc'];
/** The next start may have another working directory. */
const PATHS: readonly SettingName[] = ['httpTlsCert', 'httpTlsKey', 'grpcTlsCert', 'grpcTlsKey'];

const NO_SETTINGS: Source = { raw: {}, settings: {} };

/**
 * Returns the settings of this start. A restart has those of the last start. Any other start has only the given ones,
 * because a setting could not be removed otherwise.
 * @param file `given`: a configuration file holds the settings, even if it is empty
 * @throws Rejection `invalidRequest` if a restart cannot read the settings of the last start
 */
export async function withLastSettings(
  given: Source,
  dataDir: string,
  file: 'given' | 'none',
): Promise<{ readonly settings: Settings; readonly history: SettingsHistory }> {
  const isRestart = file === 'none' && givenNames(given.raw).every((name) => OF_A_RESTART.includes(name));
  const path = join(dataDir, SETTINGS_FILE);
  const result = ({ settings, raw }: Source, last: SettingsHistory['last'], previous = NO_SETTINGS) => ({
    settings,
    history: {
      last,
      dropped: droppedProtections(previous, settings),
      next: settingsToStore(raw),
      previous: settingsToStore(previous.raw),
    },
  });
  if (!existsSync(path)) return result(given, isRestart && existsSync(join(dataDir, NODE_FILE)) ? 'unknown' : 'none');
  try {
    const last = await checkFile(path);
    if (isRestart) return result(mergeSources(last, given), 'used', await readPrevious(dataDir));
    return result(given, 'replaced', last);
  } catch (error) {
    if (isRestart || !(error instanceof Rejection)) throw error;
    return result(given, 'unknown');
  }
}

/** They serve only for warnings, so a node starts without them. */
async function readPrevious(dataDir: string): Promise<Source> {
  try {
    return await checkFile(join(dataDir, PREVIOUS_SETTINGS_FILE));
  } catch (error) {
    if (error instanceof Rejection) return NO_SETTINGS;
    throw error;
  }
}

function settingsToStore(raw: RawSettings): RawSettings {
  const names = givenNames(raw).filter((name) => !OF_ONE_START.includes(name) && !ADDRESSES.includes(name));
  return Object.fromEntries(names.map((name) => [name, PATHS.includes(name) ? resolve(String(raw[name])) : raw[name]]));
}

function givenNames(raw: RawSettings): readonly SettingName[] {
  return (Object.keys(raw) as SettingName[]).filter((name) => raw[name] !== undefined);
}

/** The addresses that the node had when it was last started on a data folder. */
export type LastStart = { readonly [Name in ServiceName]: Address | null };
export type ServiceName = 'http' | 'p2p' | 'grpc';

const NEVER: LastStart = { http: null, p2p: null, grpc: null };

/** @throws Fault `corrupt`, `diskFailed` */
export async function readLastStart(dataDir: string): Promise<LastStart> {
  const file = await readNodeFile(dataDir);
  if (file === null) return NEVER;
  return { http: parseAddress(file.http), p2p: parseAddress(file.p2p), grpc: parseAddress(file.grpc ?? '') };
}

/**
 * Returns the address of a service. Without a configured one, the address of the last start is used and must be
 * available. With port 0, the port of the last start is used if it is free, so that others find the node again;
 * otherwise any port.
 */
export async function resolveAddress(
  wanted: Address | undefined,
  last: Address | null,
  otherwise: Address,
): Promise<Address> {
  if (wanted === undefined) return last ?? otherwise;
  if (wanted.port !== 0 || last === null || last.host !== wanted.host) return wanted;
  return (await isFree(last)) ? last : wanted;
}

function isFree(address: Address): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const server = createServer();
  server.once('error', () => resolve(false));
  server.listen({ host: address.host, port: address.port, exclusive: true }, () => server.close(() => resolve(true)));
  return promise;
}

/** Returns what is weaker now than before; false if nothing is. */
type Comparison = (before: Settings, now: Settings) => string | false;

const OF_NODE = {
  httpTlsCert: ifRemoved('httpTlsCert', 'the HTTP API is no longer encrypted'),
  grpcTlsCert: ifRemoved('grpcTlsCert', 'gRPC is no longer encrypted'),
  runner: (before, now) => before.runner === false && now.runner !== false && 'this machine now runs jobs',
  blobSpace: ({ blobSpace = Infinity }, now) =>
    now.blobSpace === undefined && blobSpace < LIMITS.blobSpaceBytes && 'blobs may now use more disk space',
  blobCopies: ({ blobCopies = 0 }, now) =>
    now.blobCopies === undefined && blobCopies > DEFAULT_COPIES && 'blobs now have fewer copies',
} satisfies Partial<Record<SettingName, Comparison>>;

const OF_JOBS = {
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
} satisfies Partial<Record<SettingName, Comparison>>;

/** One sentence for each setting that protected something before and no longer does, with its former value. */
export function droppedProtections({ raw, settings: before }: Source, now: Settings): readonly string[] {
  const comparisons: Record<string, Comparison> = { ...OF_NODE, ...(now.runner !== false && OF_JOBS) };
  return Object.entries(comparisons).flatMap(([name, compare]) => {
    const weaker = compare(before, now);
    if (weaker === false) return [];
    const names = [name as SettingName, KEY_OF[name as SettingName] ?? []].flat();
    const flags = names.flatMap((one) => formatFlags(one, { raw, settings: before })).join(' ');
    return `${weaker}: if that is not intended, start with your other settings and ${flags}`;
  });
}

const KEY_OF: Partial<Record<SettingName, SettingName>> = { httpTlsCert: 'httpTlsKey', grpcTlsCert: 'grpcTlsKey' };

/** A setting as it is written on the command line. */
function formatFlags(name: SettingName, { raw, settings }: Source): readonly string[] {
  const flag = FLAG_OF[name];
  if (settings[name] === undefined) return [];
  if (typeof settings[name] === 'boolean') return [flag];
  if (name === 'labels') return Object.entries(settings.labels ?? {}).map((label) => `${flag} ${label.join('=')}`);
  return [`${flag} ${String(raw[name])}`];
}

function ifRemoved(name: SettingName, weaker: string): Comparison {
  return (before, now) => before[name] !== undefined && now[name] === undefined && weaker;
}

function isRoot(user: string): boolean {
  return user === 'root' || user === '0';
}
