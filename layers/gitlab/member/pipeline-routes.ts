import { findRecords, handle, json, type HttpRoute, type StateAccess } from '../../../node/server/index.ts';
import { firstPage } from '../../../src/api/endpoints/first-page.ts';
import {
  getJobDefinition,
  listPipelineJobs,
  listPipelines,
  pipelineListing,
  playPipeline,
  retryPipeline,
} from '../api/pipeline-endpoints.ts';
import { toPipelineView } from '../api/pipeline-view.ts';
import type { PipelineEvaluation } from '../controller/pipeline-evaluation.ts';

export function pipelineRoutes(state: StateAccess, evaluation: () => PipelineEvaluation): readonly HttpRoute[] {
  return [
    handle(listPipelines, async (request) => {
      const pipelines = await findRecords(state, request, pipelineListing);
      return json(firstPage(pipelines.values(), request.query.limit, toPipelineView, ({ id }) => id));
    }),
    handle(listPipelineJobs, async ({ identity, params, query, signal }) =>
      json(await evaluation().listJobs(identity, params.id, query, signal())),
    ),
    handle(getJobDefinition, async ({ identity, params, signal }) =>
      json(await evaluation().jobDefinition(identity, params.id, params.job, signal())),
    ),
    handle(playPipeline, async ({ identity, params, body: { job, variables = {} }, signal }) =>
      json(await evaluation().decide(identity, params.id, { kind: 'play', job, variables }, signal())),
    ),
    handle(retryPipeline, async ({ identity, params, body: { jobs = null }, signal }) =>
      json(await evaluation().decide(identity, params.id, { kind: 'retry', jobs }, signal())),
    ),
  ];
}
