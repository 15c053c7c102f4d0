import { z } from 'zod';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Batching, bySuite, fixedSize, isolate } from '../../../src/testing/batching.ts';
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
} from '../../../src/testing/strategies.ts';
import { decimal, flag, kind, timeLimit, whole } from './fields.ts';

const percentile = decimal(0, 100).default(50);
const runs = whole(1, LIMITS.testRuns);

export function batchingSchema(now: number): z.ZodType<Batching> {
  const options = {
    size: whole(1),
    durationMillis: whole(0).default(Infinity),
    percentile,
    timeLimit: timeLimit(now),
    lastMileLength: whole(0).default(0),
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

export function sortingSchema(now: number): z.ZodType<Sorting> {
  return z.discriminatedUnion('type', [
    kind('no-sorting', {}).transform(asListed),
    kind('random-order', {}).transform(() => randomOrder(now)),
    kind('execution-time', { percentile, timeLimit: timeLimit(now) }).transform((one) =>
      longestFirst({ percentile: one.percentile, since: one.timeLimit }),
    ),
    kind('success-rate', { ascending: flag.default(false), timeLimit: timeLimit(now) }).transform((one) =>
      bySuccessRate(one.ascending ? 'ascending' : 'descending', { since: one.timeLimit }),
    ),
  ]);
}

export function flakinessSchema(now: number): z.ZodType<Repetition> {
  return z.discriminatedUnion('type', [
    kind('ignore', {}).transform(() => times(1)),
    kind('probability', { minSuccessRate: decimal(0, 1), maxCount: runs, timeLimit: timeLimit(now) }).transform(
      ({ minSuccessRate, maxCount, timeLimit: since }) => preventive({ minSuccessRate, maxCount, since }),
    ),
  ]);
}

/** How often each test runs. */
export const shardingSchema: z.ZodType<number> = z.discriminatedUnion('type', [
  kind('parallel', {}).transform(() => 1),
  kind('count', { count: runs }).transform(({ count }) => count),
]);

export const retrySchema: z.ZodType<Partial<Strategies>> = z.discriminatedUnion('type', [
  kind('no-retry', {}).transform(() => ({ retries: 0 })),
  kind('fixed-quota', {
    retryPerTestQuota: whole(0, LIMITS.testRuns).default(3),
    totalAllowedRetryQuota: whole(0).default(200),
  }).transform((one) => ({ retries: one.retryPerTestQuota, totalRetries: one.totalAllowedRetryQuota })),
]);

export const executionSchema = z.strictObject({
  mode: z.enum(['ANY_SUCCESS', 'ALL_SUCCESS']).optional(),
  fast: flag.default(true),
});

/** The labels that form pools. They are named like the types. */
export const poolingSchema: z.ZodType<readonly string[]> = z.discriminatedUnion('type', [
  kind('omni', {}).transform(() => []),
  kind(['abi', 'manufacturer', 'device-model', 'os-version'], {}).transform(({ type }) => [type]),
  kind('combo', { list: z.array(z.lazy(() => poolingSchema)) }).transform(({ list }) => [...new Set(list.flat())]),
]);
