import type { Bar } from './bar.ts';

/** Infinity if it has not begun. */
export function startOf({ spans }: Bar): number {
  return (spans.find(({ kind }) => kind === 'running') ?? spans[0])?.from ?? Infinity;
}

/** Infinity if it continues, and -Infinity if it has not begun. */
export function endOf({ spans }: Bar): number {
  const last = spans.at(-1);
  return last === undefined ? -Infinity : (last.to ?? Infinity);
}

/** The bar that ends last, preceded by the one of its needs that ended last, and so on. */
export function criticalPath(bars: readonly Bar[]): readonly Bar[] {
  const path = new Set<Bar>();
  let byId: ReadonlyMap<string, Bar> | undefined;
  let bar = lastToEnd(bars);
  while (bar !== undefined && endOf(bar) > -Infinity && !path.has(bar)) {
    path.add(bar);
    bar = lastToEnd(
      (bar.needs ?? []).flatMap((id) => (byId ??= new Map(bars.map((one) => [one.id, one]))).get(id) ?? []),
    );
  }
  return [...path].toReversed();
}

function lastToEnd(bars: readonly Bar[]): Bar | undefined {
  let last = bars[0];
  for (const bar of bars) if (last === undefined || endOf(bar) > endOf(last)) last = bar;
  return last;
}

export type Times = Readonly<Record<'waiting' | 'running', number>>;

/** How long a bar waited and ran before `until`, in milliseconds. */
export function timesOf({ spans }: Bar, until: number): Times {
  const times = { waiting: 0, running: 0 };
  for (const { kind, from, to } of spans) times[kind] += Math.max(0, Math.min(to ?? until, until) - from);
  return times;
}

interface PathTimes extends Times {
  /** From the end of each bar to the beginning of the next. */
  readonly between: number;
  readonly longest: Bar | undefined;
}

/** Where the time of a path went. A bar counts until the next one begins, so that no time counts twice. */
export function sumUp(path: readonly Bar[], now: number): PathTimes {
  const sum = { waiting: 0, running: 0, between: 0, longest: path[0] };
  let most = 0;
  for (const [at, bar] of path.entries()) {
    const end = bar.spans.at(-1)?.to ?? now;
    const next = path[at + 1]?.spans[0]?.from ?? end;
    const { waiting, running } = timesOf(bar, next);
    sum.waiting += waiting;
    sum.running += running;
    sum.between += Math.max(0, next - end);
    if (running > most) [most, sum.longest] = [running, bar];
  }
  return sum;
}
