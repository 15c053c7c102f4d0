import { Rejection } from '../../../src/base/errors.ts';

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
const NUMBERS = 'zero one two three four five six seven eight nine ten eleven twelve'.split(' ');
const FILLERS = new Set(['and', 'with', 'plus']);

/**
 * The milliseconds of a duration in GitLab's notation: `90`, `1h 30m`, `3 weeks and 2 days`, `one day` or `1:30:00`.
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

/** NaN if the text is not a duration. */
function secondsOfWords(text: string): number {
  const plain = text.replaceAll(/[a-z]+/g, (word) => {
    if (FILLERS.has(word)) return '';
    return NUMBERS.includes(word) ? String(NUMBERS.indexOf(word)) : word;
  });
  let seconds = 0;
  let end = 0;
  for (const [term, count, unit = ''] of plain.matchAll(/([\d.]+)\s*([a-z]*)[\s,]*/gy)) {
    seconds += Number(count) * (UNITS.find(([name]) => name.test(unit))?.[1] ?? NaN);
    end += term.length;
  }
  return end > 0 && end === plain.length ? seconds : NaN;
}
