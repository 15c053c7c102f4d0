import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { Test } from '../../../../../src/testing/test.ts';
import type {
  FinalPart,
  Framework,
  FrameworkRequest,
  Observer,
  TestStep,
  TestStepResult,
} from '../common/framework.ts';
import { findFramework } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { readList, readResults } from '../common/plugin-events.ts';
import { readStepLines, withReasonFirst } from '../common/step-files.ts';

const PLUGINS = {
  'batch.cjs': readFileSync(new URL('../plugins/batch.cjs', import.meta.url), 'utf8'),
  'coverage-maps.cjs': readFileSync(new URL('../plugins/coverage-maps.cjs', import.meta.url), 'utf8'),
  'child-processes.cjs': readFileSync(new URL('../plugins/child-processes.cjs', import.meta.url), 'utf8'),
  'env-files.cjs': readFileSync(new URL('../plugins/env-files.cjs', import.meta.url), 'utf8'),
  'preload.cjs': readFileSync(new URL('../plugins/preload.cjs', import.meta.url), 'utf8'),
  'jest-reporter.cjs': readFileSync(new URL('../plugins/jest-reporter.cjs', import.meta.url), 'utf8'),
  'jest-sequencer.cjs': readFileSync(new URL('../plugins/jest-sequencer.cjs', import.meta.url), 'utf8'),
  'mocha.cjs': readFileSync(new URL('../plugins/mocha.cjs', import.meta.url), 'utf8'),
  'node-test-reporter.cjs': readFileSync(new URL('../plugins/node-test-reporter.cjs', import.meta.url), 'utf8'),
  'playwright-list.cjs': readFileSync(new URL('../plugins/playwright-list.cjs', import.meta.url), 'utf8'),
  'playwright-reporter.cjs': readFileSync(new URL('../plugins/playwright-reporter.cjs', import.meta.url), 'utf8'),
  'playwright-servers.cjs': readFileSync(new URL('../plugins/playwright-servers.cjs', import.meta.url), 'utf8'),
  'vitest-reporter.mjs': readFileSync(new URL('../plugins/vitest-reporter.mjs', import.meta.url), 'utf8'),
  'vitest-run.mjs': readFileSync(new URL('../plugins/vitest-run.mjs', import.meta.url), 'utf8'),
};

export const JAVASCRIPT_FRAMEWORK = /^(vitest|jest|mocha|playwright|node)$/;
/** The path of Playwright's program. Unlike the programs of the other tools, it is not named after its tool. */
const PLAYWRIGHT_PROGRAM = /\/(@playwright\/test|playwright)\/cli\.js$/;

/**
 * A script that moves the plugins into a folder named `node_modules`, where they are neither compiled nor part of the
 * coverage.
 */
const INSTALL = `mkdir "$QUORATE_TEST_IN/node_modules" && mv "$QUORATE_TEST_IN"/*.[cm]js "$QUORATE_TEST_IN/node_modules" || exit`;
const PRELOAD = String.raw`" --require \"$QUORATE_TEST_IN/node_modules/preload.cjs\""`;
const SET_OPTIONS = `export NODE_OPTIONS="$NODE_OPTIONS"${PRELOAD}`;

const PRINT_REASON = `grep -i threshold "$_log" || echo 'merging the reports of the batches failed'`;
const NO_COVERAGE: TestStep = {
  script: "echo 'no batch has returned its coverage, so the thresholds are not met'; exit 1",
};

/** A script that puts the programs of the package and of its workspaces on PATH. */
export const SET_PATH = shellCode(readFileSync(new URL('./set-path.sh', import.meta.url), 'utf8'));

