import { dirname, resolve } from 'node:path';
import { z } from 'zod';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Settings } from '../settings/settings.ts';
import { flag, text, whole } from './fields.ts';
import { filteringSchema } from './filters.ts';
import { parseMarathonfile } from './parse-marathonfile.ts';
import {
  batchingSchema,
  executionSchema,
  flakinessSchema,
  poolingSchema,
  retrySchema,
  shardingSchema,
  sortingSchema,
} from './strategies.ts';

interface ReadOptions {
  readonly env: NodeJS.ProcessEnv;
  /** In milliseconds since 1970. */
  readonly now: number;
}

type Marathonfile = z.output<ReturnType<typeof fileSchema>>;

const MINUTE_MS = 60_000;

/** What the file leaves out has the default of Marathon. @throws UsageError with all problems of the file */
export async function readMarathonfile(file: string, { env, now }: ReadOptions): Promise<Settings> {
  const folder = dirname(file);
  const read = await parseMarathonfile(file, env, fileSchema(folder, now));
  return {
    strategies: strategiesOf(read),
    ...read.filteringConfiguration,
    poolBy: read.poolingStrategy,
    ...(read.name && { suite: read.name }),
    ...(read.outputDir && { outputFolder: resolve(folder, read.outputDir) }),
    batchTimeoutMs: read.testBatchTimeoutMillis,
    outputTimeoutMs: read.testOutputTimeoutMillis,
    ignoreFailures: read.ignoreFailures,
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
    poolingStrategy: poolingSchema.prefault({ type: 'omni' }),
    executionStrategy: executionSchema.prefault({}),
    filteringConfiguration: filteringSchema(folder).prefault({}),
    strictMode: flag.default(false),
    ignoreFailures: flag.default(false),
    uncompletedTestRetryQuota: whole(0).default(Infinity),
    testBatchTimeoutMillis: whole(1, LIMITS.timeoutMaxMs).default(30 * MINUTE_MS),
    testOutputTimeoutMillis: whole(1, LIMITS.timeoutMaxMs).default(5 * MINUTE_MS),
  });
}

function strategiesOf(read: Marathonfile): Settings['strategies'] {
  const { mode = read.strictMode ? 'ALL_SUCCESS' : 'ANY_SUCCESS', fast } = read.executionStrategy;
  return {
    batching: read.batchingStrategy,
    sorting: read.sortingStrategy,
    repetition: (samples) => Math.max(read.shardingStrategy, read.flakinessStrategy(samples)),
    ...read.retryStrategy,
    lostRetries: Math.min(read.uncompletedTestRetryQuota, LIMITS.testRuns),
    passes: mode === 'ALL_SUCCESS' ? 'all' : 'any',
    dropsUnneeded: fast,
  };
}
