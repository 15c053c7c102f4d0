import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { formatShortDuration, formatNumber, inWords } from '../../src/api/wording/format.ts';
import { Empty } from '../ui/page.tsx';
import { State, toneOf } from '../ui/state.tsx';
import { useNow } from '../ui/time.tsx';
import { type Bar, CHARACTER_PX, criticalPath, barEnd, barStart, shownTimes, sumPathTimes } from './bar.ts';
import { ticksOf } from './time-axis.ts';

/** The height of a row. It must match that of `.timeline-row` in style.css. */
const ROW_PX = 28;
const VISIBLE_ROWS = 20;
/** The number of rows that are drawn above and below the visible ones, so that the Tab key always finds a next link. */
const SPARE_ROWS = 10;
/** The fraction of the axis at which the ticks end. The label of a later tick would not fit. */
const LAST_TICK = 0.9;
/** The time between the steps of the critical path is mentioned only if it exceeds this share of the path's time. */
const NOTABLE_GAPS = 0.05;

interface Axis {
  readonly from: number;
  readonly length: number;
  readonly now: number;
}

/** Draws any number of bars on one time axis, in the order of their start, and marks the critical path. */
export function Timeline({ bars }: { readonly bars: readonly Bar[] }): VNode {
  const { rows, path, critical, from, to } = useMemo(() => arrange(bars), [bars]);
  const [isPathOnly, setPathOnly] = useState(false);
  const now = useNow(to === Infinity);
  if (path.length === 0) return <Empty title="Nothing has started yet" />;
  const axis = axisOf(from, to, now);
  return (
    <div class="timeline">
      <header>
        <Summary path={path} count={bars.length} now={now} />
        <div class="timeline-legend">
          <span>
            <i class="timeline-waiting" /> waiting
          </span>
          <span>
            <i class="off" /> running
          </span>
          <span>
            <i class="off critical" /> critical path
          </span>
          {bars.length > VISIBLE_ROWS && (
            <button type="button" class="quiet" onClick={() => setPathOnly(!isPathOnly)}>
              {isPathOnly ? 'Show all' : 'Show only the path'}
            </button>
          )}
        </div>
      </header>
      <Rows key={isPathOnly} rows={isPathOnly ? path : rows} critical={critical} axis={axis} />
    </div>
  );
}

/**
 * Draws the newest bars of a timeline that is still being read, without the critical path, which depends on all bars.
 */
export function TimelinePreview({ bars }: { readonly bars: readonly Bar[] }): VNode {
  const { rows, from, to } = useMemo(() => arrange(bars), [bars]);
  const now = useNow(to === Infinity);
  return (
    <div class="timeline" aria-busy="true">
      <header>
        <p>These are the newest {formatNumber(bars.length)} jobs. Loading the others and the critical path…</p>
      </header>
      <Rows rows={rows} critical={new Set()} axis={axisOf(from, to, now)} />
    </div>
  );
}

function axisOf(from: number, to: number, now: number): Axis {
  return { from, length: Math.max(1, (to === Infinity ? now : to) - from), now };
}

interface Arrangement {
  readonly rows: readonly Bar[];
  readonly path: readonly Bar[];
  readonly critical: ReadonlySet<Bar>;
  readonly from: number;
  readonly to: number;
}

function arrange(bars: readonly Bar[]): Arrangement {
  const path = criticalPath(bars);
  // Bars that have not run yet come last.
  const starts = bars.map((bar) => ({
    bar,
    start: bar.spans.some(({ kind }) => kind === 'running') ? barStart(bar) : Infinity,
  }));
  return {
    rows: starts.toSorted((a, b) => a.start - b.start || 0).map(({ bar }) => bar),
    path,
    critical: new Set(path),
    from: bars.reduce((first, { spans }) => Math.min(first, spans[0]?.from ?? first), Infinity),
    to: bars.reduce((last, bar) => Math.max(last, barEnd(bar)), -Infinity),
  };
}

function Summary({
  path,
  count,
  now,
}: {
  readonly path: readonly Bar[];
  readonly count: number;
  readonly now: number;
}): VNode {
  const { waiting, running, between, longest } = sumPathTimes(path, now);
  const name = longest !== undefined && <Label bar={longest} />;
  const times = `ran for ${formatShortDuration(running)} and waited for ${formatShortDuration(waiting)}`;
  const gaps = between > NOTABLE_GAPS * (waiting + running) && `, with ${formatShortDuration(between)} between steps`;
  return path.length === 1 ? (
    <p>
      The critical path is {name} alone, which {times}.
    </p>
  ) : (
    <p>
      The critical path, {formatNumber(path.length)} of {formatNumber(count)} steps, {times}
      {gaps}. Its longest step is {name}.
    </p>
  );
}

