import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { Test } from '../../../../../src/testing/test.ts';
import { FINAL_REPORT_PREFIX, type Framework, type FrameworkRequest, type TestStep } from '../common/framework.ts';
import { lastFlagValue, shellWords, withoutFlags } from '../common/invocation.ts';
import { findNodeTool, type PluginListing, pluginSteps } from './node-plugin.ts';

const UNDIVIDED = /^--(shard|last-failed|list|test-list)$/;

/** The flags of a batch, which override earlier ones. */
const BATCH = '--workers=1';
const SELECTION = ' --test-list="$QUORATE_TEST_IN/tests"';
/** Playwright empties its output folder at its start, so each batch has its own, unless it is the only one of a script. */
const OUTPUT = '$([ -n "$QUORATE_TEST_IN_PLACE" ] || echo "--output=test-results/batch-$$")';
/** Matches the files that a batch has written to another path than Playwright would. */
export const IN_BATCH_OUTPUT = /(?:^|\/)test-results\/batch-\d+\//;
const OMISSION = ' --test-list-invert="$QUORATE_TEST_IN/omitted" --pass-with-no-tests';

const BLOBS = shellCode(readFileSync(new URL('./playwright-blobs.sh', import.meta.url), 'utf8'));
const SET_BLOB_FILE = 'export PLAYWRIGHT_BLOB_OUTPUT_FILE="$QUORATE_TEST_IN/blob.zip"';
const RETURN_BLOB = `quorate_return_blob $? ${FINAL_REPORT_PREFIX}-blob`;

/**
 * Returns the framework for `playwright test`, or null for any other command. Each batch acts like a shard of
 * Playwright: it starts the servers, runs the global setup and the projects that its tests depend on, and writes a
 * blob, from which `merge-reports` makes the user's reports.
 */
export async function detectPlaywright(request: FrameworkRequest): Promise<Framework | null> {
  const found = findNodeTool(request, 'playwright', UNDIVIDED);
  if (found === null || (!found.isWrapped && found.args[0] !== 'test')) return null;
  const args = withoutFlags(found.args, { '--ui': 0, '--': 0 });
  const batchArgs = [...withoutFlags(args, { '-x': 0 }), '--max-failures=0'];
  const command = `${found.start} ${shellWords(batchArgs)}`;
  const updatesFiles = (lastFlagValue(found.args, /^(-u|--update-snapshots)$/) ?? 'none') !== 'none';
  const reporters = lastFlagValue(found.args, /^--reporter$/);
  const merge = ({ playwright }: PluginListing): string => {
    const flags = [`--config=${playwright?.config}`, ...(reporters === undefined ? [] : [`--reporter=${reporters}`])];
    return `${BLOBS}
quorate_unpack_blobs
export PLAYWRIGHT_HTML_OPEN=never
${found.start} merge-reports "$QUORATE_TEST_IN/blobs" ${flags.map(quote).join(' ')}`;
  };
  return {
    name: 'playwright',
    startupMs: 1500,
    ...(updatesFiles && { updatesFiles }),
    ...pluginSteps({
      split: request.split,
      options: {
        splitsOnlyToFilter: request.splitsOnlyToFilter,
        updatesFiles,
        hasConsent: request.hasConsent,
        needsList: request.needsList,
        reporters: reporters?.split(','),
        addedReporters: lastFlagValue(found.args, /^--add-reporter$/)?.split(',') ?? [],
        // A script of the user starts only the tests, so it cannot run `merge-reports`.
        canMerge: !found.isWrapped,
        allowsEmpty: found.args.some((word) => /^--(pass-with-no-tests|only-changed)/.test(word)),
      },
      list: `${found.start} ${shellWords(args)} --list --reporter=list --pass-with-no-tests`,
      run: (tests, listing, listed) => batchOf(command, tests, listing, listed),
      merge,
      startsServers: ({ playwright }) => playwright?.hasServers === true,
    }),
  };
}

/** Returns the step of a batch. The one with the unlisted tests selects them by leaving out those of other batches. */
function batchOf(
  command: string,
  tests: readonly Test[],
  { playwright }: PluginListing,
  listed: readonly Test[],
): TestStep {
  const ids = new Set(tests.map(({ id }) => id));
  const runsUnlisted = playwright?.unlisted !== undefined && ids.has(playwright.unlisted);
  const others = runsUnlisted ? listed.filter(({ id }) => !ids.has(id)) : [];
  const omitted = [...others.map(lineOf), ...tests.flatMap(({ omits = [] }) => omits)].join('\n');
  const script = `${command} ${BATCH} ${OUTPUT}${runsUnlisted ? '' : SELECTION}${omitted && OMISSION}`;
  return {
    script: playwright?.mergesReports
      ? `${BLOBS}\n${SET_BLOB_FILE}\n${script} --reporter=list,blob\n${RETURN_BLOB}`
      : script,
    files: { tests: tests.map(lineOf).join('\n'), omitted },
  };
}

/** Returns the line that selects a test. Without brackets, it would select the test in every project. */
function lineOf({ id, group, suite }: Test): string {
  return group === suite ? `[] › ${id}` : id;
}
