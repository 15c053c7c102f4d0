import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { UsageError } from '../../../../../node/client/usage-error.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { lastFlagValue, shellWords, withoutFlags } from '../common/invocation.ts';
import { findNodeTool, pluginSteps, selectionOf } from './node-plugin.ts';

/** The arguments with which each framework runs whole. */
const UNDIVIDED = {
  jest: /^(-f|--(shard|only-?failures|list-?tests|collect-?tests))$/i,
  vitest: /^--(shard|last-?failed|merge-?reports)$/i,
  mocha: /^(-p|--parallel)$/,
};

/** The result and the milliseconds of each file, by its path. */
const JestCache = z.record(z.string(), z.tuple([z.number(), z.number()]));

/**
 * Returns the framework for jest, or null for any other command. jest lists only whole files, whatever `split`
 * requests.
 */
export async function detectJest(request: FrameworkRequest): Promise<Framework | null> {
  const found = findNodeTool(request, 'jest', UNDIVIDED.jest);
  if (found === null) return null;
  const list = `${found.start} ${shellWords(found.args)}`;
  const options = { processors: availableParallelism(), timings: cachedTimings(request), ...optionsOf(request) };
  return {
    name: 'jest',
    startupMs: 700,
    claimsUnits: true,
    ...((lastFlagValue(found.args, /^(-u|--update-?[sS]napshot)$/) ?? 'false') !== 'false' && { updatesFiles: true }),
    ...(!found.isWrapped && { select: selectionOf }),
    ...pluginSteps({ split: request.split, options, list, merge: () => list }),
  };
}

function optionsOf(request: FrameworkRequest): Readonly<Record<string, unknown>> {
  const { needsList, hasPools, isFollowed, splitsOnlyToFilter } = request;
  return { needsList, hasPools, isFollowed, splitsOnlyToFilter };
}

/**
 * Returns the milliseconds of each file from jest's cache, for each configuration that the user has run in this folder.
 * The timings decide whether jest waits for work that tests have left running.
 */
function cachedTimings({ folder, env = {} }: FrameworkRequest): readonly Record<string, number>[] {
  const cwd = join(env['TMPDIR'] || env['TMP'] || env['TEMP'] || '/tmp', `jest_${process.getuid?.().toString(36)}`);
  return globSync('perf-cache-*', { cwd }).flatMap((name) => {
    const cache = JestCache.safeParse(parseJsonOrNull(readTextOrEmpty(join(cwd, name)))).data ?? {};
    const own = Object.entries(cache).filter(([path]) => path.startsWith(join(folder, '/')));
    return own.length > 0 ? [Object.fromEntries(own.map(([path, [, ms]]) => [relative(folder, path), ms]))] : [];
  });
}

export async function detectVitest(request: FrameworkRequest): Promise<Framework | null> {
  const found = findNodeTool(request, 'vitest', UNDIVIDED.vitest);
  if (found === null) return null;
  const updatesFiles = !['false', 'none'].includes(lastFlagValue(found.args, /^(-u|--update)$/) ?? 'none');
  // Two workers cannot update the snapshots of one file.
  const split = updatesFiles && request.split === 'test' ? 'file' : request.split;
  const list = `${found.start} ${shellWords(withoutFlags(found.args, { '--ui': 0 }))}`;
  const options = { updatesFiles, ...optionsOf(request) };
  return {
    name: 'vitest',
    startupMs: 700,
    // With `--split test`, a batch neither claims units nor continues the listing process: the selected tests of a file
    // start together, and the listing has already imported the files.
    ...(split !== 'test' && { claimsUnits: true, ...(!found.isWrapped && { select: selectionOf }) }),
    ...(updatesFiles && { updatesFiles }),
    ...pluginSteps({ split, options, list, merge: () => list }),
  };
}

/**
 * Returns the framework for mocha, or null for any other command. Only one worker may list, because loading the files
 * may open a port. So it has no `select`.
 */
export async function detectMocha(request: FrameworkRequest): Promise<Framework | null> {
  const found = findNodeTool(request, 'mocha', UNDIVIDED.mocha);
  if (found === null) return null;
  if (found.args.some((word) => /^(-w|--watch)$/.test(word))) throw new UsageError('--watch never ends', 'remove it');
  const list = `${found.start} ${shellWords(found.args)}`;
  return {
    name: 'mocha',
    startupMs: 400,
    exitsWithFailureCount: true,
    ...pluginSteps({ split: request.split, options: optionsOf(request), list }),
  };
}
