import type { Timestamp } from '../base/time.ts';
import type { PoolSettings, SparePeriod } from './pool.ts';

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

/** The idle machines that a pool keeps at this time. Periods follow the local clock, also across summer time. */
export function spareAt({ spare, periods }: Pick<PoolSettings, 'spare' | 'periods'>, now: Timestamp): number {
  return periods.findLast((period) => isDuring(period, now))?.spare ?? spare;
}

function isDuring({ days, from, to, timeZone }: SparePeriod, now: Timestamp): boolean {
  const local = new Date(now).toLocaleString('en-US', {
    timeZone,
    weekday: 'short',
    hour: '2-digit',
    minute: '2-digit',
    hourCycle: 'h23',
  });
  const day = DAYS.findIndex((name) => local.includes(name));
  const [hours = 0, minutes = 0] = local.match(/\d+/g)?.map(Number) ?? [];
  const minute = hours * 60 + minutes;
  if (from < to) return days.includes(day) && minute >= from && minute < to;
  return minute >= from ? days.includes(day) : minute < to && days.includes((day + 6) % 7);
}
