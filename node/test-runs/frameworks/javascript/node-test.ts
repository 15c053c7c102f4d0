import { readFileSync } from 'node:fs';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { findProgram, type Flags, shellWords, withoutFlags } from '../common/invocation.ts';
import { type Listing, pluginSteps, lastFlagValue } from './node-plugin.ts';

const NODE_TEST_REPORTER = readFileSync(new URL('../plugins/node-test-reporter.cjs', import.meta.url), 'utf8');

const REFUSED = /^--(test-shard|test-rerun-failures|watch)(=|$)/;
const REMOVED: Flags = { '--testReporter': 1, '--testReporterDestination': 1, '--testConcurrency': 1 };
const THRESHOLDS: Flags = { '--testCoverageLines': 1, '--testCoverageBranches': 1, '--testCoverageFunctions': 1 };
/** They make node run the user's code in its own process, even if it starts no file. */
const OWN_PROCESS: Flags = { '--testIsolation': 1, '--experimentalTestIsolation': 1, '--testGlobalSetup': 1 };

/** In a folder with this name, the plugin is no part of the coverage. */
const INSTALL = `mkdir "$QUORATE_TEST_IN/node_modules" && mv "$QUORATE_TEST_IN"/*.cjs "$QUORATE_TEST_IN/node_modules"`;
const ADDED = `--test-concurrency=1 --test-reporter="$QUORATE_TEST_IN/node_modules/reporter.cjs" --test-reporter-destination=stdout`;
const LCOV = '--test-reporter=lcov --test-reporter-destination="$QUORATE_TEST_OUT/coverage.lcov"';

/** The test runner of Node 20.11 or newer. It lists only whole files. */
export async function detectNodeTest(request: FrameworkRequest): Promise<Framework | null> {
  const found = findProgram(request.command, /^(node|tsx)$/);
  if (found === null || !found.args.includes('--test') || !found.args[0]?.startsWith('-')) return null;
  const refused = found.args.find((word) => REFUSED.test(word));
  if (refused !== undefined) throw new UsageError(`${refused} cannot be used with quorate test`, 'remove it');
  const args = withoutFlags(found.args, REMOVED);
  const node = `${shellWords(found.program)} ${ADDED}`;
  const hasCoverage = args.includes('--experimental-test-coverage');
  const hasThresholds = hasCoverage && withoutFlags(args, THRESHOLDS).length < args.length;
  const flagsOf = ({ paths }: Listing, removed: Flags): string =>
    shellWords(withoutFlags(args.slice(0, args.length - (paths?.count ?? 0)), removed));
  return {
    name: 'node',
    startupMs: 80,
    installed: ['node_modules'],
    ...(args.includes('--test-update-snapshots') && { updatesFiles: true }),
    ...pluginSteps({
      split: request.split,
      files: { 'reporter.cjs': NODE_TEST_REPORTER },
      options: {
        hasThresholds,
        isSerial: lastFlagValue(found.args, /^--test-concurrency$/) === '1',
        sharesProcess: lastFlagValue(args, /^--(experimental-)?test-isolation$/) === 'none',
      },
      list: `${INSTALL}\n${node} ${shellWords(withoutFlags(args, { ...THRESHOLDS, ...OWN_PROCESS }))}`,
      run(tests, listing) {
        const files = tests.map(({ id }) => (listing.paths?.areGlobs ? id.replace(/[[*?(]/g, '[$&]') : id));
        const paths = shellWords(files.map((file) => file.replace(/^-/, './-')));
        const keep = hasThresholds ? 'export NODE_V8_COVERAGE="$QUORATE_TEST_IN/v8"' : '';
        return {
          script: [INSTALL, keep, `${node} ${hasCoverage ? LCOV : ''} ${flagsOf(listing, THRESHOLDS)} ${paths}`].join(
            '\n',
          ),
        };
      },
      conclude: (listing) => `${INSTALL}\n${node} ${flagsOf(listing, OWN_PROCESS)} "$QUORATE_TEST_IN/options.json"`,
    }),
  };
}
