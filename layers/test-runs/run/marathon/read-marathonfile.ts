import { dirname, resolve } from 'node:path';
import { z } from 'zod';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type Batching, bySuite, fixedSize, isolate } from '../../../../src/testing/batching.ts';
import {
  asListed,
  bySuccessRate,
  longestFirst,
  preventive,
  randomOrder,
  type Repetition,
  type Sorting,
  type Strategies,
  times,
} from '../../../../src/testing/strategies.ts';
import type { BaseTestSettings } from '../settings/settings.ts';
import { decimalSchema, flag, kind, regex, text, pastTimeSchema, integerSchema } from './fields.ts';
import { filteringSchema } from './filters.ts';
import { parseMarathonfile } from './parse-marathonfile.ts';
import { screenRecordingSchema } from './screen-recording.ts';
import { vendorSchema } from './vendor.ts';

interface ReadOptions {
  readonly env: NodeJS.ProcessEnv;
  /** The current time, in milliseconds since 1970. */
  readonly now: number;
}

type Marathonfile = z.output<ReturnType<typeof fileSchema>>;

const MINUTE_MS = 60_000;
/**
 * How often a test without a result runs again. Marathon has no limit by default, with which a test that always hangs
 * would keep a shared device forever.
 */
const DEFAULT_UNCOMPLETED_RETRIES = 3;
const NO_HOST_ACCESS =
  'ignoring testAccessConfiguration in the Marathonfile: tests that need it fail, as do failed assumptions';
const NO_ANIMATION = 'ignoring the screenshot recorder in the Marathonfile: failed tests get a single screenshot';
const NO_SCREEN = 'ignoring screenRecordingPolicy in the Marathonfile: only Android devices are recorded';
const NO_COVERAGE = 'ignoring isCodeCoverageEnabled in the Marathonfile: the command decides whether it is measured';

const WrittenFilters = z.object({ filteringConfiguration: z.unknown() });
const percentile = decimalSchema(0, 100).default(50);
const runs = integerSchema(1, LIMITS.testRuns);

/**
 * Returns the settings of a Marathonfile. What the file leaves out has the default of Marathon.
 * @throws UsageError with all problems of the file
 */
export async function readMarathonfile(file: string, { env, now }: ReadOptions): Promise<BaseTestSettings> {
  const folder = dirname(file);
  const { read, written, notices } = await parseMarathonfile(file, env, fileSchema(folder, now));
  const { vendorConfiguration: vendor, screenRecordingPolicy: policy } = read;
  return {
    strategies: strategiesOf(read),
    ...read.filteringConfiguration,
    marathonFilters: JSON.stringify(WrittenFilters.safeParse(written).data ?? {}),
    poolBy: read.poolingStrategy,
    ...(read.name && { suite: read.name }),
    ...(read.outputDir && { outputFolder: resolve(folder, read.outputDir) }),
    batchTimeoutMs: read.testBatchTimeoutMillis,
    outputTimeoutMs: read.testOutputTimeoutMillis,
    ignoreFailures: read.ignoreFailures,
    android: vendor && {
      ...vendor,
      measuresCoverage: read.isCodeCoverageEnabled,
      screenRecording: vendor.screenRecording ?? (policy && screenRecordingSchema.parse({})),
      keepsAllVideos: policy === 'ON_ANY',
    },
    usesSerial: serialFilterOf(read),
    notices: [
      ...notices,
      ...(vendor?.screenRecording?.kind === 'animation' ? [NO_ANIMATION] : []),
      ...(policy !== undefined && vendor === undefined ? [NO_SCREEN] : []),
      ...(vendor?.wantsHostAccess ? [NO_HOST_ACCESS] : []),
      ...(read.isCodeCoverageEnabled && vendor === undefined ? [NO_COVERAGE] : []),
    ],
  };
}

function serialFilterOf({
  includeSerialRegexes: include,
  excludeSerialRegexes: exclude,
}: Marathonfile): BaseTestSettings['usesSerial'] {
  if (include.length + exclude.length === 0) return undefined;
  return (serial) => {
    if (serial === undefined) return false;
    // Marathon may put the address of the adb server before a serial, so both forms are matched.
    const matches = (pattern: (name: string) => boolean): boolean =>
      pattern(serial) || pattern(`127.0.0.1:5037:${serial}`);
    return (include.length === 0 || include.some(matches)) && !exclude.some(matches);
  };
}

function fileSchema(folder: string, now: number) {
  return z.strictObject({
    name: text.optional(),
    outputDir: text.optional(),
    batchingStrategy: batchingSchema(now).prefault({ type: 'isolate' }),
    sortingStrategy: sortingSchema(now).prefault({ type: 'no-sorting' }),
    flakinessStrategy: flakinessSchema(now).prefault({ type: 'ignore' }),
    retryStrategy: retrySchema.prefault({ type: 'no-retry' }),
    shardingStrategy: shardingSchema.prefault({ type: 'parallel' }),
    poolingStrategy: z.preprocess(listAsCombo, poolingSchema).prefault({ type: 'omni' }),
    executionStrategy: executionSchema.prefault({}),
    filteringConfiguration: filteringSchema(folder).prefault({}),
    vendorConfiguration: vendorSchema(folder).optional(),
    includeSerialRegexes: z.array(regex).default([]),
    excludeSerialRegexes: z.array(regex).default([]),
    isCodeCoverageEnabled: flag.default(false),
    screenRecordingPolicy: z.enum(['ON_FAILURE', 'ON_ANY']).optional(),
    strictMode: flag.default(false),
    ignoreFailures: flag.default(false),
    uncompletedTestRetryQuota: integerSchema(0).optional(),
    testBatchTimeoutMillis: integerSchema(1, LIMITS.timeoutMaxMs).default(30 * MINUTE_MS),
    testOutputTimeoutMillis: integerSchema(1, LIMITS.timeoutMaxMs).default(5 * MINUTE_MS),
  });
}

