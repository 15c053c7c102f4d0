import { findRecords, handle, json, type HttpRoute, type StateAccess } from '../../../node/server/index.ts';
import type { Identity } from '../../../src/access/auth.ts';
import { allowsIn } from '../../../src/access/grants.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { type ClusterState, requiresVerifiedRefs } from '../../../src/state/index.ts';
import { firstPage } from '../../../src/api/endpoints/first-page.ts';
import {
  findNewerPipeline,
  getJobDefinition,
  listPipelineJobs,
  listPipelines,
  pipelineListing,
  playPipeline,
  retryPipeline,
} from '../api/pipeline-endpoints.ts';
import { toPipelineView } from '../api/pipeline-view.ts';
import type { PipelineEvaluation } from '../controller/pipeline-evaluation.ts';
import { GitlabTables } from '../state/tables.ts';

export function pipelineRoutes(state: StateAccess, evaluation: () => PipelineEvaluation): readonly HttpRoute[] {
  return [
    handle(listPipelines, async (request) => {
      const pipelines = await findRecords(state, request, pipelineListing);
      return json(firstPage(pipelines.values(), request.query.limit, toPipelineView, ({ id }) => id));
    }),
    handle(listPipelineJobs, async ({ identity, params, query, signal }) => {
      const jobs = await evaluation().listJobs(identity, params.id, query, signal());
      const newer = await state.read('stale', (present) => {
        const pipeline = present.of(GitlabTables).pipelines.get(params.id);
        return pipeline && findNewerPipeline(present, pipeline);
      });
      return json({ ...jobs, ...(newer && { outdatedBy: toPipelineView(newer) }) });
    }),
    handle(getJobDefinition, async ({ identity, params, signal }) =>
      json(await evaluation().jobDefinition(identity, params.id, params.job, signal())),
    ),
    handle(playPipeline, async ({ identity, params, body: { job, variables = {} }, signal }) => {
      if (Object.keys(variables).length > 0)
        await state.read('linearizable', (present) => expectMaySetVariables(present, identity, params.id));
      return json(await evaluation().decide(identity, params.id, { kind: 'play', job, variables }, signal()));
    }),
    handle(retryPipeline, async ({ identity, params, body: { jobs = null }, signal }) =>
      json(await evaluation().decide(identity, params.id, { kind: 'retry', jobs }, signal())),
    ),
  ];
}

/**
 * Checks that only a maintainer gives variables to a job that the forge has protected. A variable such as `BASH_ENV`
 * runs code there.
 * @throws Rejection `forbidden`
 */
function expectMaySetVariables(state: ClusterState, identity: Identity, id: GroupId): void {
  const group = state.groups.get(id);
  const { pipelines, repositoryEvents } = state.of(GitlabTables);
  // A job keeps its variables if its ref is protected again.
  const isProtected =
    group?.trust === 'protected' || repositoryEvents.get(pipelines.get(id)?.event ?? '')?.wasProtected;
  if (group === undefined || !isProtected || !requiresVerifiedRefs(state, group.project)) return;
  if (allowsIn(identity, 'secrets:write', group.project)) return;
  const message = 'variables: for the job of a protected ref, setting them needs the role maintainer';
  throw new Rejection('forbidden', message, { field: 'variables' });
}
