import { readFileSync } from 'node:fs';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { type Flags, shellWords, withoutFlags } from '../common/invocation.ts';
import { findNodeTool, pluginSteps, RETURN_COVERAGE, lastFlagValue } from './node-plugin.ts';

const VITEST_REPORTER = readFileSync(new URL('../plugins/vitest-reporter.mjs', import.meta.url), 'utf8');
const VITEST_RUN = readFileSync(new URL('../plugins/vitest-run.mjs', import.meta.url), 'utf8');
/** Hides from the tests that their process has a compile cache. */
const FORGET_CACHE = `if (process.env.NODE_COMPILE_CACHE === __dirname + '/compiled') delete process.env.NODE_COMPILE_CACHE;
if (process.execArgv[0]?.endsWith('/forget-cache.cjs')) process.execArgv.shift();`;

const REMOVED: Flags = {
  '--run': 0,
  '--watch': 0,
  '-w': 0,
  '--ui': 0,
  '--reporter': 1,
  '--outputFile': 1,
  '--coverage.reporter': 1,
  '--coverage.reportsDirectory': 1,
  '--coverage.reportOnFailure': 0,
};

const ADDED = [
  '--run',
  '--reporter="$QUORATE_TEST_IN/reporter.mjs"',
  '--coverage.reporter=lcovonly',
  '--coverage.reportsDirectory="$QUORATE_TEST_IN/coverage"',
  '--coverage.reportOnFailure',
].join(' ');

export async function detectVitest(request: FrameworkRequest): Promise<Framework | null> {
  const found = await findNodeTool(request, 'vitest');
  if (found === null) return null;
  const [mode = ''] = found.args;
  if (['bench', 'list', 'init'].includes(mode))
    throw new UsageError(`\`vitest ${mode}\` runs no tests`, 'use `vitest run`');
  const args = withoutFlags(['watch', 'dev'].includes(mode) ? found.args.with(0, 'run') : found.args, REMOVED)
    // vitest does not accept the short form together with other options of the coverage.
    .map((word) => word.replace(/^--no-coverage$/, '--coverage=false').replace(/^--coverage(?==|$)/, '$&.enabled'));
  const script = `${found.start} ${shellWords(args)} ${ADDED}\n${RETURN_COVERAGE}`;
  const updatesFiles = !['false', 'none'].includes(lastFlagValue(args, /^(-u|--update)$/) ?? 'none');
  return {
    name: 'vitest',
    startupMs: 700,
    // The lines of one file start together.
    ...(request.split !== 'test' && { claimsUnits: true }),
    ...(updatesFiles && { updatesFiles }),
    ...found.needs,
    ...pluginSteps({
      // Two workers cannot update the snapshots of one file.
      split: updatesFiles && request.split === 'test' ? 'file' : request.split,
      files: { 'reporter.mjs': VITEST_REPORTER, 'vitest-run.mjs': VITEST_RUN, 'forget-cache.cjs': FORGET_CACHE },
      options: { updatesFiles },
      list: script,
      run: () => ({ script }),
      conclude: () => script,
    }),
  };
}
