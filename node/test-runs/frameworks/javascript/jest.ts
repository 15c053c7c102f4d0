import { readFileSync } from 'node:fs';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { type Flags, shellWords, withoutFlags } from '../common/invocation.ts';
import { findNodeTool, pluginSteps, RETURN_COVERAGE, lastFlagValue } from './node-plugin.ts';

const JEST_SEQUENCER = readFileSync(new URL('../plugins/jest-sequencer.cjs', import.meta.url), 'utf8');
const JEST_REPORTER = readFileSync(new URL('../plugins/jest-reporter.cjs', import.meta.url), 'utf8');
const JEST_COVERAGE = readFileSync(new URL('../plugins/jest-coverage.cjs', import.meta.url), 'utf8');

const REMOVED: Flags = {
  '--watch': 0,
  '--watchAll': 0,
  '--runInBand': 0,
  '-i': 0,
  '--maxWorkers': 1,
  '-w': 1,
  '--bail': 0,
  '-b': 0,
  '--json': 0,
  '--verbose': 0,
  '--outputFile': 1,
  '--reporters': Infinity,
  '--testSequencer': 1,
  '--coverageReporters': Infinity,
  '--coverageDirectory': 1,
};

const ADDED = [
  '--watch=false --watchAll=false --runInBand --bail=0 --verbose=false',
  '--testSequencer="$QUORATE_TEST_IN/jest-sequencer.cjs" --reporters="$QUORATE_TEST_IN/reporter.cjs"',
  '--coverageReporters=lcovonly --coverageDirectory="$QUORATE_TEST_IN/coverage"',
].join(' ');

/** jest lists only whole files, whatever `split` requests. */
export async function detectJest(request: FrameworkRequest): Promise<Framework | null> {
  const found = await findNodeTool(request, 'jest');
  if (found === null) return null;
  // A flag has to remain, because it ends a list such as `--selectProjects a b`.
  const args = shellWords(withoutFlags(found.args, REMOVED, ['--runInBand']));
  const command = `${found.start} ${args} ${ADDED}`;
  const isSet = (flag: RegExp): boolean => (lastFlagValue(found.args, flag) ?? 'false') !== 'false';
  return {
    name: 'jest',
    startupMs: 700,
    claimsUnits: true,
    ...(isSet(/^(-u|--update-?[sS]napshot)$/) && { updatesFiles: true }),
    ...found.needs,
    ...pluginSteps({
      split: request.split,
      files: {
        'jest-sequencer.cjs': JEST_SEQUENCER,
        'jest-coverage.cjs': JEST_COVERAGE,
        'reporter.cjs': JEST_REPORTER,
      },
      options: {
        allowsEmpty: isSet(/^(-o|--(pass-?with-?no-?tests|only-?changed|last-?commit|changed-?since))$/i),
        config: lastFlagValue(found.args, /^(-c|--config)$/),
        sequencer: lastFlagValue(found.args, /^--test-?[sS]equencer$/),
        workers: isSet(/^(-i|--run-?[iI]n-?[bB]and)$/) ? '1' : lastFlagValue(found.args, /^(-w|--max-?[wW]orkers)$/),
      },
      list: `${command} --listTests`,
      // jest ends its own workers when a test has left a timer or a socket open.
      run: () => ({ script: `${command} --forceExit\n${RETURN_COVERAGE}` }),
      conclude: () => `${command} --passWithNoTests`,
    }),
  };
}
