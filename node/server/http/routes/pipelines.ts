import { listPipelineJobs, playPipeline, retryPipeline } from '../../../../src/api/endpoints/pipelines.ts';
import type { Core } from '../../service/core.ts';
import { handle, json, type Route } from '../requests/route.ts';

/** The endpoints of pipelines that need the plan, which only the pipeline thread reads. */
export function pipelineRoutes(core: Core): readonly Route[] {
  return [
    handle(listPipelineJobs, async ({ identity, params, query, signal }) =>
      json(await core.pipelines().listJobs(identity, params.id, query, signal())),
    ),
    handle(playPipeline, async ({ identity, params, body: { job, variables = {} }, signal }) =>
      json(await core.pipelines().decide(identity, params.id, { kind: 'play', job, variables }, signal())),
    ),
    handle(retryPipeline, async ({ identity, params, body: { jobs = null }, signal }) =>
      json(await core.pipelines().decide(identity, params.id, { kind: 'retry', jobs }, signal())),
    ),
  ];
}
