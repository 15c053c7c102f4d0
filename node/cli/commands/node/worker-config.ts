import { randomBytes, X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { Level } from 'pino';
import { Rejection } from '../../../../src/base/errors.ts';
import { normalizeTime } from '../../../../src/base/normalize-time.ts';
import { plainValue } from '../../../../src/base/plain-value.ts';
import { expandSizeUnit, parseSize } from '../../../../src/base/units.ts';
import { splitAddresses } from '../../../../src/client/http/find-cluster.ts';
import { baseUrl, shownAddress } from '../../../../src/client/http/transport.ts';
import { DISK_LIMIT_VARIABLE } from '../../../../src/resources/worker-reserve.ts';
import { UsageError } from '../../../client/usage-error.ts';
import {
  checkEnvironment,
  checkFlags,
  defaultDataDir,
  mergeSources,
  readSmallFile,
  runnerConfigOf,
  type SettingName,
  type NodeSettings,
  splitLabels,
  variableOf,
} from '../../../server/config/index.ts';
import type { SpotSource } from '../../../worker/remote/index.ts';
import { DEADLINE_MARGIN_MS, type WorkerConfig } from '../../../worker/remote/worker-config.ts';
import { omitUndefined, readDurationFlag } from '../../flags/flag-values.ts';
import { readSecretValue } from '../../flags/read-value.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import type { WorkerFlagValues } from './node-commands.ts';

const HELP = 'quorate worker --help';
const FILE_BYTES_MAX = 1024 * 1024;
const UNREACHABLE_MS = 5 * 60_000;
/** The address of the instance metadata service on AWS, GCP and Azure, which `--spot` polls. */
const METADATA_URL = 'http://169.254.169.254';

/** The settings that a worker shares with a node. */
const SHARED = [
  'data',
  'cpu',
  'gpu',
  'memory',
  'resources',
  'devices',
  'adbServer',
  'labels',
  'isolation',
  'sandboxPath',
  'jobUser',
  'privileged',
  'exec',
  'blobSpace',
  'logLevel',
] as const satisfies readonly SettingName[];

type TextOption = 'token' | 'ca' | 'name' | 'deadline' | 'spot' | 'idleExit' | 'maxAge' | 'maxJobs' | 'unreachableExit';

/**
 * Returns the configuration of a worker. Flags take precedence over the variables that are named after them.
 * @throws UsageError
 */
export async function workerConfig(
  context: CommandContext,
  options: WorkerFlagValues,
): Promise<WorkerConfig & { readonly logLevel: Level }> {
  const { env } = context;
  const given = (name: TextOption): string | undefined => {
    const variable = `QUORATE_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`;
    return options[name] ?? (plainValue(env[variable] ?? '') || undefined);
  };
  try {
    const settings = await sharedSettings(env, options);
    const token = given('token');
    const data = resolve(settings.data ?? `${defaultDataDir(env)}-worker`);
    const isTemporary = options.temporaryData === true;
    if (isTemporary && options.keepJobs === true) {
      throw new UsageError('--keep-jobs needs the data folder that --temporary-data removes', HELP);
    }
    return {
      urls: urlsOf(options.url?.join(',') ?? plainValue(env['QUORATE_URL'] ?? '')),
      ca: await certificatesIn(given('ca')),
      env,
      dataDir: isTemporary ? resolve(data, `quorate-worker-${randomBytes(8).toString('hex')}`) : data,
      ...(isTemporary && { hasTemporaryData: true }),
      name: given('name') ?? hostname(),
      runner: runnerConfigOf(settings),
      exec: settings.exec === false ? 'disabled' : 'allowed',
      blobSpaceBytes: settings.blobSpace ?? null,
      diskLimitBytes: diskLimitOf(plainValue(env[DISK_LIMIT_VARIABLE] ?? '')),
      logLevel: settings.logLevel ?? (context.stderr.isTerminal ? 'warn' : 'info'),
      onSignal: options.keepJobs === true ? 'keepJobs' : 'endJobs',
      deadlineMs: deadlineOf(given('deadline')),
      spot: spotOf(given('spot')),
      idleExitMs: limitOf('--idle-exit', given('idleExit')) ?? Infinity,
      maxAgeMs: limitOf('--max-age', given('maxAge')) ?? Infinity,
      maxJobs: maxJobsOf(given('maxJobs')),
      unreachableMs: limitOf('--unreachable-exit', given('unreachableExit')) ?? UNREACHABLE_MS,
      poolToken: await tokenOf(context, token),
      keyFiles: token?.startsWith('@') === true && token !== '@-' ? [resolve(token.slice(1))] : [],
    };
  } catch (error) {
    throw error instanceof Rejection ? new UsageError(error.message, HELP, error.code) : error;
  }
}

async function sharedSettings(env: CommandContext['env'], options: WorkerFlagValues): Promise<NodeSettings> {
  const { label, resource, device: devices } = options;
  const named: Readonly<Record<string, unknown>> = {
    ...options,
    labels: label && splitLabels(label, '--label'),
    resources: resource && splitLabels(resource, '--resource'),
    devices,
  };
  const variables = Object.fromEntries(SHARED.map(variableOf).map((name) => [name, env[name]]));
  const flags = omitUndefined(Object.fromEntries(SHARED.map((name) => [name, named[name]])));
  return mergeSources(await checkEnvironment(variables), await checkFlags(flags)).settings;
}

function urlsOf(text: string): readonly string[] {
  const urls = splitAddresses(text);
  if (urls.length === 0) throw new UsageError('a worker needs the address of the cluster: --url or QUORATE_URL', HELP);
  return urls.map((url) => {
    try {
      return baseUrl(url);
    } catch {
      throw new UsageError(`invalid node address: ${shownAddress(url)}`, 'use the form https://quorate.example.com');
    }
  });
}

async function tokenOf(context: CommandContext, text: string | undefined): Promise<string | null> {
  if (text === undefined) return null;
  const read = () =>
    text === '@-'
      ? readSecretValue(context, 'Token: ')
      : readSmallFile(text.slice(1), FILE_BYTES_MAX, 'the token file');
  const token = plainValue((text.startsWith('@') ? await read() : text).trim());
  if (!/^[\x21-\x7e]+$/.test(token)) throw new UsageError('the token is empty or contains invalid characters', HELP);
  return token;
}

async function certificatesIn(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  const text = await readSmallFile(file, FILE_BYTES_MAX, 'the file of --ca');
  try {
    new X509Certificate(text);
    return text;
  } catch {
    throw new UsageError(`--ca: ${file} contains no certificate in PEM`, HELP);
  }
}

function limitOf(flag: string, text: string | undefined): number | undefined {
  const ms = text === undefined ? undefined : readDurationFlag(flag, text);
  if (ms === 0) throw new UsageError(`${flag} must be longer than 0s`, HELP);
  return ms;
}

function diskLimitOf(text: string): number | null {
  try {
    return parseSize(expandSizeUnit(text || '0')) || null;
  } catch {
    throw new UsageError(`${DISK_LIMIT_VARIABLE} must be a size such as 20GiB, not ${text}`, HELP);
  }
}

function maxJobsOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new UsageError(`--max-jobs must be a number from 1, not ${text}`, HELP);
  return Number(text);
}

function deadlineOf(text: string | undefined): number {
  if (text === undefined) return Infinity;
  const time = normalizeTime(text);
  const isTime = /^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$/.test(time);
  if (!isTime && /^\d{4}-/.test(text)) {
    throw new UsageError(
      `--deadline must be a duration, or a time with an offset such as Z or +01:00, not ${text}`,
      HELP,
    );
  }
  const ms = isTime ? Date.parse(time) - Date.now() : readDurationFlag('--deadline', text);
  if (ms > DEADLINE_MARGIN_MS) return ms;
  throw new UsageError(`--deadline must be more than ${DEADLINE_MARGIN_MS / 1000}s from now, not ${text}`, HELP);
}

function spotOf(text: string | undefined): SpotSource | null {
  if (text === undefined) return null;
  const [, provider, url = METADATA_URL] = /^(aws|gcp|azure)(?:=(http:\/\/[^/@?#]+)\/?)?$/.exec(text) ?? [];
  if (provider !== undefined && URL.canParse(url)) return { provider: provider as SpotSource['provider'], url };
  throw new UsageError(`--spot must be aws, gcp or azure, or one of them with =http://HOST:PORT, not ${text}`, HELP);
}
