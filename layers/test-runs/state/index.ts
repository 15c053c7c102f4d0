import { formatCount } from '../../../src/api/wording/format.ts';
import { type LostContent } from '../../../src/content/cas/lost-content.ts';
import { TEST_RUN_SPACE } from '../../../src/content/content-name.ts';
import { defineStateLayer, recordsWithLostContent } from '../../../src/state/layer.ts';
import type { ChangeSet, RestoreReport } from '../../../src/state/index.ts';
import { cancelTestRun, createTestRun, updateTestRun } from './commands.ts';
import { TestRunTables } from './tables.ts';
import { closeTestRunsOf, expireTestRun, putTestRun } from './test-runs.ts';

const commands = { createTestRun, updateTestRun, cancelTestRun };

declare module '../../../src/state/tables/layer-types.ts' {
  interface LayerCommands {
    readonly testRuns: typeof commands;
  }
}

export const stateLayer = defineStateLayer({
  Tables: TestRunTables,
  commands,
  content: {
    testRun: ({ results }) => (results === null ? [] : [{ content: 'tree', digest: results.digest }]),
    openTestRuns: null,
  },
  sealed: {},
  expire: { testRun: expireTestRun },
  limitUses: { recordedTestRuns: ({ holdings }) => holdings.recordedTestRuns.total },
  pinsName: (state, { space, name }) =>
    space === TEST_RUN_SPACE && state.of(TestRunTables).testRuns.get(name)?.state === 'running',
  hasOpenWork: (state, job) => state.of(TestRunTables).openTestRuns.has(job),
  attemptEnded: closeTestRunsOf,
  dropLost,
});

async function dropLost(changes: ChangeSet, lost: LostContent): Promise<RestoreReport> {
  const runs = await recordsWithLostContent(changes.state, changes.state.of(TestRunTables).testRuns, lost);
  for (const run of runs.values())
    putTestRun(changes, { ...run, results: null, problem: 'its results were not in the restored backup' });
  const lines = runs.size === 0 ? [] : [`the results of ${formatCount(runs.size, 'test run')}`];
  return { fields: { testRuns: runs.size }, lines };
}
