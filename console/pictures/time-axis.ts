import { formatShortDuration } from '../../src/api/wording/format.ts';

const SECOND = 1000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;
const STEPS = [
  ...[1, 10, 100].flatMap((unit) => [unit, 2 * unit, 5 * unit]),
  ...[SECOND, MINUTE].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((count) => count * unit)),
  ...[1, 2, 3, 6, 12].map((count) => count * HOUR),
];
const MOST_TICKS = 8;

/** Returns the ticks of a time axis: round times from 0 to below `lengthMs`. */
export function ticksOf(lengthMs: number): readonly { readonly ms: number; readonly text: string }[] {
  const step = STEPS.find((one) => one * MOST_TICKS >= lengthMs) ?? DAY * Math.ceil(lengthMs / MOST_TICKS / DAY);
  return Array.from({ length: Math.ceil(lengthMs / step) }, (_, at) => ({
    ms: at * step,
    text: at === 0 ? '0' : formatShortDuration(at * step),
  }));
}
