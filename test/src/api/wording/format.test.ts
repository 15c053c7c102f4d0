import { expect, it } from 'vitest';
import {
  formatShortDuration,
  formatNumber,
  formatRelativeTime,
  formatSize,
  formatStateCounts,
} from '../../../../src/api/wording/format.ts';

it('shows durations in at most two units', () => {
  const texts = ['0ms', '850ms', '12.5s', '3m 5s', '2h', '1d 1h'];
  expect([-5, 850, 12_500, 185_900, 7_200_000, 90_060_000].map(formatShortDuration)).toEqual(texts);
});

it('shows sizes in binary units', () => {
  expect([0, 1023, 1024, 1.5 * 2 ** 30, 2 ** 60].map(formatSize)).toEqual(['0B', '1023B', '1KiB', '1.5GiB', '1024PiB']);
});

it.each([0, 0.1 + 0.2, 999, 999.999, -123_456, 1_234_567.891])('groups the digits of %d as Intl does', (value) => {
  expect(formatNumber(value)).toBe(value.toLocaleString('en', { maximumFractionDigits: 2 }));
});

it('shows times in the past and future by their largest unit', () => {
  const texts = [999, 1900, 239_000, -7_300_000].map((now) => formatRelativeTime('1970-01-01T00:00:00Z', now));
  expect(texts).toEqual(['now', '1s ago', '3m ago', 'in 2h']);
});

it('counts states in words, without zeros', () => {
  expect(formatStateCounts({ running: 2000, failed: 0, timedOut: 1 })).toBe('2,000 running, 1 timed out');
});
