import { readFileSync } from 'node:fs';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { type Flags, shellWords, withoutFlags } from '../common/invocation.ts';
import { readList, readResults } from '../common/plugin-events.ts';
import { findNodeTool } from './node-invocation.ts';
import { batchFiles } from './node-plugin.ts';

const PLAYWRIGHT_REPORTER = readFileSync(new URL('../plugins/playwright-reporter.cjs', import.meta.url), 'utf8');

const REMOVED: Flags = { '-x': 0, '--ui': 0, '--addReporter': 1 };
const REPORTER = '--reporter="$QUORATE_TEST_IN/reporter.cjs"';

/** They replace earlier flags. Playwright empties its output folder when it starts, so each batch needs its own. */
const BATCH_FLAGS = [
  '--workers=1 --max-failures=0 --retries=0',
  '--test-list="$QUORATE_TEST_IN/tests" --output="test-results/batch-$$"',
].join(' ');

export async function detectPlaywright(request: FrameworkRequest): Promise<Framework | null> {
  const found = await findNodeTool(request, 'playwright');
  if (found === null) return null;
  if (found.args.includes('--last-failed'))
    throw new UsageError('--last-failed cannot be used', 'use `quorate test --failed-first`');
  const command = `${found.start} ${shellWords(withoutFlags(found.args, REMOVED))} ${REPORTER}`;
  const reporter = { 'reporter.cjs': PLAYWRIGHT_REPORTER };
  return {
    name: 'playwright',
    startupMs: 1500,
    ...found.needs,
    list: {
      script: `${command} --list --pass-with-no-tests`,
      files: { ...reporter, ...batchFiles(null, request.split) },
    },
    readList,
    run: (tests) => ({
      script: `${command} ${BATCH_FLAGS}`,
      files: { ...reporter, ...batchFiles(tests, request.split), tests: tests.map(({ id }) => id).join('\n') },
    }),
    readResults,
  };
}
