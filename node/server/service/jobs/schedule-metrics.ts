import type { Registry } from 'prom-client';
import type { ClusterState } from '../../../../src/state/tables/state.ts';
import { collectedMetrics } from '../../observability/collected-metrics.ts';

/** Metrics of schedules by the replicated state, which are the same at every node. */
export function registerScheduleMetrics(registry: Registry, state: () => ClusterState): void {
  const { gaugeBy } = collectedMetrics(registry);
  gaugeBy('state', 'quorate_schedules', 'Schedules, by state.', () => {
    const counts = { active: 0, paused: 0, over: 0 };
    for (const { timing } of state().schedules.values()) {
      counts[timing.state === 'paused' || timing.state === 'over' ? timing.state : 'active'] += 1;
    }
    return Object.entries(counts);
  });
  gaugeBy(
    'outcome',
    'quorate_schedule_firings',
    'Firings of existing schedules since their creation, by outcome.',
    () => {
      const sums = { fired: 0, skipped: 0, missed: 0, refused: 0 };
      for (const { counts } of state().schedules.values()) {
        sums.fired += counts.fired;
        sums.skipped += counts.skipped;
        sums.missed += counts.missed;
        sums.refused += counts.refused;
      }
      return Object.entries(sums);
    },
  );
}
