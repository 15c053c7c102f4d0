import { Rejection } from '../../../../src/base/errors.ts';

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const UNITS: readonly (readonly [name: RegExp, seconds: number])[] = [
  [/^(s|secs?|seconds?)?$/, 1],
  [/^(m|mins?|minutes?)$/, MINUTE],
  [/^(h|hrs?|hours?)$/, HOUR],
  [/^(d|dy|days?)$/, DAY],
  [/^(w|wks?|weeks?)$/, 7 * DAY],
  [/^(mos?|months?)$/, 30 * DAY],
  [/^(y|yrs?|years?)$/, 365.25 * DAY],
];
const NUMBERS = `zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen
  seventeen eighteen nineteen`.split(/\s+/);
const TENS = 'twenty thirty forty fifty sixty seventy eighty ninety'.split(' ');
const TENS_AND_ONES = new RegExp(`\\b(${TENS.join('|')})(?:[ -](${NUMBERS.slice(1, 10).join('|')}))?\\b`, 'g');
const FILLERS = new Set(['and', 'with', 'plus']);

/**
 * Converts a duration in GitLab's notation to milliseconds: `90`, `1h 30m`, `3 weeks and 2 days`, `one day` or
 * `1:30:00`.
 * @throws Rejection `invalidRequest`
 */
export function durationMs(written: string | number): number {
  const text = String(written).trim().toLowerCase();
  const seconds = /^\d+(:\d+){1,2}$/.test(text) ? secondsOfClock(text) : secondsOfWords(text);
  if (!Number.isFinite(seconds)) throw new Rejection('invalidRequest', 'should be a duration');
  return Math.round(seconds * 1000);
}

function secondsOfClock(text: string): number {
  return text.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
}

function withDigits(text: string): string {
  return text
    .replaceAll(
      TENS_AND_ONES,
      (_, tens: string, ones: string | undefined) => `${TENS.indexOf(tens) + 2}${NUMBERS.indexOf(ones ?? 'zero')}`,
    )
    .replaceAll(/[a-z]+/g, (word) => {
      if (FILLERS.has(word)) return '';
      return NUMBERS.includes(word) ? String(NUMBERS.indexOf(word)) : word;
    });
}

/** Converts a duration with units to seconds. Returns NaN if the text is not a duration. */
function secondsOfWords(text: string): number {
  // A leading unit without a number means one of that unit, so `day` becomes `1day`.
  const plain = withDigits(text).replace(/^(?=[a-z])/, '1');
  let seconds = 0;
  let end = 0;
  for (const [term, count, unit = ''] of plain.matchAll(/([\d.]+)\s*([a-z]*)[\s,]*/gy)) {
    seconds += Number(count) * (UNITS.find(([name]) => name.test(unit))?.[1] ?? NaN);
    end += term.length;
  }
  return end > 0 && end === plain.length ? seconds : NaN;
}