/** What a plugin finds in the configuration, and adds to its list of tests. */
const PluginListing = z.object({
  notices: z.array(z.string()),
  /** Why the command must run whole. */
  undivided: z.string().exactOptional(),
  sharesProcess: z.literal(true).exactOptional(),
  forbidsRetries: z.literal(true).exactOptional(),
  hasCostlyStart: z.literal(true).exactOptional(),
  startupMs: z.number().exactOptional(),
  allowsEmpty: z.literal(true).exactOptional(),
  /** Whether batches leave the coverage thresholds to the step that merges their data. */
  defersThresholds: z.literal(true).exactOptional(),
  playwright: z
    .object({
      /** The file or folder that `--config` accepts. */
      config: z.string(),
      hasServers: z.boolean(),
      mergesReports: z.boolean(),
      /** By the name of each setup or teardown project, the id of the test among whose cases it is reported. */
      owners: z.record(z.string(), z.string()),
      /** The id that stands for the tests which no other id selects, if there may be any. */
      unlisted: z.string().exactOptional(),
    })
    .exactOptional(),
  /**
   * How many arguments of `node --test` name files, and whether it reads them as globs. Other tools do not set this.
   */
  paths: z.object({ count: z.number(), areGlobs: z.boolean() }).exactOptional(),
});
export type PluginListing = z.infer<typeof PluginListing>;

/** The scripts and options from which `pluginSteps` builds the steps of a JavaScript framework. */
export interface NodePlugin {
  readonly split: FrameworkRequest['split'];
  /** The options that the plugin finds in `batch.options`. */
  readonly options?: Readonly<Record<string, unknown>>;
  readonly list: string;
  /** Returns the step for a batch. If this is absent, batches run the script that lists. */
  readonly run?: (tests: readonly Test[], listing: PluginListing, listed: readonly Test[]) => TestStep;
  /** Returns a script that merges the `final*` files of the batches, which it finds as `$QUORATE_TEST_IN/part-N`. */
  readonly merge?: (listing: PluginListing) => string;
  /** Returns whether batches start servers. If so, the script that lists also runs as `Framework.findPorts`. */
  readonly startsServers?: (listing: PluginListing) => boolean;
}

export interface NodeInvocation {
  /** A script that starts the framework. Its arguments may be appended. */
  readonly start: string;
  readonly args: readonly string[];
  /** Whether the command is a script of the user, which may start the framework more than once. */
  readonly isWrapped: boolean;
}

/** Reports the cases of a JavaScript framework whose command runs whole. */
export const JAVASCRIPT_OBSERVER: Observer = {
  step: (command, whole) => withPlugins({ script: startOf(command) }, { whole }),
};

/**
 * Returns the first lines and the files of a step that runs any command whole. If the command starts mocha, jest,
 * vitest or Playwright, their cases are reported as cases of `test`.
 */
export function observeJavaScript(test: string): Required<Pick<TestStep, 'script' | 'files'>> {
  return withPlugins({ script: SET_OPTIONS }, { whole: test });
}

/**
 * Adds the plugins to a step.
 * @param request the content of `batch.json`, which batch.cjs reads
 */
export function withPlugins(
  { script, files }: TestStep,
  request: object,
): Required<Pick<TestStep, 'script' | 'files'>> {
  return { script: `${INSTALL}\n${script}`, files: { ...PLUGINS, ...files, 'batch.json': JSON.stringify(request) } };
}

/** Returns the text that gives a listing process its batch (see `Framework.select`). */
export function selectionOf(tests: readonly Test[]): string {
  return JSON.stringify(tests.map(({ id, group, unit, omits }) => ({ id, group, unit, omits })));
}

