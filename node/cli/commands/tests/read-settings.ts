import { LIMITS, type LimitName } from '../../../../src/base/limits.ts';
import { fixedSize } from '../../../../src/testing/batching.ts';
import { preventive, type Strategies, times } from '../../../../src/testing/strategies.ts';
import { qualifiedName, type Test } from '../../../../src/testing/test.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { durationOf } from '../../flags/duration-flag.ts';
import { UsageError } from '../../../client/usage-error.ts';
import type { Settings } from '../../../test-runs/settings/settings.ts';

/** With `--preventive`, the probability with which one run of a flaky test is to pass. */
const WANTED_SUCCESS_RATE = 0.999;

export interface SettingOptions {
  readonly file?: string;
  readonly filter?: readonly string[];
  readonly exclude?: readonly string[];
  readonly retries?: number;
  readonly totalRetries?: number;
  readonly preventive?: number;
  readonly count?: number;
  readonly failedFirst?: true;
  readonly batchSize?: number;
  readonly outputTimeout?: string;
  readonly batchTimeout?: string;
  readonly poolBy?: readonly string[];
  readonly suite?: string;
  readonly results?: string;
  readonly workers?: number;
}

/** The settings of the Marathonfile, overridden by the flags. @throws UsageError */
export async function readSettings({ env }: CommandContext, options: SettingOptions): Promise<Settings> {
  const { file, filter = [], exclude = [], poolBy, suite, results, batchTimeout, outputTimeout } = options;
  for (const flag of ['retries', 'preventive', 'count'] as const) expectWithin(flag, options[flag], 'testRuns');
  expectWithin('workers', options.workers, 'testWorkers');
  const read: Settings =
    file === undefined
      ? { strategies: {} }
      : await (
          await import('../../../test-runs/marathon/read-marathonfile.ts')
        ).readMarathonfile(file, { env, now: Date.now() });
  const [isWanted, isExcluded] = [matcherOf('--filter', filter), matcherOf('--exclude', exclude)];
  return {
    outputTimeoutMs: LIMITS.testSilenceMs,
    ...read,
    strategies: { ...read.strategies, ...strategiesOf(options) },
    filter: (tests) =>
      (read.filter?.(tests) ?? tests).filter((test) => (filter.length === 0 || isWanted(test)) && !isExcluded(test)),
    ...(filter.length + exclude.length > 0 && { split: 'test' }),
    ...(poolBy !== undefined && { poolBy }),
    ...(suite !== undefined && { suite }),
    ...(results !== undefined && { outputFolder: results }),
    ...(batchTimeout !== undefined && { batchTimeoutMs: durationOf('--batch-timeout', batchTimeout) }),
    ...(outputTimeout !== undefined && { outputTimeoutMs: durationOf('--output-timeout', outputTimeout) }),
  };
}

function strategiesOf({
  retries,
  totalRetries,
  preventive: maxCount,
  count,
  failedFirst,
  batchSize,
}: SettingOptions): Partial<Strategies> {
  return {
    ...(retries !== undefined && { retries }),
    ...(totalRetries !== undefined && { totalRetries }),
    ...(maxCount !== undefined && { repetition: preventive({ minSuccessRate: WANTED_SUCCESS_RATE, maxCount }) }),
    ...(count !== undefined && { repetition: times(count), passes: 'all', dropsUnneeded: false }),
    ...(failedFirst && { failedFirst }),
    ...(batchSize !== undefined && { batching: fixedSize({ size: batchSize }) }),
  };
}

function matcherOf(flag: string, sources: readonly string[]): (test: Test) => boolean {
  try {
    const patterns = sources.map((source) => new RegExp(source));
    return (test) => patterns.some((pattern) => pattern.test(test.id) || pattern.test(qualifiedName(test)));
  } catch (error) {
    throw new UsageError(`${flag}: ${(error as Error).message}`);
  }
}

function expectWithin(flag: string, value: number | undefined, limit: LimitName): void {
  if (value !== undefined && value > LIMITS[limit])
    throw new UsageError(`--${flag} can be at most ${LIMITS[limit]} (${limit})`);
}
