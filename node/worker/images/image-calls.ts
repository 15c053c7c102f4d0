// This file has the code that the calls of podman and docker share.
import { mkdtempDisposable, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { runTool, type ToolOptions, type ToolResult } from '../../platform/run-tool.ts';
import type { InspectedImage } from './inspected-image.ts';

const CALL_TIMEOUT_MS = 5 * 60_000;
/** Pulling a large image over a slow connection takes long; after this time its registry is considered stuck. */
export const PULL_TIMEOUT_MS = 60 * 60_000;
const OUTPUT_BYTES_MAX = 8 * 1024 * 1024;
const MESSAGE_CHARACTERS_MAX = 500;

export interface EngineOptions {
  readonly executable: string;
  /** A prefix for the command, such as `unshare`. */
  readonly within?: readonly string[];
  /** The folder for images. */
  readonly folder: string;
  /** A folder for temporary files, which is emptied at each start of the node. */
  readonly temporary: string;
  readonly env: NodeJS.ProcessEnv;
  /** The time limit of the calls that set none of their own. */
  readonly timeoutMs?: number;
}

type CallOptions = Pick<ToolOptions, 'cwd' | 'env' | 'signal' | 'timeoutMs'>;

/**
 * Runs podman or docker with these arguments, and returns its standard output.
 * @throws the reason of the signal; a Rejection if every machine would fail in the same way, otherwise a Fault
 */
export type ImageEngineCall = (args: readonly string[], options?: CallOptions) => Promise<string>;

/** Returns a function that calls the engine, with the arguments `first` before those of each call. */
export function bindEngineCall(
  {
    executable,
    within = [],
    env,
    timeoutMs = CALL_TIMEOUT_MS,
  }: Pick<EngineOptions, 'executable' | 'within' | 'env' | 'timeoutMs'>,
  first: readonly string[],
): ImageEngineCall {
  const defaults = { env, timeoutMs, outputBytes: OUTPUT_BYTES_MAX };
  return async (args, options = {}) => {
    const result = await runTool([...within, executable, ...first, ...args], { ...defaults, ...options });
    if (result.error === null) return result.stdout.toString();
    options.signal?.throwIfAborted();
    throw classifyFailure(result);
  };
}

/**
 * The messages of registries, podman and docker if there is no such image, if it is for another platform or is an
 * artifact, or if the credentials are refused. Everything else, such as a registry that does not answer, may be
 * transient or affect only this machine.
 */
const REFUSALS = [
  /\b(manifest|name) unknown\b/i,
  /\bunauthorized\b|\bauthentication required\b|\bno basic auth credentials\b|\baccess denied\b|\baccess to the resource is denied\b/i,
  /(^|: )denied: /i,
  /\bstatus(code)?: 40[134]\b/i,
  /\bno image found in\b|\bno matching manifest for\b/i,
  /\boperation on artifact\b|\bcannot be used on this platform\b/i,
  /\binvalid reference format\b/i,
];

/**
 * Converts a failed call to an error. Only the last line of the standard error is used, because the earlier lines
 * report progress.
 */
function classifyFailure({ end, error, stderr }: ToolResult): Rejection | Fault {
  const lastLine = (stderr.trim().split('\n').at(-1) ?? '').replace(/^Error: /, '');
  const message = (lastLine || String(error)).slice(0, MESSAGE_CHARACTERS_MAX).toWellFormed();
  if (end.kind === 'timedOut') return new Fault('timedOut', `podman or docker did not finish in time: ${message}`);
  return REFUSALS.some((refusal) => refusal.test(lastLine))
    ? new Rejection('invalidRequest', message, { field: 'image' })
    : new Fault('blobUnavailable', message);
}

/** Returns the engine's description of an image, or null if there is no such image on this machine. */
export async function inspectImage(call: ImageEngineCall, name: string): Promise<InspectedImage | null> {
  try {
    const [found] = JSON.parse(await call(['image', 'inspect', name])) as readonly InspectedImage[];
    return found ?? null;
  } catch (error) {
    if (error instanceof Fault && /not known|no such image/i.test(error.message)) return null;
    throw error;
  }
}

/**
 * Writes the credentials for a registry to a temporary `config.json`. They are not passed as arguments, which every
 * user of the machine can read.
 * @param action gets the folder with the file, which is removed afterwards
 */
export async function withLogin<Result>(
  { temporary }: Pick<EngineOptions, 'temporary'>,
  { registries, credentials }: { readonly registries: readonly string[]; readonly credentials: string },
  action: (folder: string) => Promise<Result>,
): Promise<Result> {
  await using folder = await mkdtempDisposable(join(temporary, 'login-'));
  const auth = Buffer.from(credentials).toString('base64');
  const auths = Object.fromEntries(registries.map((registry) => [registry, { auth }]));
  await writeFile(join(folder.path, 'config.json'), JSON.stringify({ auths }), { mode: 0o600 });
  return await action(folder.path);
}

/** Returns a text that changes whenever the file is written or replaced, or null if the file does not exist. */
export async function fileVersion(path: string): Promise<string | null> {
  // A file that cannot be examined counts as missing.
  const stats = await stat(path).catch(() => null);
  return stats === null ? null : `${stats.ino} ${stats.mtimeMs} ${stats.size}`;
}

/**
 * Removes an image of podman, but not its parents that have lost their names, in which jobs may be running.
 * @throws as `ImageEngineCall`
 */
export async function removePodmanImage(call: ImageEngineCall, id: string): Promise<void> {
  try {
    await call(['image', 'rm', '--force', '--no-prune', id]);
  } catch (error) {
    // Podman before 4.3 lacks the flag, and ends its answer with a hint to its help.
    if (!(error instanceof Fault) || !/unknown flag|--help/.test(error.message)) throw error;
    await call(['image', 'rm', '--force', id]);
  }
}
