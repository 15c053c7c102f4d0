import { join, resolve } from 'node:path';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { formatAddress, isLoopback, sameAddress } from '../../platform/net/address.ts';
import { readTlsFiles, type TlsConfig } from '../../platform/net/tls-config.ts';
import { namedEngines } from '../../pools/index.ts';
import { SETTINGS_FILE } from '../storage/node-files.ts';
import { defaultBulkAddress, resolveAddresses, withIpv4Fallback } from './addresses.ts';
import {
  DEFAULT_TIMING,
  type NodeConfig,
  type SettingsHistory,
  type TimingConfig,
  DEFAULT_BLOB_COPIES,
} from './config.ts';
import { withLastSettings } from './last-settings.ts';
import { refuseSetting, runnerConfigOf } from './runner-settings.ts';
import { FLAG_OF, type RawSettings, type NodeSettings } from './settings.ts';
import { checkEnvironment, checkFile, checkFlags, mergeSources } from './sources.ts';

/** The election timeout must allow for one or two lost heartbeats. */
const HEARTBEATS_PER_ELECTION = 3;

/** The settings that name the certificate file and the key file of each server. */
const TLS_SETTINGS = {
  http: { certificateFile: 'httpTlsCert', keyFile: 'httpTlsKey' },
  grpc: { certificateFile: 'grpcTlsCert', keyFile: 'grpcTlsKey' },
} as const;

export interface NodeConfigRequest {
  readonly mode: NodeConfig['mode'];
  readonly flags: RawSettings;
  /** The value of `--config`. QUORATE_CONFIG is used if it is missing. */
  readonly file: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The data folder if no source sets one. */
  readonly defaultDataDir: string;
  readonly defaultLogLevel: NodeConfig['logLevel'];
}

/**
 * Returns the configuration of a node. The order of precedence is flags, environment, configuration file, the last
 * start (as `withLastSettings` says, and always its addresses), defaults.
 * A setting replaces the whole value of a source with lower precedence, also for lists.
 * @throws Rejection `invalidRequest`, `forbidden` with the flag, variable or setting at fault
 */
export async function loadNodeConfig(request: NodeConfigRequest): Promise<NodeConfig> {
  const { env } = request;
  const path = request.file ?? env['QUORATE_CONFIG'] ?? '';
  const file = path === '' ? [] : [await checkFile(path)];
  const given = mergeSources(...file, await checkEnvironment(env), await checkFlags(request.flags));
  const dataDir = resolve(given.settings.data ?? request.defaultDataDir);
  const { settings, history } = await withLastSettings(given, dataDir, path === '' ? 'none' : 'given');
  try {
    return await buildConfig({ ...settings, data: dataDir }, history, request);
  } catch (error) {
    if (history.last !== 'used' || !(error instanceof Rejection)) throw error;
    const origin = `this restart uses the settings of the last start, in ${join(dataDir, SETTINGS_FILE)}`;
    throw new Rejection(error.code, `${error.message}; ${origin}`, { field: '--data' });
  }
}

async function buildConfig(
  settings: NodeSettings & { readonly data: string },
  history: SettingsHistory,
  { mode, defaultLogLevel, env }: NodeConfigRequest,
): Promise<NodeConfig> {
  const dataDir = settings.data;
  const addresses = await resolveAddresses(settings, dataDir);
  const config: NodeConfig = {
    dataDir,
    mode,
    bootstrap: settings.bootstrap ?? false,
    join: settings.join ?? [],
    ...addresses,
    httpTls: await readTls(settings, 'http'),
    grpcTls: await readTls(settings, 'grpc'),
    bulk: withIpv4Fallback(settings.bulk ?? defaultBulkAddress(addresses.p2p)),
    advertise: settings.advertise ?? [],
    httpUrl: settings.advertiseUrl ?? null,
    allowedHosts: settings.allowHosts ?? [],
    allowedOrigins: settings.allowOrigins ?? [],
    layers: {
      fetchHosts: settings.allowFetch ?? [],
      cacheProperties: settings.cacheProperty ?? [],
      clientEnv: settings.allowClientEnv ?? [],
    },
    mirrors: settings.mirror ?? [],
    engines: {
      ...(mode === 'dev' && namedEngines.parse({ local: { kind: 'local', endWithMember: true } })),
      ...settings.engine,
      ...settings.engines,
    },
    runner: settings.runner === false ? null : runnerConfigOf(settings),
    blobs: {
      spaceBytes: settings.blobSpace ?? LIMITS.blobSpaceBytes,
      copies: settings.blobCopies ?? DEFAULT_BLOB_COPIES,
    },
    exec: settings.exec === false ? 'disabled' : 'allowed',
    onStop: (settings.killJobs ?? mode === 'dev') ? 'killJobs' : 'keepJobs',
    firstTokens: settings.printTokens === false ? 'files' : 'values',
    logLevel: settings.logLevel ?? defaultLogLevel,
    timing: resolveTiming(settings),
    history,
    traces: traceVariables(env),
  };
  checkTogether(config);
  return config;
}

