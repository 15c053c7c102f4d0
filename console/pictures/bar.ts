/** A generous estimate of the width of one character of a label. */
export const CHARACTER_PX = 8;

/** A part of a bar, in milliseconds since 1970. While `to` is null, the span keeps growing. */
export interface BarSpan {
  readonly kind: 'waiting' | 'running';
  readonly from: number;
  readonly to: number | null;
  /** The state of this attempt, if it is not that of the bar. */
  readonly state?: string;
}

/** Something that takes time, such as a job or a test: a row of a timeline and a node of a graph. */
export interface Bar {
  readonly id: string;
  readonly label: string;
  readonly href?: string;
  /** The state, in the words that the `State` component accepts. */
  readonly state: string;
  /** The spans in the order of time, with one `running` for each attempt. The wait for `needs` has no span. */
  readonly spans: readonly BarSpan[];
  /** The ids of the bars that must end first. Unknown ids are ignored. */
  readonly needs?: readonly string[];
}

/** How long something has waited and run, in milliseconds. */
export type Times = Readonly<Record<'waiting' | 'running', number>>;

interface PathTimes extends Times {
  /** The total time from the end of each bar to the beginning of the next. */
  readonly between: number;
  readonly longest: Bar | undefined;
}

/** Returns when a bar first ran or else began to wait, or Infinity if it has not begun. */
export function barStart({ spans }: Bar): number {
  return (spans.find(({ kind }) => kind === 'running') ?? spans[0])?.from ?? Infinity;
}

/** Returns when a bar ended: Infinity if it continues, and -Infinity if it has not begun. */
export function barEnd({ spans }: Bar): number {
  const last = spans.at(-1);
  return last === undefined ? -Infinity : (last.to ?? Infinity);
}

/**
 * Returns the critical path, first bar first. It is traced back from the bar that ends last, always to the need that
 * ended last.
 */
export function criticalPath(bars: readonly Bar[]): readonly Bar[] {
  const path = new Set<Bar>();
  let byId: ReadonlyMap<string, Bar> | undefined;
  let bar = lastToEnd(bars);
  while (bar !== undefined && barEnd(bar) > -Infinity && !path.has(bar)) {
    path.add(bar);
    bar = lastToEnd(
      (bar.needs ?? []).flatMap((id) => (byId ??= new Map(bars.map((one) => [one.id, one]))).get(id) ?? []),
    );
  }
  return [...path].toReversed();
}

function lastToEnd(bars: readonly Bar[]): Bar | undefined {
  let last = bars[0];
  for (const bar of bars) if (last === undefined || barEnd(bar) > barEnd(last)) last = bar;
  return last;
}

/** Returns the times that every page shows for a bar: its wait for the first attempt, and the duration of the last. */
export function shownTimes({ spans }: Pick<Bar, 'spans'>, now: number): Times {
  const lengthOf = (span: BarSpan | undefined): number =>
    span === undefined ? 0 : Math.max(0, (span.to ?? now) - span.from);
  return {
    waiting: spans[0]?.kind === 'waiting' ? lengthOf(spans[0]) : 0,
    running: lengthOf(spans.findLast(({ kind }) => kind === 'running')),
  };
}

/** Returns how long a bar waited and ran before `until` in all its attempts, in milliseconds. */
function barTimes({ spans }: Bar, until: number): Times {
  const times = { waiting: 0, running: 0 };
  for (const { kind, from, to } of spans) times[kind] += Math.max(0, Math.min(to ?? until, until) - from);
  return times;
}

/**
 * Sums the waiting, running and idle times of a path. A bar counts only until the next bar begins, so that no time
 * counts twice.
 */
export function sumPathTimes(path: readonly Bar[], now: number): PathTimes {
  const sum = { waiting: 0, running: 0, between: 0, longest: path[0] };
  let most = 0;
  for (const [at, bar] of path.entries()) {
    const end = bar.spans.at(-1)?.to ?? now;
    const next = path[at + 1]?.spans[0]?.from ?? end;
    const { waiting, running } = barTimes(bar, next);
    sum.waiting += waiting;
    sum.running += running;
    sum.between += Math.max(0, next - end);
    if (running > most) {
      most = running;
      sum.longest = bar;
    }
  }
  return sum;
}
