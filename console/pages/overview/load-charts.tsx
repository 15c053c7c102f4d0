import type { VNode } from 'preact';
import type { LoadHistoryView } from '../../../src/api/load/load-view.ts';
import { Chart, type Series } from '../../pictures/chart.tsx';
import { LoadHistory } from '../../shared/load-history.tsx';
import type { Tone } from '../../ui/state.tsx';

const POOL_TONES: readonly Tone[] = ['active', 'good', 'warn', 'off'];

export function LoadCharts(): VNode {
  return (
    <LoadHistory period="hour">
      {(history) => (
        <div class="charts">
          {Object.entries(chartsOf(history)).map(
            ([title, series]) =>
              series.length > 0 && (
                <Chart key={title} title={title} start={history.start} stepMs={history.stepMs} series={series} />
              ),
          )}
        </div>
      )}
    </LoadHistory>
  );
}

function chartsOf(history: LoadHistoryView): Readonly<Record<string, readonly Series[]>> {
  const { stepMs, running, queued, finished, failed, cpu, cpuTotal, pools } = history;
  return {
    Jobs: [
      { name: 'running', tone: 'active', values: running },
      { name: 'queued', tone: 'warn', values: queued },
    ],
    [`Jobs ended per ${stepMs === 60_000 ? 'minute' : `${stepMs / 60_000} minutes`}`]: [
      { name: 'all', tone: 'active', values: finished },
      { name: 'failed', tone: 'bad', values: failed },
    ],
    CPUs: [
      { name: 'in use', tone: 'active', values: cpu },
      ...(cpuTotal === null ? [] : [{ name: 'total', tone: 'off', values: cpuTotal } as const]),
    ],
    [pools.length > POOL_TONES.length ? 'Machines of the largest pools' : 'Machines of pools']: pools
      .toSorted((a, b) => highestOf(b.machines) - highestOf(a.machines))
      .slice(0, POOL_TONES.length)
      .map(({ name, machines }, at) => ({ name, tone: POOL_TONES[at] ?? 'off', values: machines })),
  };
}

function highestOf(values: Series['values']): number {
  return Math.max(...values.map((value) => value ?? 0));
}
