import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import type { Logger } from 'pino';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { LineSplitter } from '../../../src/base/line-splitter.ts';
import { shellCode } from '../../../src/base/shell-code.ts';
import { killGroup } from '../../platform/run-tool.ts';
import { EngineError } from '../driver.ts';
import { hideSecrets } from '../engine-output.ts';

const HANDSHAKE_MS = 30_000;
const LINE_LENGTH = 1000;
const LOG_LINES_PER_MINUTE = 60;
const MINUTE_MS = 60_000;

/** The variables without which a plugin prints a hint and exits. The value is the same everywhere, and is no secret. */
const HANDSHAKE_VARIABLES = {
  FLEETING_INSTANCE_GROUP_PLUGIN: '4c6410b1-cb78-4962-8c76-ab936d0ea908',
  PLUGIN_PROTOCOL_VERSIONS: '0',
};

const WATCHED = shellCode(readFileSync(new URL('./watch-plugin.sh', import.meta.url), 'utf8'));

export interface PluginLaunch {
  readonly program: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The texts to mask in the plugin's log and error messages. */
  readonly secrets: readonly string[];
  readonly logger: Logger;
}

export interface PluginProcess {
  readonly socket: string;
  /** A private folder that is removed when the process ends. */
  readonly folder: string;
  hasEnded(): boolean;
  kill(): Promise<void>;
}

/**
 * Starts a plugin and reads its handshake.
 * @throws EngineError `refused`
 */
export async function startPluginProcess(launch: PluginLaunch, signal: AbortSignal): Promise<PluginProcess> {
  const { program, secrets } = launch;
  // The pool's own folder is not used, because its path can be too long for a socket.
  const folder = await mkdtemp(join(tmpdir(), 'quorate-plugin-'));
  const env = { ...launch.env, ...HANDSHAKE_VARIABLES, PLUGIN_UNIX_SOCKET_DIR: folder };
  const child = spawn('/bin/sh', ['-c', WATCHED, program, folder], { env, detached: true });
  const { promise: firstLine, resolve } = Promise.withResolvers<string | null>();
  const lastLogLine = forwardLog(child, launch);
  onLines(child.stdout, resolve);
  child.on('error', () => resolve(null)).on('close', () => resolve(null));

  const hasEnded = (): boolean => child.exitCode !== null || child.signalCode !== null;
  const kill = async (): Promise<void> => {
    if (child.pid !== undefined && !hasEnded()) killGroup(child.pid);
    await rm(folder, { recursive: true, force: true });
  };

  const line = await withTimeout(firstLine, HANDSHAKE_MS, signal);
  const socket = typeof line === 'string' ? /^1\|0\|unix\|([^|]+)\|grpc\|?$/.exec(line)?.[1] : undefined;
  if (socket !== undefined) return { socket, folder, hasEnded, kill };
  await kill();
  let what = `ended at its start: ${lastLogLine()}`;
  if (line === TIMED_OUT) what = 'printed no handshake in time';
  else if (line !== null) what = `is not a fleeting plugin of protocol 0: it printed "${line}"`;
  throw new EngineError('refused', hideSecrets(`${program} ${what}`, secrets));
}

/**
 * Copies the plugin's log to the member's, at a limited rate.
 * @returns a function that returns the plugin's last line
 */
function forwardLog(child: ChildProcessWithoutNullStreams, { logger, secrets }: PluginLaunch): () => string {
  let last = '';
  let minute = { since: -Infinity, lines: 0 };
  onLines(child.stderr, (line) => {
    last = line;
    if (/"@level":"(?:trace|debug)"/.test(line)) return;
    if (performance.now() - minute.since >= MINUTE_MS) minute = { since: performance.now(), lines: 0 };
    minute.lines += 1;
    if (minute.lines <= LOG_LINES_PER_MINUTE) logger.info({ line: hideSecrets(line, secrets) }, 'log of the plugin');
    if (minute.lines === LOG_LINES_PER_MINUTE + 1) logger.warn('the plugin logs too much; dropping lines for a minute');
  });
  child.on('exit', (exitCode, signal) => logger.info({ exitCode, signal }, 'the plugin has ended'));
  return () => last;
}

function onLines(stream: Readable, onLine: (line: string) => void): void {
  const onOverflow = (beginning: string): string => beginning.slice(0, LINE_LENGTH);
  const splitter = new LineSplitter({ endings: 'crlf', maxLength: 2 * LINE_LENGTH, onOverflow });
  stream.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) if (line !== '') onLine(line.slice(0, LINE_LENGTH));
  });
}
