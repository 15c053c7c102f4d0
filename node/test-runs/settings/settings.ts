import type { Strategies } from '../../../src/testing/strategies.ts';
import type { Test } from '../../../src/testing/test.ts';

/** What a Marathonfile and the flags can both set. */
export interface Settings {
  readonly strategies: Partial<Strategies>;
  /** Keeps the tests that are to run. @throws UsageError if the tests lack what it selects by */
  readonly filter?: (tests: readonly Test[]) => readonly Test[];
  /** `test` if the filter needs the names of single tests. */
  readonly split?: 'test';
  /** Labels of runners or devices. Each combination of their values is a pool. */
  readonly poolBy?: readonly string[];
  readonly suite?: string;
  readonly outputFolder?: string;
  readonly batchTimeoutMs?: number;
  readonly outputTimeoutMs?: number;
  readonly ignoreFailures?: boolean;
}