function Label({ bar: { href, label } }: { readonly bar: Bar }): VNode {
  return href === undefined ? (
    <span title={label}>{label}</span>
  ) : (
    <a href={href} title={label}>
      {label}
    </a>
  );
}

function Rows({ rows, critical, axis }: Pick<Arrangement, 'rows' | 'critical'> & { readonly axis: Axis }): VNode {
  const [top, setTop] = useState(0);
  const first = Math.max(0, top - SPARE_ROWS);
  const labelLength = useMemo(() => rows.reduce((most, { label }) => Math.max(most, label.length), 0), [rows]);
  const ticks = ticksOf(axis.length).filter(({ ms }) => ms < LAST_TICK * axis.length);
  return (
    <div
      class="timeline-scroll"
      role="region"
      aria-label="Timeline"
      tabIndex={0}
      style={{ maxHeight: `${(VISIBLE_ROWS + 1) * ROW_PX}px`, '--label': `${labelLength * CHARACTER_PX}px` }}
      onScroll={({ currentTarget }) => setTop(Math.floor(currentTarget.scrollTop / ROW_PX))}
    >
      <div class="timeline-row timeline-axis" aria-hidden="true">
        <span />
        <span class="timeline-track">
          {ticks.map(({ ms, text }) => (
            <span style={{ left: percent(ms, axis) }}>{text}</span>
          ))}
        </span>
        <span class="optional">Waited</span>
        <span>Ran</span>
      </div>
      <ol style={{ height: `${rows.length * ROW_PX}px`, paddingTop: `${first * ROW_PX}px` }}>
        {rows.slice(first, top + VISIBLE_ROWS + SPARE_ROWS).map((bar, at) => (
          <li
            key={bar.id}
            class={critical.has(bar) ? 'timeline-row critical' : 'timeline-row'}
            aria-posinset={first + at + 1}
            aria-setsize={rows.length}
          >
            <MemoizedCells bar={bar} axis={axis} stepMs={ticks[1]?.ms ?? axis.length} />
            {critical.has(bar) && <span class="visually-hidden">on the critical path</span>}
          </li>
        ))}
      </ol>
    </div>
  );
}

interface CellsProps {
  readonly bar: Bar;
  readonly axis: Axis;
  readonly stepMs: number;
}

/** Memoizes the cells of a row, so that scrolling draws only the rows that it reveals. */
function MemoizedCells(props: CellsProps): VNode {
  return useMemo(() => <Cells {...props} />, [props.bar, props.axis]);
}

function Cells({ bar, axis, stepMs }: CellsProps): VNode {
  const { waiting, running } = shownTimes(bar, axis.now);
  const attempts = bar.spans.filter(({ kind }) => kind === 'running').length;
  return (
    <>
      <span class="timeline-label">
        <State state={bar.state} isCompact />
        <Label bar={bar} />
        {attempts > 1 && <small class="optional">{attempts} attempts</small>}
      </span>
      <span class="timeline-track" aria-hidden="true" style={{ backgroundSize: percent(stepMs, axis) }}>
        {bar.spans.map(({ kind, from, to, state = bar.state }) => (
          <i
            class={kind === 'waiting' ? 'timeline-waiting' : toneOf(state)}
            title={`${kind === 'waiting' ? 'waiting' : inWords(state)}, ${formatShortDuration((to ?? axis.now) - from)}`}
            style={{ left: percent(from - axis.from, axis), width: percent((to ?? axis.now) - from, axis) }}
          />
        ))}
      </span>
      <small class="optional">
        {waiting > 0 && <span class="visually-hidden">waited </span>}
        {waiting > 0 && formatShortDuration(waiting)}
      </small>
      <small>
        {attempts > 0 && <span class="visually-hidden">ran </span>}
        {attempts > 0 && formatShortDuration(running)}
      </small>
    </>
  );
}

function percent(ms: number, { length }: Axis): string {
  return `${(100 * Math.max(0, ms)) / length}%`;
}
