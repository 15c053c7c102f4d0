import { expect, it } from 'vitest';
import { simulateYear } from './simulate-year.ts';

/** Long enough for the first pipelines to expire. `scripts/sim --year` runs all 365 days. */
const DAYS = 32;

it('keeps its promises to a company for a month', { timeout: 180_000 }, async () => {
  const { violation, tally } = await simulateYear({ seed: 1, days: DAYS });
  expect(violation).toBeNull();
  expect(tally.of('refusals')).toBeGreaterThan(0);
  expect(tally.of('pipelines that were complete after 30 days')).toBeGreaterThan(0);
});

it('refuses no team whose replaced images pile up', { timeout: 180_000 }, async () => {
  const { violation, tally } = await simulateYear({ seed: 3, days: DAYS });
  expect(violation).toBeNull();
  expect(tally.of('images pushed')).toBeGreaterThan(0);
});

/** Long enough for the first blobs to be deleted from the bucket. */
const BUCKET_DAYS = 11;

it('keeps them with a bucket that has outages', { timeout: 180_000 }, async () => {
  const { violation, tally, faults } = await simulateYear({ seed: 1, days: BUCKET_DAYS, storage: 'bucket' });
  expect(violation).toBeNull();
  expect(faults.of('outages of the bucket')).toBeGreaterThan(0);
  expect(tally.of('blobs that expired in the bucket')).toBeGreaterThan(0);
});
