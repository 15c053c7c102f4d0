import { readFileSync } from 'node:fs';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { type Flags, shellWords, withoutFlags } from '../common/invocation.ts';
import { findNodeTool, pluginSteps, lastFlagValue } from './node-plugin.ts';

const PLAYWRIGHT_REPORTER = readFileSync(new URL('../plugins/playwright-reporter.cjs', import.meta.url), 'utf8');
const PLAYWRIGHT_LIST = readFileSync(new URL('../plugins/playwright-list.cjs', import.meta.url), 'utf8');

const REMOVED: Flags = { '-x': 0, '--ui': 0, '--addReporter': 1 };
const REPORTER = '--reporter="$QUORATE_TEST_IN/reporter.cjs"';

/** They replace earlier flags. Playwright empties its output folder when it starts, so each batch needs its own. */
const BATCH_FLAGS = [
  '--workers=1 --max-failures=0',
  '--test-list="$QUORATE_TEST_IN/tests" --output="test-results/batch-$$"',
].join(' ');

export async function detectPlaywright(request: FrameworkRequest): Promise<Framework | null> {
  const found = await findNodeTool(request, 'playwright');
  if (found === null) return null;
  if (found.args.includes('--last-failed'))
    throw new UsageError('--last-failed cannot be used', 'use `quorate test --failed-first`');
  const command = `${found.start} ${shellWords(withoutFlags(found.args, REMOVED))} ${REPORTER}`;
  const updatesFiles = (lastFlagValue(found.args, /^(-u|--update-snapshots)$/) ?? 'none') !== 'none';
  return {
    name: 'playwright',
    startupMs: 1500,
    ...(updatesFiles && { updatesFiles }),
    ...found.needs,
    ...pluginSteps({
      split: request.split,
      files: { 'reporter.cjs': PLAYWRIGHT_REPORTER, 'playwright-list.cjs': PLAYWRIGHT_LIST },
      options: {
        updatesFiles,
        workers: lastFlagValue(found.args, /^(-j|--workers)$/) ?? (found.args.includes('-j1') ? '1' : undefined),
        allowsEmpty: found.args.some((word) => /^--(pass-with-no-tests|only-changed)/.test(word)),
      },
      list: `${command} --list --pass-with-no-tests`,
      run: (tests) => ({ script: `${command} ${BATCH_FLAGS}`, files: { tests: tests.map(({ id }) => id).join('\n') } }),
    }),
  };
}
