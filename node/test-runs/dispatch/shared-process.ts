// Tests that share a process when their framework runs alone can affect each other across units, which nothing shows.
import type { Strategies } from '../../../src/testing/strategies.ts';
import type { Test } from '../../../src/testing/test.ts';
import type { TestRunSettings } from '../settings/settings.ts';

export interface SharedProcessPlan {
  readonly strategies: Partial<Strategies>;
  readonly notices: readonly string[];
}

/** A single worker runs all tests in one process, as the framework does. With several, the user is warned. */
export function planSharedProcess(
  { strategies, workers, split }: Pick<TestRunSettings, 'strategies' | 'workers' | 'split'>,
  tests: readonly Test[],
): SharedProcessPlan {
  const isRequested = split !== undefined || strategies.batching !== undefined;
  const units = new Set(tests.map((test) => test.unit ?? test)).size;
  if (isRequested || units < 2) return { strategies, notices: [] };
  if (workers.count === 1) return { strategies: { ...strategies, batching: (queue) => queue }, notices: [] };
  const notice =
    'the tests run in several processes, so state that one file or class leaves for another may be absent; ' +
    '--workers 1 keeps one process, and --split file accepts the difference';
  return { strategies, notices: [notice] };
}
