import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { formatShortDuration, formatRelativeTime, formatSeconds } from '../../src/api/wording/format.ts';
import { redraw } from '../api/redraw.ts';

const TICK_MS = 1000;

const clocks = new Set<(now: number) => void>();
setInterval(() => {
  if (!document.hidden) for (const set of clocks) redraw(set, () => set(Date.now()));
}, TICK_MS);

/** Returns the current time. The component is drawn again each second, together with all others that show the time. */
export function useNow(isTicking = true): number {
  const [, setNow] = useState(0);
  useEffect(() => {
    if (isTicking) clocks.add(setNow);
    return () => void clocks.delete(setNow);
  }, [isTicking]);
  return Date.now();
}

/** Shows a time as `3m ago` or `in 2h`, with the exact time as its title. */
export function Ago({ time }: { readonly time: string }): VNode {
  const now = useNow();
  return (
    <time dateTime={time} title={new Date(time).toString()}>
      {formatRelativeTime(time, now)}
    </time>
  );
}

/** Shows the duration between two times. While `to` is null, it keeps growing. */
export function Span({ from, to }: { readonly from: string; readonly to: string | null }): VNode {
  const now = useNow(to === null);
  const ms = (to === null ? now : Date.parse(to)) - Date.parse(from);
  return <span class="nowrap">{to === null ? formatSeconds(ms) : formatShortDuration(ms)}</span>;
}

/** Shows the duration of a build or test run, which keeps growing until it is known. */
export function Duration({
  of: { durationMs, startedAt },
}: {
  readonly of: { readonly durationMs: number | null; readonly startedAt: string };
}): VNode {
  return durationMs === null ? <Span from={startedAt} to={null} /> : <>{formatShortDuration(durationMs)}</>;
}
