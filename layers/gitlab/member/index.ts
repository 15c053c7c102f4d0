import type { LayerContext, OpenedLayer } from '../../../node/server/layer.ts';
import { Fault } from '../../../src/base/errors.ts';
import { GitlabRunner } from '../connector/gitlab-runner.ts';
import type { PipelineEvaluation } from '../controller/pipeline-evaluation.ts';
import { openPipelines, type Pipelines } from '../controller/open-pipelines.ts';
import { connectRoutes } from '../forges/connect-routes.ts';
import { ForgeAccess } from '../forges/forge-access.ts';
import { ForgeDuty } from '../forges/forge-duty.ts';
import { gitRoutes } from '../forges/git-routes.ts';
import { webhookRoute } from '../forges/webhook-route.ts';
import { httpRoutes } from '../runner-api/http-routes.ts';
import { connectionRoute } from './connection-route.ts';
import { registerPipelineMetrics } from './pipeline-metrics.ts';
import { pipelineRoutes } from './pipeline-routes.ts';

export function openLayer(context: LayerContext): OpenedLayer {
  const { core, replica, registry } = context;
  registerPipelineMetrics(registry, () => replica.state);

  // Pipelines are clients of the API, so they exist only once the member serves it.
  let pipelines: Pipelines | null = null;
  const evaluation = (): PipelineEvaluation => {
    if (pipelines === null) throw new Fault('noLeader', 'this node is still starting');
    return pipelines.evaluation;
  };
  const forForges = { ...context, evaluation, forges: new ForgeAccess(context) };
  return {
    handlers: [...pipelineRoutes(core.state, evaluation), ...connectRoutes(forForges), connectionRoute(context)],
    routes: [...httpRoutes(context), webhookRoute(forForges), ...gitRoutes(forForges)],
    duties(url) {
      pipelines = openPipelines({ ...context, url });
      return [pipelines, new GitlabRunner(context), new ForgeDuty(forForges)];
    },
  };
}
