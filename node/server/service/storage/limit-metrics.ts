import type { Registry } from 'prom-client';
import { LIMIT_GUIDE } from '../../../../src/base/limit-guide.ts';
import { byUrgency } from '../../../../src/state/member.ts';
import type { LimitFill, LimitUse } from '../../../../src/state/index.ts';
import { collectedMetrics, oncePerScrape, type MetricSample } from '../../observability/collected-metrics.ts';
import { NAMED_SERIES } from '../jobs/use-metrics.ts';

const LABELS = ['limit', 'effect', 'project'];

/**
 * Registers the metrics of limits.
 * @param uses returns the last known usage of each limit, so that a scrape triggers no measurement
 */
export function registerLimitMetrics(registry: Registry, uses: () => readonly LimitUse[]): void {
  const { gauges } = collectedMetrics(registry);
  const reported = oncePerScrape(() => withFullestProjects(uses()));
  const samples = (field: keyof LimitFill) => (): readonly MetricSample[] =>
    reported().map((use) => [[use.limit, LIMIT_GUIDE[use.limit].effect, use.project ?? ''], use[field]]);
  gauges(
    'quorate_limit_used',
    LABELS,
    `The use of a limit that fills up with age. Of the limits of projects, the ${NAMED_SERIES} fullest are reported.`,
    samples('used'),
  );
  gauges('quorate_limit_max', LABELS, 'The value of that limit, in the same unit.', samples('max'));
}

function withFullestProjects(uses: readonly LimitUse[]): readonly LimitUse[] {
  const ofProjects = uses.filter(({ project }) => project !== null).sort(byUrgency);
  return [...uses.filter(({ project }) => project === null), ...ofProjects.slice(0, NAMED_SERIES)];
}
