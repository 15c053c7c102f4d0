import type { Registry } from 'prom-client';
import { collectedMetrics } from '../../../node/server/index.ts';
import { SINGLE_TERM, type ClusterState } from '../../../src/state/index.ts';
import { PIPELINE_STATUSES } from '../rules/pipelines/statuses.ts';
import { problemOfRepository } from '../state/repository-problem.ts';
import { GitlabTables } from '../state/tables.ts';

export function registerPipelineMetrics(registry: Registry, state: () => ClusterState): void {
  const { gauge, gaugeBy } = collectedMetrics(registry);
  gaugeBy('status', 'quorate_pipelines', 'Pipelines that the cluster keeps, by status.', () =>
    PIPELINE_STATUSES.map((status) => [status, state().of(GitlabTables).pipelines.by.status.of(status).size]),
  );
  gauge(
    'quorate_pipelines_with_problem',
    'Pipelines that cannot advance; `quorate pipeline list` shows them.',
    () => state().of(GitlabTables).pipelines.by.problem.of(SINGLE_TERM).size,
  );
  gauge(
    'quorate_repositories_with_problem',
    'Connected repositories whose changes get no pipeline or no status; `quorate repo list` shows them.',
    () => {
      const repositories = state().of(GitlabTables).repositories.values();
      return repositories.filter((one) => problemOfRepository(state(), one) !== null).toArray().length;
    },
  );
}
