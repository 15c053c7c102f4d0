import { TestRunTables } from '../../../../layers/test-runs/state/tables.ts';
import { assert } from '../../../../src/base/errors.ts';
import { nameKey } from '../../../../src/content/content-name.ts';
import type { TestRunProgressUpdate } from '../../../../layers/test-runs/state/commands.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { isLive } from '../../../../src/state/tables/state.ts';
import { nameOfResults } from '../../../../layers/test-runs/rules/test-run.ts';
import type { TestReplica } from '../../builders.ts';
import { RECORD } from '../../pipeline-builders.ts';
import { createTestRun, updateTestRun } from '../../test-run-builders.ts';
import { atLevel3 } from './pipeline-steps.ts';
import { type Draw, pick, type StepKind, type World } from './world.ts';

export const TEST_RUN_STEPS = {
  testRun: { by: 'client', weight: 1, commands: atLevel3((world, draw) => [change(world, draw)]) },
} satisfies Record<string, StepKind>;

export function checkTestRuns({ state }: TestReplica): void {
  const runs = [...state.of(TestRunTables).testRuns.values()];
  for (const run of runs) {
    assert((run.state === 'running') === (run.finishedAt === null), 'exactly the ended test runs have a time of it');
    assert(run.cancelledBy === null || run.state === 'interrupted', 'a cancelled test run stays interrupted');
    assert(state.names.has(nameKey(nameOfResults(run))) === (run.results !== null), 'a name keeps the results');
    if (!run.isOpen || run.job === null) continue;
    const job = state.jobs.get(run.job.id);
    assert(job !== undefined && isLive(job) && job.current.attempt === run.job.attempt, 'a run ends with its attempt');
  }
  assert(state.names.size === runs.filter(({ results }) => results !== null).length, 'results go with their run');
}

function change(world: World, draw: Draw): Command {
  const { n, m } = draw;
  const { replica } = world;
  const id = pick([...replica.state.of(TestRunTables).testRuns.keys()].toSorted(), n);
  const progress: Partial<TestRunProgressUpdate> = {
    result: pick([null, null, 'passed', 'failed'] as const, n >> 2) ?? null,
    results: n % 2 === 0 ? { digest: RECORD, bytes: n % 100, reports: [] } : null,
    group: n % 5 === 0 ? world.group(n) : null,
  };
  if (id !== undefined && m % 6 === 0) return { kind: 'cancelTestRun', id };
  if (id !== undefined && m % 6 < 4) return updateTestRun(id, 1 + (m % 20), progress);
  const live = n % 3 === 0 ? undefined : world.liveJob(draw);
  const job = live === undefined ? null : { id: live.id, attempt: live.current.attempt };
  return createTestRun(`run-${replica.index}`, { job }, progress);
}
