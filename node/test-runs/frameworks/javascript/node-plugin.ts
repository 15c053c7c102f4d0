import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { Rejection } from '../../../../src/base/errors.ts';
import type { Test } from '../../../../src/testing/test.ts';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest, Step } from '../common/framework.ts';
import { findProgram, type Invocation, shellWords } from '../common/invocation.ts';
import { readList, readResults, requestFile } from '../common/plugin-events.ts';

const BATCH = readFileSync(new URL('../plugins/batch.cjs', import.meta.url), 'utf8');

export const JAVASCRIPT_FRAMEWORK = /^(vitest|jest|playwright|node)$/;

/** Follows a command that may write coverage to the folder `$QUORATE_TEST_IN/coverage`, and keeps its exit code. */
export const RETURN_COVERAGE = `code=$? lcov=$QUORATE_TEST_IN/coverage/lcov.info
if [ -s "$lcov" ]; then mv "$lcov" "$QUORATE_TEST_OUT/coverage.lcov"; fi
exit $code`;

/** What a plugin finds in the configuration while it lists the tests. */
const Listing = z.object({
  notices: z.array(z.string()),
  sharesProcess: z.boolean().optional(),
  allowsEmpty: z.boolean().optional(),
  /** Only of node: how many of its arguments name files, and whether it reads them as globs. */
  paths: z.object({ count: z.number(), areGlobs: z.boolean() }).optional(),
});
export type Listing = z.infer<typeof Listing>;

/** As in the scripts of a package, the programs of the workspaces above it are found too. */
export const SET_PATH = `folder=$PWD programs=
while [ -n "$folder" ]; do programs=$programs$folder/node_modules/.bin: folder=\${folder%/*}; done
export PATH="$programs$PATH"`;

export interface NodePlugin {
  readonly split: FrameworkRequest['split'];
  /** The sources of the plugin. */
  readonly files: Readonly<Record<string, string>>;
  /** The plugin finds them in `batch.options`. */
  readonly options?: Readonly<Record<string, unknown>>;
  readonly list: string;
  readonly run: (tests: readonly Test[], listing: Listing) => Step;
  /** The script that checks the thresholds of the coverage that the batches have saved. */
  readonly conclude?: (listing: Listing) => string;
}

type PluginSteps = Pick<Framework, 'list' | 'readList' | 'configured' | 'run' | 'readResults' | 'conclude'>;

type Settings = Pick<NodePlugin, 'split' | 'options'>;

export interface NodeInvocation {
  /** A script that starts the framework. Its arguments may be appended. */
  readonly start: string;
  readonly args: readonly string[];
  readonly needs: Pick<Framework, 'installed'>;
}

/** The steps of a framework whose plugin uses batch.cjs. */
export function pluginSteps(plugin: NodePlugin): PluginSteps {
  let listing: Listing = { notices: [] };
  const step = ({ script, files }: Step, tests: readonly Test[] | null): Step => ({
    script,
    files: { ...plugin.files, ...files, ...batchFiles(tests, plugin, 0) },
  });
  return {
    list: step({ script: plugin.list }, null),
    async readList(result) {
      const tests = await readList(result);
      listing = await readListing(result.folder);
      return tests;
    },
    configured: () => ({
      notices: listing.notices,
      ...(listing.sharesProcess && { sharesProcess: true }),
      ...(listing.allowsEmpty && { allowsEmpty: true }),
    }),
    run: (tests) => step(plugin.run(tests, listing), tests),
    readResults,
    conclude(parts) {
      const saved = parts.flatMap((part) => part['final.json'] ?? []);
      if (saved.length === 0 || plugin.conclude === undefined) return null;
      return finalStep({ script: plugin.conclude(listing), files: plugin.files }, saved, plugin);
    },
  };
}

/** A step that finds what the batches have saved in `batch.savedCoverage`. */
export function finalStep(
  { script, files }: Step,
  saved: readonly string[],
  settings: Settings = { split: null },
): Step {
  const parts = Object.fromEntries(saved.map((text, at) => [`part-${at}`, text]));
  return { script, files: { ...files, ...parts, ...batchFiles([], settings, saved.length) } };
}

function batchFiles(tests: readonly Test[] | null, { split, options }: Settings, parts: number): Step['files'] {
  return { ...requestFile(tests, split), 'batch.cjs': BATCH, 'options.json': JSON.stringify({ ...options, parts }) };
}

async function readListing(folder: string): Promise<Listing> {
  try {
    return Listing.parse(JSON.parse(await readFile(join(folder, 'configured.json'), 'utf8')));
  } catch {
    throw new Rejection('invalidRequest', 'the list of tests is truncated or damaged');
  }
}

/** The value of the last of these flags; empty for a switch at the end. */
export function lastFlagValue(args: readonly string[], flag: RegExp): string | undefined {
  const at = args.findLastIndex((word) => flag.test(word.replace(/=.*/s, '')));
  return at < 0 ? undefined : (/=(.*)/s.exec(args[at] ?? '')?.[1] ?? args[at + 1] ?? '');
}

/** Finds a tool of JavaScript in a command. @throws UsageError */
export async function findNodeTool(request: FrameworkRequest, tool: string): Promise<NodeInvocation | null> {
  const { command, folder, name } = request;
  const found = findProgram(command, new RegExp(`^${tool}(\\.[cm]?js|@.+)?$`));
  if (found === null && name !== tool) return null;
  const { program, args } = withSeparator(found ?? { program: command, args: [] });
  if (args.some((word) => /^--shard(=|$)/.test(word)))
    throw new UsageError('--shard cannot be used, because quorate splits the tests itself', 'remove it');
  // npx needs longer to start than many tests need to run.
  const isInstalled = program.join(' ') === `npx ${tool}` && existsSync(join(folder, 'node_modules/.bin', tool));
  const launcher = existsSync(join(folder, '.pnp.cjs')) && program[0] !== 'yarn' ? ['yarn', 'exec'] : [];
  return {
    start: `${SET_PATH}\n${shellWords(isInstalled ? [tool] : [...launcher, ...program])}`,
    args,
    needs: { installed: ['node_modules'] },
  };
}

/** npm keeps all flags before `--` for itself. */
function withSeparator({ program, args }: Invocation): Invocation {
  const isNeeded = program.includes('npm') && !program.includes('--');
  return { program: isNeeded ? [...program, '--'] : program, args: args.filter((word) => word !== '--') };
}
