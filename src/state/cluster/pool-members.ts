import { secretKey } from '../../access/secret.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type DriverSettings, POOL_SECRETS_PROJECT, type PoolSettings } from '../../pools/pool.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { NodeRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';

type Members = Pick<ClusterState, 'nodes'>;

const EVERY_INTERFACE = /^https?:\/\/(?:0\.0\.0\.0|\[::\])(?::|$)/;
const LOOPBACK = /^https?:\/\/(?:localhost|127\.[\d.]+|\[::1\])(?::|$)/;
/** The platform that a pool declares, unless it has these labels or its machines are processes of members. */
const USUAL_PLATFORM = { os: 'linux', arch: 'amd64' };

export function hasEngine({ engines = {} }: NodeRecord, { kind, engine }: DriverSettings): boolean {
  return Object.hasOwn(engines, engine) && engines[engine] === kind;
}

/** Returns the members that could manage a pool with this driver, sorted by id. */
export function membersWithEngine(state: Members, driver: DriverSettings): NodeRecord[] {
  return membersOf(state).filter((node) => hasEngine(node, driver));
}

/**
 * Returns the URLs at which the workers of a pool reach the API: those in its settings, or else the usable addresses of
 * members. Workers of the driver `local` can also use their own member, so for them the list may be empty.
 */
export function workerUrlsOf(state: Members, { urls, driver }: PoolSettings): readonly string[] {
  if (urls !== undefined) return urls;
  const all = membersOf(state).flatMap(({ http }) => (http === null || EVERY_INTERFACE.test(http) ? [] : [http]));
  const remote = all.filter((url) => !LOOPBACK.test(url));
  return remote.length === 0 && (driver.kind === 'local' || driver.kind === 'command') ? all : remote;
}

/** Returns the URLs that the settings of pools give to workers, or gave to machines that still exist. */
export function urlsInUse({ pools, machines }: Pick<ClusterState, 'pools' | 'machines'>): ReadonlySet<string> {
  const sources = [...pools.values().map(({ settings }) => settings), ...machines.values()];
  return new Set(sources.flatMap(({ urls = [] }) => urls));
}

/** Adds the labels `os` and `arch`, unless the settings have them. */
export function withPlatform(state: Members, settings: PoolSettings): PoolSettings {
  const { driver, machine } = settings;
  const own = driver.kind === 'local' ? membersWithEngine(state, driver)[0]?.platform : undefined;
  const { os, arch } = own ?? USUAL_PLATFORM;
  return { ...settings, machine: { ...machine, labels: { os, arch, ...machine.labels } } };
}

/** Refuses settings with which no member could start a machine that joins. */
export function refuseUnusable(state: ClusterState, settings: PoolSettings): Refusal | null {
  const { driver } = settings;
  const { kind, engine } = driver;
  if (membersWithEngine(state, driver).length === 0) {
    const what = engine === kind ? `the engine ${kind}` : `an engine ${engine} of the kind ${kind}`;
    const hasDefaults = kind !== 'fleeting' && kind !== 'command';
    const how = engine === kind && hasDefaults ? `start one with --engine ${kind}, or ` : '';
    return refuse(
      'invalidRequest',
      `driver: no member has ${what}: ${how}add it to "engines" in a member's configuration`,
      'driver',
    );
  }
  if (kind !== 'local' && workerUrlsOf(state, settings).length === 0) {
    return refuse(
      'invalidRequest',
      'url: is needed, because no member has an address that other machines can use',
      'url',
    );
  }
  const other = membersOf(state).find(({ http }) => settings.urls?.some((url) => hasOtherScheme(url, http)));
  if (other !== undefined && clusterHas(state, 'memberSchemeCheck'))
    return refuse('invalidRequest', `url: has the wrong scheme: that member serves ${other.http}`, 'url');
  for (const name of driver.secrets ?? []) {
    const secret = state.secrets.get(secretKey({ project: POOL_SECRETS_PROJECT, name }));
    const set = `quorate secret set ${name} --project ${POOL_SECRETS_PROJECT}`;
    if (typeof secret?.sealed !== 'string')
      return refuse('unknownSecret', `driver: the secret ${name} is not set: ${set}`, 'driver');
    if (secret.forPools === undefined)
      return refuse('unknownSecret', `driver: jobs can use the secret ${name}: delete it, then ${set}`, 'driver');
  }
  return null;
}

/**
 * Returns whether a URL names a member's address with a scheme that the member does not serve. Without a port, the
 * schemes mean different servers. A member with HTTPS also accepts HTTP from its own machine.
 */
function hasOtherScheme(url: string, served: string | null): boolean {
  if (!/:\d+$/.test(url)) return false;
  if (url.startsWith('https:')) return served === url.replace('https:', 'http:');
  return !LOOPBACK.test(url) && served === url.replace('http:', 'https:');
}

function membersOf({ nodes }: Members): NodeRecord[] {
  return [...nodes.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}
