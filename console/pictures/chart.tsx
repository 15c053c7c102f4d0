import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { formatNumber } from '../../src/api/wording/format.ts';
import type { Tone } from '../ui/state.tsx';

export interface Series {
  readonly name: string;
  readonly tone: Tone;
  /** One value for each step. Null means that the value is unknown, and leaves a shaded gap. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  /** The time of the first step. */
  readonly start: string;
  readonly stepMs: number;
  /** The lines to draw. The area below the first is filled, and the others differ by their dashes. */
  readonly series: readonly Series[];
}

const HEIGHT = 100;
const DASHES = [undefined, '5 4', '1 4', '10 4 1 4'];
const CLOCK = new Intl.DateTimeFormat('en', { timeStyle: 'short', hourCycle: 'h23' });
const SHORT = new Intl.NumberFormat('en', { notation: 'compact' });

/** Draws values over time. The legend shows the values of the step that the pointer or the arrow keys select. */
export function Chart({ title, start, stepMs, series }: ChartProps): VNode {
  const [selected, select] = useState<number | null>(null);
  const last = (series[0]?.values.length ?? 1) - 1;
  const step = Math.min(last, selected ?? last);
  const top = roundUp(Math.max(...series.map(highestOf)));
  const gaps = series[0]?.values.map((value) => (value === null ? 1 : null)) ?? [];
  const timeOf = (at: number): string => CLOCK.format(Date.parse(start) + Math.round(at) * stepMs);
  const textOf = ({ values }: Series): string => (values[step] === null ? 'no data' : formatNumber(values[step] ?? 0));
  const point = ({ clientX, currentTarget }: PointerEvent & { readonly currentTarget: Element }): void => {
    const { left, width } = currentTarget.getBoundingClientRect();
    select(Math.max(0, Math.round(((clientX - left) / width) * last)));
  };
  return (
    <figure class="panel chart">
      <figcaption>
        <h3>{title}</h3>
        {selected !== null && <small>{timeOf(step)}</small>}
        {series.map((one, at) => (
          <small key={one.name} class={one.tone}>
            <svg viewBox="0 0 16 4" aria-hidden="true">
              <path d="M1 2h14" stroke-dasharray={DASHES[at % DASHES.length]} />
            </svg>
            {one.name} {selected !== null && <b>{textOf(one)}</b>}
          </small>
        ))}
      </figcaption>
      <div class="chart-y" aria-hidden="true">
        {[top, top / 2, 0].map((value) => (
          <small>{SHORT.format(value)}</small>
        ))}
      </div>
      <div class="chart-plot" onPointerMove={point} onPointerLeave={() => select(null)}>
        <svg
          viewBox={`0 0 ${last} ${HEIGHT}`}
          preserveAspectRatio="none"
          role="img"
          aria-label={`Since ${timeOf(0)}: ${series.map((one) => `${one.name} at most ${formatNumber(highestOf(one))}`).join(', ')}`}
        >
          <path class="chart-gaps" d={runsOf(gaps, 1).map(areaOf).join('')} />
          <path class="chart-grid" d={`M0 0H${last}M0 ${HEIGHT / 2}H${last}M0 ${HEIGHT}H${last}`} />
          {series.map(({ name, tone, values }, at) => {
            const runs = runsOf(values, top);
            return (
              <g key={name} class={tone}>
                {at === 0 && <path class="chart-area" d={runs.map(areaOf).join('')} />}
                <path d={runs.map(lineOf).join('')} stroke-dasharray={DASHES[at % DASHES.length]} />
              </g>
            );
          })}
          {selected !== null && <path class="off" d={`M${step} 0V${HEIGHT}`} stroke-width="1" />}
        </svg>
        <input
          type="range"
          class="visually-hidden"
          aria-label={`${title}: time`}
          aria-valuetext={`${timeOf(step)}: ${series.map((one) => `${one.name} ${textOf(one)}`).join(', ')}`}
          max={last}
          value={step}
          onInput={({ currentTarget }) => select(currentTarget.valueAsNumber)}
          onBlur={() => select(null)}
        />
      </div>
      <div class="chart-x" aria-hidden="true">
        {[0, 1, 2, 3].map((third) => (
          <small>{timeOf((last * third) / 3)}</small>
        ))}
      </div>
    </figure>
  );
}

function highestOf({ values }: Series): number {
  return Math.max(0, ...values.map((value) => value ?? 0));
}

/** Rounds up to a number whose half is whole and round, because the axis also shows that half. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1, value)));
  return unit * ([2, 4, 6, 8].find((factor) => factor * unit >= value) ?? 10);
}

type Run = (readonly [x: number, y: number])[];

/**
 * Splits the values at their gaps into runs of points. Each run extends half a step into the adjacent gaps, so that a
 * single value is visible.
 */
function runsOf(values: Series['values'], top: number): readonly Run[] {
  const runs: Run[] = [];
  for (const [at, value] of values.entries()) {
    if (value === null) continue;
    const y = HEIGHT - (HEIGHT * value) / top;
    if ((values[at - 1] ?? null) === null) runs.push([[Math.max(0, at - 0.5), y]]);
    runs.at(-1)?.push([at, y]);
    if (values[at + 1] === null) runs.at(-1)?.push([at + 0.5, y]);
  }
  return runs;
}

function lineOf(run: Run): string {
  return `M${run.join('L')}`;
}

function areaOf(run: Run): string {
  return `${lineOf(run)}V${HEIGHT}H${run[0]?.[0] ?? 0}Z`;
}
