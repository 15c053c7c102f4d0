import { expect, it } from 'vitest';
import { findMistake } from '../find-mistakes.ts';
import { YEAR_BUCKET_MISTAKES, YEAR_MISTAKES } from './year-mistakes.ts';

/** The search ends at the first seed that shows the mistake, so this only has to be enough for a slow machine. */
const MINUTES = 5;
const TIMEOUT_MS = 2 * MINUTES * 60_000;
const FLAGS = ['--year', '--days', '61'];

it.each(YEAR_MISTAKES)('finds this mistake: $name', { timeout: TIMEOUT_MS }, async (mistake) => {
  const { seed, invariant } = await findMistake(mistake, MINUTES, FLAGS);
  expect(seed).not.toBeNull();
  expect(invariant).not.toMatch(/no unexpected error/);
});

it.each(YEAR_BUCKET_MISTAKES)('finds this mistake with a bucket: $name', { timeout: TIMEOUT_MS }, async (mistake) => {
  expect((await findMistake(mistake, MINUTES, [...FLAGS, '--bucket'])).invariant).toContain(mistake.breaks);
});
