import type { Registry } from 'prom-client';
import { PIPELINE_STATUSES } from '../../../../src/pipelines/pipeline.ts';
import type { ClusterState } from '../../../../src/state/tables/state.ts';
import { collectedMetrics } from '../../observability/collected-metrics.ts';

/** Metrics of pipelines by the replicated state, which are the same at every node. */
export function registerPipelineMetrics(registry: Registry, state: () => ClusterState): void {
  const { gauge, gaugeBy } = collectedMetrics(registry);
  gaugeBy('status', 'quorate_pipelines', 'Pipelines that the cluster keeps, by status.', () => {
    const byStatus = Map.groupBy(state().pipelines.values(), ({ status }) => status);
    return PIPELINE_STATUSES.map((status) => [status, byStatus.get(status)?.length ?? 0]);
  });
  gauge('quorate_pipelines_with_problem', 'Pipelines that cannot advance; `quorate pipeline list` shows them.', () =>
    state()
      .pipelines.values()
      .reduce((sum, { problem }) => sum + Number(problem !== null), 0),
  );
}