/** Returns the steps of a framework whose plugin uses batch.cjs. */
export function pluginSteps(plugin: NodePlugin): Omit<Framework, 'name' | 'startupMs'> {
  const { list, run, merge, startsServers, ...request } = plugin;
  let listing: PluginListing = { notices: [] };
  let listed: readonly Test[] = [];
  const orderFile = `order-${randomUUID()}`;
  const mergeStep = (task: 'conclude' | 'report', parts: readonly FinalPart[]): TestStep | null => {
    if (merge === undefined || listing.undivided !== undefined || parts.length === 0) return null;
    const texts = parts.flatMap((part) => Object.values(part));
    if (texts.length === 0) return task === 'conclude' && listing.defersThresholds ? NO_COVERAGE : null;
    const files = Object.fromEntries(texts.map((text, at) => [`part-${at}`, text]));
    const step = withPlugins({ script: merge(listing), files }, { ...request, task });
    return { ...withReasonFirst(step, PRINT_REASON), writesReports: true };
  };
  return {
    installed: ['node_modules'],
    observer: { step: (command, whole) => withPlugins({ script: startOf(command) }, { whole, orderFile }) },
    list: withPlugins({ script: list }, request),
    async readList(result) {
      listing = await readListing(result);
      if (result.exitCode === 0 && listing.undivided !== undefined)
        throw new NotDivided(listing.undivided, JAVASCRIPT_OBSERVER);
      listed = await readList(result);
      return listed;
    },
    configured: () => listing,
    run: (tests) => withPlugins(run?.(tests, listing, listed) ?? { script: list }, { ...request, tests, listing }),
    readResults,
    ...(merge && {
      conclude: (parts) => mergeStep('conclude', parts),
      report: (parts) => mergeStep('report', parts),
    }),
    ...(startsServers && {
      findPorts: () =>
        listing.undivided === undefined && startsServers(listing)
          ? withPlugins({ script: list }, { ...request, task: 'findPorts', listing })
          : null,
    }),
  };
}

async function readListing(result: TestStepResult): Promise<PluginListing> {
  const lines = await Array.fromAsync(readStepLines(result, 'events.jsonl'));
  const [first, second] = lines.flatMap((line) => PluginListing.safeParse(parseJsonOrNull(line)).data ?? []);
  if (second !== undefined) return { notices: [], undivided: 'it starts a framework more than once' };
  return first ?? { notices: [], undivided: 'it does not list its tests' };
}

/**
 * Finds a JavaScript tool in a command, and returns null if the command does not start it.
 * @throws NotDivided if the command has one of the `undivided` flags
 */
export function findNodeTool(request: FrameworkRequest, tool: string, undivided: RegExp): NodeInvocation | null {
  const { command, folder, name } = request;
  const named = command.map((word) => (PLAYWRIGHT_PROGRAM.test(word) ? 'playwright' : word));
  const found = findFramework({ command: named, name }, new RegExp(`^_?${tool}(\\.[cm]?js|@.+)?$`));
  if (found === null && name !== tool) return null;
  const program = command.slice(0, found?.program.length);
  const args = command.slice(program.length);
  const flag = args.find((word) => undivided.test(word.replace(/=.*/s, '')));
  if (flag !== undefined) throw new NotDivided(`it uses ${flag}`, JAVASCRIPT_OBSERVER);
  // An installed tool is started without npx, because npx needs longer to start than many tests need to run.
  const isInstalled = program.join(' ') === `npx ${tool}` && existsSync(join(folder, 'node_modules/.bin', tool));
  const launcher = existsSync(join(folder, '.pnp.cjs')) && program[0] !== 'yarn' ? ['yarn', 'exec'] : [];
  // npm keeps all flags before `--` for itself, so `--` is added to pass the arguments on to the tool.
  const separator = program.includes('npm') && !program.includes('--') ? ['--'] : [];
  const start = startOf(isInstalled ? [tool] : [...launcher, ...program, ...separator]);
  return { start, args: args.filter((word) => !separator.includes(word)), isWrapped: found === null };
}

/**
 * Returns the script that starts a command with the preload, which is also added to the options that `env` or
 * `cross-env` set.
 */
function startOf(command: readonly string[]): string {
  const words = command.map((word) => quote(word) + (word.startsWith('NODE_OPTIONS=') ? PRELOAD : ''));
  return `${SET_PATH}\n${SET_OPTIONS}\n${words.join(' ')}`;
}
