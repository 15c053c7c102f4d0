import { UsageError } from '../../../../../node/client/usage-error.ts';
import type { Framework, FrameworkRequest, Observer } from '../common/framework.ts';
import { findFramework, type FlagArities, lastFlagValue, shellWords, withoutFlags } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { pluginSteps, SET_PATH, withPlugins } from './node-plugin.ts';

const UNDIVIDED = /^--(test-(shard|rerun-failures)|experimental-.*config-file)\b/;
/** The flags whose value is a module. */
const LOADS = /^(-r|--(require|import|(experimental-)?loader|test-[\w-]+))$/;
const THRESHOLDS: FlagArities = { '--testCoverageLines': 1, '--testCoverageBranches': 1, '--testCoverageFunctions': 1 };
const REPORTERS: FlagArities = { '--testReporter': 1, '--testReporterDestination': 1 };
/** The flags that make node run the user's code in its own process, even if it starts no file. */
const OWN_PROCESS: FlagArities = { '--testIsolation': 1, '--experimentalTestIsolation': 1, '--testGlobalSetup': 1 };

const TO_OUTPUT = '--test-reporter-destination=stdout';
const REPORTER = `--test-reporter="$QUORATE_TEST_IN/node_modules/node-test-reporter.cjs" ${TO_OUTPUT}`;
const LCOV = '--test-reporter=lcov --test-reporter-destination="$QUORATE_TEST_OUT/coverage.lcov"';

/** Returns the framework for the test runner of Node, which lists only whole files, or null for any other command. */
export async function detectNodeTest(request: FrameworkRequest): Promise<Framework | null> {
  const found = findFramework(request, /^(node|tsx)$/);
  if (found === null || !found.args.includes('--test') || !found.args[0]?.startsWith('-')) return null;
  const { program, args } = found;
  // In `node --no-warnings run.js --test`, the flag is an argument of the program.
  const isFile = (word: string, at: number): boolean =>
    /^[^-].*\.[cm]?[jt]s$/.test(word) && !LOADS.test(args[at - 1] ?? '');
  if (args.slice(0, args.indexOf('--test')).some(isFile)) return null;
  if (args.includes('--watch')) throw new UsageError('--watch never ends', 'remove it');
  if (request.env?.['NODE_OPTIONS']?.includes('--test-')) throw new NotDivided('NODE_OPTIONS has flags for its tests');
  const observed = (words: readonly string[]): string => `${SET_PATH}\n${shellWords(words)} ${addedReporters(args)}`;
  const threshold = args.find((word) => /^--test-coverage-(lines|branches|functions)/.test(word));
  const flag = args.find((word) => UNDIVIDED.test(word)) ?? (request.needsList ? undefined : threshold);
  const observer: Observer = {
    step: (command, whole) =>
      withPlugins({ script: `${observed(command.slice(0, -args.length))} ${shellWords(args)}` }, { whole }),
  };
  if (flag !== undefined) throw new NotDivided(`it uses ${flag}`, observer);
  const listed = shellWords(withoutFlags(args, { ...REPORTERS, ...OWN_PROCESS }));
  return {
    name: 'node',
    startupMs: 80,
    ...(args.includes('--test-update-snapshots') && { updatesFiles: true }),
    ...pluginSteps({
      split: request.split,
      options: {
        splitsOnlyToFilter: request.splitsOnlyToFilter,
        reporters: args.join(' ').match(/(?<=--test-reporter[= ])\S+/g) ?? [],
        hasThresholds: threshold !== undefined,
        serialFlag: serialFlagOf(args),
        sharesProcess: lastFlagValue(args, /^--(experimental-)?test-isolation$/) === 'none',
      },
      list: `${SET_PATH}\n${shellWords(program)} ${REPORTER} ${listed}`,
      run(tests, { paths }) {
        const replaced: FlagArities = { '--testConcurrency': 1, ...(tests.some(({ omits }) => omits) && THRESHOLDS) };
        const flags = withoutFlags(args.slice(0, args.length - (paths?.count ?? 0)), replaced);
        const skips = tests.flatMap(({ omits = [] }) => omits.map((pattern) => `--test-skip-pattern=${pattern}`));
        const files = tests.map(({ id }) => (paths?.areGlobs ? id.replace(/[[*?(]/g, '[$&]') : id));
        const words = [...skips, ...flags, ...files.map((file) => file.replace(/^-/, './-'))];
        return { script: `${observed(program)} --test-concurrency=1 ${shellWords(words)}` };
      },
    }),
    observer,
  };
}

/** Returns the flag that keeps all files in one batch, if there is one. A global teardown may check all tests. */
function serialFlagOf(args: readonly string[]): string | undefined {
  if (lastFlagValue(args, /^--test-concurrency$/) === '1') return '--test-concurrency=1';
  return lastFlagValue(args, /^--test-global-setup$/) === undefined ? undefined : '--test-global-setup';
}

/**
 * Returns the flags for the reporters that precede the user's flags. Beside another reporter, node no longer adds its
 * default reporter or a destination, so these are added here.
 */
function addedReporters(args: readonly string[]): string {
  const lacks = (flag: RegExp): boolean => lastFlagValue(args, flag) === undefined;
  const flags = [
    REPORTER,
    args.includes('--experimental-test-coverage') && LCOV,
    lacks(/^--test-reporter$/) && '--test-reporter=spec',
    lacks(/^--test-reporter-destination$/) && TO_OUTPUT,
  ];
  return flags.filter(Boolean).join(' ');
}
