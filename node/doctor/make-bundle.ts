import { lstat, open, readdir, readFile } from 'node:fs/promises';
import { cpus, freemem, loadavg, release, totalmem, uptime } from 'node:os';
import { join } from 'node:path';
import type { PoolView } from '../../src/api/views/pool-view.ts';
import { asError } from '../../src/base/errors.ts';
import { UsageError } from '../client/usage-error.ts';
import { runnerLayout, runnerRoot } from '../platform/attempts/attempt-layout.ts';
import { readTool } from '../platform/run-tool.ts';
import { VERSION } from '../platform/version.ts';
import type { Diagnosis } from './diagnose.ts';
import { createRedact, knownSecrets, type SecretSources } from './redact.ts';
import { ANSWER_MS } from './report/reach.ts';

/** The number of bytes from the end of each log that a bundle includes. */
const LOG_BYTES = 1024 * 1024;
const FOLDER_ENTRIES_MAX = 200;
const PROGRAMS = ['bwrap', 'pasta', 'crun', 'runc', 'podman'];
/** Matches the variables that a bundle lists. It includes only their names. */
const VARIABLES = /^(?:QUORATE_|OTEL_|AWS_|NODE_|(?:https?|no)_proxy$)/i;
/** The settings whose values a bundle omits, because they are free text for other programs. */
const OMITTED_SETTINGS = ['engines', 'devices', 'join'];

export interface BundleSources extends SecretSources {
  readonly report: object;
  readonly diagnosis: Diagnosis;
  /** Paths of further logs. */
  readonly logs: readonly string[];
}

/**
 * Collects what a bug report needs as one JSON document. It includes only the parts that are named here. None of them
 * is meant to contain a secret, but secrets are removed from them nevertheless.
 * @throws a system error if one of `logs` cannot be read
 */
export async function makeBundle(sources: BundleSources): Promise<string> {
  const { report, diagnosis, dataDir, settings, env } = sources;
  const { facts, client } = diagnosis;
  const logs = await Promise.all(sources.logs.map(async (path) => ({ path, lines: await lastLines(path) })));
  const runnerLog = dataDir === null ? null : runnerLayout(runnerRoot(dataDir)).logFile;
  const request = { query: { consistency: 'stale' }, signal: AbortSignal.timeout(ANSWER_MS) } as const;
  const stats = client && (await orError(client.call('GET /v1/stats', request)));
  const bundle = {
    version: VERSION,
    createdAt: new Date().toISOString(),
    report,
    system: await describeSystem(),
    variables: Object.keys(env)
      .filter((name) => VARIABLES.test(name))
      .toSorted(),
    settings: Object.fromEntries(
      Object.entries(settings).map(([name, value]) => [name, OMITTED_SETTINGS.includes(name) ? 'omitted' : value]),
    ),
    dataFolder: dataDir && (await orError(listFolder(dataDir))),
    cluster: facts && {
      ...facts,
      pools: facts.pools instanceof Error ? facts.pools : facts.pools.map(poolPart),
      stats,
    },
    logs: [...(runnerLog === null ? [] : [{ path: runnerLog, lines: await orError(lastLines(runnerLog)) }]), ...logs],
  };
  return `${JSON.stringify(createRedact(await knownSecrets(sources))(bundle), null, 2)}\n`;
}

/** Returns the part of a pool that a bundle includes. It omits the driver's options, which may contain credentials. */
function poolPart({ name, state, manager, problem, mismatch, machines, settings }: PoolView): object {
  return { name, state, manager, problem, mismatch, machines, driver: settings.driver.kind };
}

async function describeSystem(): Promise<object> {
  const linesOf = (path: string) => orError(readFile(path, 'utf8').then((text) => text.trim().split('\n')));
  const versionOf = async (program: string) => {
    const run = readTool([program, '--version'], { timeoutMs: ANSWER_MS });
    return [program, await orError(run.then((stdout) => stdout.split('\n')[0]))] as const;
  };
  return {
    platform: `${process.platform} ${release()} ${process.arch}`,
    distribution: await linesOf('/etc/os-release'),
    node: process.version,
    user: process.getuid?.(),
    cpus: cpus().length,
    load: loadavg(),
    memory: { totalBytes: totalmem(), freeBytes: freemem() },
    uptimeSeconds: uptime(),
    controlGroups: await linesOf('/proc/self/cgroup'),
    processLimits: await linesOf('/proc/self/limits'),
    programs: Object.fromEntries(await Promise.all(PROGRAMS.map(versionOf))),
  };
}

async function listFolder(folder: string): Promise<readonly string[]> {
  const names = (await readdir(folder)).toSorted().slice(0, FOLDER_ENTRIES_MAX);
  return Promise.all(
    names.map(async (name) => {
      const { mode, uid, size, mtime } = await lstat(join(folder, name));
      return `${mode.toString(8)} ${uid} ${size} ${mtime.toISOString()} ${name}`;
    }),
  );
}

/**
 * Returns the last lines of a log. A first line that was cut is dropped, because the rest of a token would not be
 * recognised as one.
 * @throws a system error
 */
async function lastLines(path: string): Promise<readonly string[]> {
  await using file = await open(path, 'r');
  const stats = await file.stat();
  if (!stats.isFile()) throw new UsageError(`${path} is not a regular file`, 'write the log to a file first');
  const position = Math.max(0, stats.size - LOG_BYTES);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(stats.size - position), { position });
  // Lines of Base64 are masked here, because the redaction sees single lines and would not recognise a PEM key.
  const text = buffer.toString('utf8', 0, bytesRead).replaceAll(/^[A-Za-z0-9+/=]{16,}\r?$/gm, '***');
  return text
    .trimEnd()
    .split('\n')
    .slice(position === 0 ? 0 : 1);
}

function orError<Value>(promise: Promise<Value>): Promise<Value | Error> {
  return promise.catch((error: unknown) => asError(error));
}