function strategiesOf(read: Marathonfile): BaseTestSettings['strategies'] {
  const { mode = read.strictMode ? 'ALL_SUCCESS' : 'ANY_SUCCESS', fast } = read.executionStrategy;
  const quota = read.uncompletedTestRetryQuota;
  return {
    batching: read.batchingStrategy,
    sorting: read.sortingStrategy,
    repetition: (samples) => Math.max(read.shardingStrategy, read.flakinessStrategy(samples)),
    ...read.retryStrategy,
    lostRetries: Math.min(quota ?? Infinity, LIMITS.testRuns),
    ...(read.vendorConfiguration && {
      uncompletedRetries: Math.min(quota ?? DEFAULT_UNCOMPLETED_RETRIES, LIMITS.testRuns),
    }),
    passes: mode === 'ALL_SUCCESS' ? 'all' : 'any',
    dropsUnneeded: fast,
  };
}

function batchingSchema(now: number): z.ZodType<Batching> {
  const options = {
    size: integerSchema(1),
    durationMillis: integerSchema(0).default(Infinity),
    percentile,
    timeLimit: pastTimeSchema(now),
    lastMileLength: integerSchema(0).default(0),
  };
  return z.discriminatedUnion('type', [
    kind('isolate', {}).transform(isolate),
    kind('class-name', {}).transform(bySuite),
    kind('fixed-size', options).transform((one) =>
      fixedSize({
        size: one.size,
        durationMs: one.durationMillis,
        percentile: one.percentile,
        since: one.timeLimit,
        lastMile: one.lastMileLength,
      }),
    ),
  ]);
}

function sortingSchema(now: number): z.ZodType<Sorting> {
  return z.discriminatedUnion('type', [
    kind('no-sorting', {}).transform(asListed),
    kind('random-order', {}).transform(() => randomOrder(now)),
    kind('execution-time', { percentile, timeLimit: pastTimeSchema(now) }).transform((one) =>
      longestFirst({ percentile: one.percentile, since: one.timeLimit }),
    ),
    kind('success-rate', { ascending: flag.default(false), timeLimit: pastTimeSchema(now) }).transform((one) =>
      bySuccessRate(one.ascending ? 'ascending' : 'descending', { since: one.timeLimit }),
    ),
  ]);
}

function flakinessSchema(now: number): z.ZodType<Repetition> {
  return z.discriminatedUnion('type', [
    kind('ignore', {}).transform(() => times(1)),
    kind('probability', {
      minSuccessRate: decimalSchema(0, 1),
      maxCount: runs,
      timeLimit: pastTimeSchema(now),
    }).transform(({ minSuccessRate, maxCount, timeLimit: since }) => preventive({ minSuccessRate, maxCount, since })),
  ]);
}

/** The section `shardingStrategy`, as the number of times that each test runs. */
const shardingSchema: z.ZodType<number> = z.discriminatedUnion('type', [
  kind('parallel', {}).transform(() => 1),
  kind('count', { count: runs }).transform(({ count }) => count),
]);

const retrySchema: z.ZodType<Partial<Strategies>> = z.discriminatedUnion('type', [
  kind('no-retry', {}).transform(() => ({ retries: 0 })),
  kind('fixed-quota', {
    retryPerTestQuota: integerSchema(0, LIMITS.testRuns).default(3),
    totalAllowedRetryQuota: integerSchema(0).default(200),
  }).transform((one) => ({ retries: one.retryPerTestQuota, totalRetries: one.totalAllowedRetryQuota })),
]);

const executionSchema = z.strictObject({
  mode: z.enum(['ANY_SUCCESS', 'ALL_SUCCESS']).optional(),
  fast: flag.default(true),
});

/** Converts a list of pooling strategies, which earlier versions of Marathon use, to the type `combo`. */
function listAsCombo(pooling: unknown): unknown {
  return Array.isArray(pooling) ? { type: 'combo', list: pooling } : pooling;
}

/** The section `poolingStrategy`, as the labels that form pools. The labels are named like the types. */
const poolingSchema: z.ZodType<readonly string[]> = z.discriminatedUnion('type', [
  kind('omni', {}).transform(() => []),
  kind(['abi', 'manufacturer', 'device-model', 'os-version'], {}).transform(({ type }) => [type]),
  kind('combo', { list: z.array(z.lazy(() => poolingSchema)) }).transform(({ list }) => [...new Set(list.flat())]),
]);
