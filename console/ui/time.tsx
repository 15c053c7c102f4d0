import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { redraw } from '../api/redraw.ts';
import { formatSpan } from './format.ts';

const TICK_MS = 1000;
const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

const clocks = new Set<(now: number) => void>();
setInterval(() => {
  if (!document.hidden) for (const set of clocks) redraw(set, () => set(Date.now()));
}, TICK_MS);

/** The component is drawn again each second, together with all others that show the time. */
export function useNow(isTicking = true): number {
  const [, setNow] = useState(0);
  useEffect(() => {
    if (isTicking) clocks.add(setNow);
    return () => void clocks.delete(setNow);
  }, [isTicking]);
  return Date.now();
}

/** `3 min ago` or `in 2 h`, with the exact time as its title. */
export function Ago({ time }: { readonly time: string }): VNode {
  const ms = useNow() - Date.parse(time);
  const [unit, unitMs] = UNITS.find(([, length]) => Math.abs(ms) >= length) ?? [];
  const amount = unitMs === undefined ? null : `${Math.floor(Math.abs(ms) / unitMs)} ${unit}`;
  return (
    <time dateTime={time} title={new Date(time).toString()}>
      {amount === null ? 'now' : ms > 0 ? `${amount} ago` : `in ${amount}`}
    </time>
  );
}

/** Without `to`, it keeps growing. */
export function Span({ from, to }: { readonly from: string; readonly to: string | null }): VNode {
  const now = useNow(to === null);
  return <span class="nowrap">{formatSpan((to === null ? now : Date.parse(to)) - Date.parse(from))}</span>;
}

/** The duration of a build or test run, which keeps growing until it is known. */
export function Duration({
  of: { durationMs, startedAt },
}: {
  readonly of: { readonly durationMs: number | null; readonly startedAt: string };
}): VNode {
  return durationMs === null ? <Span from={startedAt} to={null} /> : <>{formatSpan(durationMs)}</>;
}
