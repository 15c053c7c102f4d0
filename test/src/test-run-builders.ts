import type { TestRunProgressUpdate } from '../../layers/test-runs/state/commands.ts';
import type { Command } from '../../src/state/proposal.ts';
import { NO_PROGRESS, type TestRunOrigin } from '../../layers/test-runs/rules/test-run.ts';

/** Returns the command that creates a test run. By default, the run's key is its id. */
export function createTestRun(
  id: string,
  some: Partial<TestRunOrigin> = {},
  first?: Partial<TestRunProgressUpdate>,
): Command {
  const origin = { project: 'default', key: id, suite: 'shop', branch: null, command: null, framework: null };
  const progress = first === undefined ? null : progressOf(first);
  return { kind: 'createTestRun', id, origin: { ...origin, job: null, pipeline: null, ...some }, progress };
}

export function updateTestRun(id: string, sequence: number, some: Partial<TestRunProgressUpdate> = {}): Command {
  return { kind: 'updateTestRun', id, sequence, progress: progressOf(some) };
}

function progressOf(some: Partial<TestRunProgressUpdate>): TestRunProgressUpdate {
  return { ...NO_PROGRESS, result: null, ...some };
}