function resolveTiming(settings: NodeSettings): TimingConfig {
  const leaseMs = settings.runnerLease ?? DEFAULT_TIMING.leaseMs;
  const grace = DEFAULT_TIMING.lostAfterMs / DEFAULT_TIMING.leaseMs;
  const electionMs = settings.election ?? DEFAULT_TIMING.electionMs;
  // The default heartbeat shrinks with the election timeout, so that a shorter timeout needs no other flag.
  const mostHeartbeatMs = Math.floor((electionMs * DEFAULT_TIMING.heartbeatMs) / DEFAULT_TIMING.electionMs);
  return {
    tickMs: settings.tick ?? DEFAULT_TIMING.tickMs,
    electionMs,
    heartbeatMs: settings.heartbeat ?? Math.min(DEFAULT_TIMING.heartbeatMs, mostHeartbeatMs),
    leaseMs,
    lostAfterMs: settings.runnerLostAfter ?? Math.ceil(leaseMs * grace),
    compareMs: settings.compareState ?? DEFAULT_TIMING.compareMs,
  };
}

function checkTogether(config: NodeConfig): void {
  const { mode, http, p2p, grpc, timing } = config;
  if (config.bootstrap && config.join.length > 0) {
    refuseSetting(
      '--bootstrap',
      '--bootstrap creates a new cluster and --join joins an existing one: use only one of them',
    );
  }
  if (mode === 'dev' && config.join.length > 0)
    refuseSetting('--join', 'dev starts a cluster with a single node: use quorate up --join to join a cluster');
  if (mode === 'dev' && !isLoopback(http.host)) {
    throw new Rejection(
      'forbidden',
      `dev requires no token, so it listens only on loopback addresses, not on ${formatAddress(http)}`,
      { field: '--http' },
    );
  }
  if (http.port !== 0 && sameAddress(http, p2p)) refuseSetting('--p2p', '--http and --p2p must be different addresses');
  if (grpc.port !== 0 && (sameAddress(grpc, http) || sameAddress(grpc, p2p))) {
    refuseSetting('--grpc', '--grpc must differ from --http and --p2p');
  }
  if (timing.tickMs > timing.heartbeatMs) refuseSetting('--tick', '--tick must not be longer than --heartbeat');
  if (timing.heartbeatMs * HEARTBEATS_PER_ELECTION > timing.electionMs) {
    refuseSetting('--election', `--election must be at least ${HEARTBEATS_PER_ELECTION} times --heartbeat`);
  }
  if (timing.lostAfterMs <= timing.leaseMs) {
    refuseSetting('--runner-lost-after', '--runner-lost-after must be longer than --runner-lease');
  }
}

/** @throws Rejection `invalidRequest` if only one file is given, or if they are not a certificate and its key */
async function readTls(settings: NodeSettings, service: keyof typeof TLS_SETTINGS): Promise<TlsConfig | null> {
  const names = TLS_SETTINGS[service];
  const { [names.certificateFile]: certificateFile, [names.keyFile]: keyFile } = settings;
  if (certificateFile === undefined && keyFile === undefined) return null;
  if (certificateFile === undefined || keyFile === undefined) {
    const flag = FLAG_OF[certificateFile === undefined ? names.certificateFile : names.keyFile];
    refuseSetting(
      flag,
      `${flag}: ${FLAG_OF[names.certificateFile]} and ${FLAG_OF[names.keyFile]} must be set together`,
    );
  }
  const reading = await readTlsFiles({ certificateFile, keyFile });
  if (reading.kind !== 'unusable') return reading.tls;
  const flag = FLAG_OF[names[reading.file]];
  return refuseSetting(flag, `${flag}: ${reading.reason}`);
}

/**
 * Returns the OTEL_ variables that are not empty, or null unless they ask for traces. The result is a map because the
 * variables may contain credentials, and the entries of a map do not appear in JSON.
 */
export function traceVariables(env: Readonly<Record<string, string | undefined>>): ReadonlyMap<string, string> | null {
  const variables = new Map<string, string>();
  for (const [name, value = ''] of Object.entries(env)) {
    if (name.startsWith('OTEL_') && value.trim() !== '') variables.set(name, value.trim());
  }
  const is = (name: string, value: string): boolean => variables.get(name)?.toLowerCase() === value;
  if (is('OTEL_SDK_DISABLED', 'true') || is('OTEL_TRACES_EXPORTER', 'none')) return null;
  const switches = ['OTEL_EXPORTER_OTLP_ENDPOINT', 'OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', 'OTEL_TRACES_EXPORTER'];
  return switches.some((name) => variables.has(name)) ? variables : null;
}
