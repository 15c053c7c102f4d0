import type { OptionsOf } from '../../../node/cli/flags/define-command.ts';
import { errorMessage } from '../../../src/base/errors.ts';
import { LIMITS, type LimitName } from '../../../src/base/limits.ts';
import { fixedSize } from '../../../src/testing/batching.ts';
import { preventive, type Strategies, times } from '../../../src/testing/strategies.ts';
import { qualifiedName, type Test } from '../../../src/testing/test.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import type { BaseTestSettings, TestRunSettings, WorkerSettings } from '../run/settings/settings.ts';
import { type CommandContext, readDurationFlag, parseEnvFlags } from '../../../node/cli/index.ts';
import type { TEST } from './test-commands.ts';

/** With `--preventive`, the desired probability that at least one run of a flaky test passes. */
const TARGET_SUCCESS_RATE = 0.999;

type TestOptions = OptionsOf<typeof TEST>;

/**
 * Returns the settings of a run, from the command line and the Marathonfile that it names.
 * @throws UsageError if they are invalid or contradict each other
 */
export async function readSettings(
  context: CommandContext,
  command: readonly string[],
  options: TestOptions,
  site: 'local' | 'cluster',
): Promise<TestRunSettings> {
  const { directory = '.', framework, list, split, project, branch, allure } = options;
  const read = await overrideMarathonfile(context, options);
  expectCommandOrApks(read, command, options, site);
  const device = options.device ?? (read.android && 'android');
  return {
    ...read,
    ...(split !== undefined && { split, splitsOnlyToFilter: false }),
    directory,
    root: options.root,
    command,
    framework,
    list,
    project,
    branch,
    allure,
    allowEmpty: options.allowEmpty,
    maxSkipped: options.maxSkipped,
    junitFile: options.junit,
    quarantineFile: options.quarantine,
    history: options.history === false ? 'ignore' : 'use',
    workers: { ...workersOf(options), device, env: parseEnvFlags(options.env ?? [], context.env, site) },
  };
}

function expectCommandOrApks(
  { android, usesSerial }: BaseTestSettings,
  command: readonly string[],
  { file, framework, list }: TestOptions,
  site: 'local' | 'cluster',
): void {
  if (android === undefined) {
    if (command.length === 0)
      throw new UsageError(
        'the command is missing',
        'add it after --, or use --file with a Marathonfile that has a vendorConfiguration',
      );
    if (usesSerial !== undefined) throw new UsageError(`${file} selects serials, which needs a vendorConfiguration`);
  } else if ((command[0] ?? framework ?? list) !== undefined) {
    throw new UsageError(`${file} names the APKs to test`, 'remove the command, --framework and --list');
  } else if (site === 'local') {
    throw new UsageError(
      'Android tests need a cluster',
      'start one with `quorate dev --adb-server 127.0.0.1:5037`, or set QUORATE_URL; a job needs --access project',
    );
  }
}

function workersOf(options: TestOptions): WorkerSettings {
  const { workers: count, queue, priority, queueTimeout, image, isolation, cpu, memory, include, setup } = options;
  const { prepare: script, lockFile: lockFiles = [], prepareAgain, secret, constraint, reuse } = options;
  const prepare =
    script === undefined ? undefined : ({ script, lockFiles, cache: prepareAgain ? 'refresh' : 'use' } as const);
  const lists = { secrets: secret?.slice(), constraints: constraint?.slice(), services: options.service };
  return {
    count,
    queue,
    priority,
    queueTimeout,
    image,
    isolation,
    cpu,
    memory,
    include,
    setup,
    prepare,
    reuse,
    ...lists,
  };
}

/** Returns the settings of the Marathonfile, if there is one, overridden by the flags. */
async function overrideMarathonfile({ env }: CommandContext, options: TestOptions): Promise<BaseTestSettings> {
  const { file, filter = [], exclude = [], poolBy, suite, results, batchTimeout, outputTimeout } = options;
  for (const flag of ['retries', 'preventive', 'count'] as const) expectWithin(flag, options[flag], 'testRuns');
  expectWithin('workers', options.workers, 'testWorkers');
  const read: BaseTestSettings =
    file === undefined
      ? { strategies: {} }
      : await (await import('../run/marathon/read-marathonfile.ts')).readMarathonfile(file, { env, now: Date.now() });
  const isWanted = matcherOf('--filter', filter);
  const isExcluded = matcherOf('--exclude', exclude);
  return {
    outputTimeoutMs: LIMITS.testSilenceMs,
    ...read,
    strategies: { ...read.strategies, ...strategiesOf(options) },
    ...(filter.length + exclude.length > 0 && {
      split: 'test',
      splitsOnlyToFilter: true,
      patterns: { filter, exclude },
      isExcluded,
      filter: (tests) =>
        (read.filter?.(tests) ?? tests).filter(
          (test) => (filter.length === 0 || test.isBroken || isWanted(test)) && !isExcluded(test),
        ),
    }),
    ...(poolBy !== undefined && { poolBy }),
    ...(suite !== undefined && { suite }),
    ...(results !== undefined && { outputFolder: results }),
    ...(batchTimeout !== undefined && { batchTimeoutMs: readDurationFlag('--batch-timeout', batchTimeout) }),
    ...(outputTimeout !== undefined && { outputTimeoutMs: readDurationFlag('--output-timeout', outputTimeout) }),
  };
}

function strategiesOf({
  retries,
  totalRetries,
  preventive: maxCount,
  count,
  failedFirst,
  batchSize,
}: TestOptions): Partial<Strategies> {
  return {
    ...(retries !== undefined && { retries }),
    ...(totalRetries !== undefined && { totalRetries }),
    ...(maxCount !== undefined && { repetition: preventive({ minSuccessRate: TARGET_SUCCESS_RATE, maxCount }) }),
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
    throw new UsageError(`${flag}: ${errorMessage(error)}`);
  }
}

function expectWithin(flag: string, value: number | undefined, limit: LimitName): void {
  if (value !== undefined && value > LIMITS[limit])
    throw new UsageError(`--${flag} must be at most ${LIMITS[limit]} (${limit})`);
}
