import { expect, it } from 'vitest';
import { findMistake } from '../find-mistakes.ts';
import { YEAR_MISTAKES } from './year-mistakes.ts';

/** The search ends at the first seed that shows the mistake, so this only has to be enough for a slow machine. */
const MINUTES = 5;

it.each(YEAR_MISTAKES)('finds this mistake: $name', { timeout: 2 * MINUTES * 60_000 }, async (mistake) => {
  const { seed, invariant } = await findMistake(mistake, MINUTES, ['--year', '--days', '61']);
  expect(seed).not.toBeNull();
  expect(invariant).not.toMatch(/no unexpected error/);
});
