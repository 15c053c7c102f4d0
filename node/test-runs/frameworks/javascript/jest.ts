import { readFileSync } from 'node:fs';
import type { Test } from '../../../../src/testing/test.ts';
import type { Framework, FrameworkRequest, Step } from '../common/framework.ts';
import { type Flags, shellWords, withoutFlags } from '../common/invocation.ts';
import { readList, readResults } from '../common/plugin-events.ts';
import { findNodeTool } from './node-invocation.ts';
import { batchFiles, RETURN_COVERAGE } from './node-plugin.ts';

const JEST_SEQUENCER = readFileSync(new URL('../plugins/jest-sequencer.cjs', import.meta.url), 'utf8');
const JEST_REPORTER = readFileSync(new URL('../plugins/jest-reporter.cjs', import.meta.url), 'utf8');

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
  '--coverageThreshold': 1,
};

const ADDED = [
  '--watch=false --watchAll=false --runInBand --bail=0 --verbose=false',
  '--testSequencer="$QUORATE_TEST_IN/jest-sequencer.cjs" --reporters="$QUORATE_TEST_IN/reporter.cjs"',
  '--coverageReporters=lcovonly --coverageDirectory="$QUORATE_TEST_IN/coverage" --coverageThreshold={}',
].join(' ');

/** jest lists only whole files, whatever `split` requests. */
export async function detectJest(request: FrameworkRequest): Promise<Framework | null> {
  const found = await findNodeTool(request, 'jest');
  if (found === null) return null;
  // A flag has to remain, because it ends a list such as `--selectProjects a b`.
  const args = shellWords(withoutFlags(found.args, REMOVED, ['--runInBand']));
  const step = (tests: readonly Test[] | null): Step => ({
    script: `${found.start} ${args} ${ADDED}${tests === null ? ' --listTests' : ''}\n${RETURN_COVERAGE}`,
    files: { 'jest-sequencer.cjs': JEST_SEQUENCER, 'reporter.cjs': JEST_REPORTER, ...batchFiles(tests, 'file') },
  });
  return { name: 'jest', startupMs: 700, ...found.needs, list: step(null), readList, run: step, readResults };
}
