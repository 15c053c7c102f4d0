import { z } from 'zod';
import type { Sees } from '../../../src/access/grants.ts';
import { secretValue } from '../../../src/access/secret.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { identifier, jobReference, stringParsedBy, shortText, textWithoutNul } from '../../../src/base/fields.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import { parsePipelineNumber, pipelineName } from '../../../src/api/wording/pipeline-number.ts';
import { OWN_SECRET, type Pipeline } from '../rules/pipelines/pipeline.ts';
import { PIPELINE_STATUSES } from '../rules/pipelines/statuses.ts';
import {
  narrowToTerms,
  narrowToHashPrefix,
  type ClusterState,
  type RecordListing,
  matchesId,
  narrowToSimilarId,
} from '../../../src/state/index.ts';
import {
  consistency,
  groupParams,
  keyHeaders,
  numberIn,
  pageSchema,
  pageQuery,
  projectField,
  readQuery,
  searchField,
  several,
} from '../../../src/api/fields/fields.ts';
import { GitlabTables } from '../state/tables.ts';
import { jobDefinitionView, pipelineJobsView, pipelineView, startedJobsView, toPipelineView } from './pipeline-view.ts';
import { endpoint, jsonBody } from '../../../src/api/endpoints/endpoint.ts';

// These endpoints manage pipelines, which the leader advances. The id of a pipeline is that of its group.

const pipeline = { 200: { description: 'The pipeline.', schema: pipelineView } };
const started = { 200: { description: 'The pipeline, and the jobs that were started.', schema: startedJobsView } };

const ownSecret = z.string().regex(OWN_SECRET, 'must be PIPELINE_ and 16 hex digits');
const jobName = textWithoutNul
  .min(1)
  .describe('The full name of a job, such as `deploy > test`, or the name of its `parallel` definition.');
const subject = {
  commit: shortText.optional(),
  ref: shortText.optional(),
  source: shortText.optional().describe('The event that started the pipeline, as in `CI_PIPELINE_SOURCE`.'),
};

export const createPipeline = endpoint({
  method: 'POST',
  path: '/v1/pipelines',
  scope: 'jobs:write',
  own: 'project',
  summary: 'Start a pipeline whose plan and sources were uploaded',
  body: jsonBody(
    z.strictObject({
      project: projectField,
      name: shortText.min(1).optional(),
      title: shortText
        .min(1)
        .optional()
        .describe('A title to show beside the number of the pipeline. Needs cluster level 4.'),
      record: stringParsedBy(parseName).describe(
        'The digest of the blob that contains the plan of the pipeline, as `sha256:…`.',
      ),
      sources: z
        .array(stringParsedBy(parseName))
        .max(LIMITS.namesAtOnce)
        .optional()
        .describe(
          'The root digests of the trees that the jobs get. They are not evicted while the pipeline runs. Needs cluster level 5.',
        ),
      ...subject,
      repository: shortText.min(1).optional().describe('The path of its repository. Needs cluster level 6.'),
      localChanges: z
        .literal(true)
        .optional()
        .describe('Set if it runs on files or commits that have not been pushed. Needs cluster level 6.'),
      event: jobReference.optional().describe('The event of a connected repository that the calling job prepares.'),
      origin: shortText.optional().describe('A key that is equal for all pipelines of one ref from one working copy.'),
      job: jobReference
        .optional()
        .describe(
          'The running job that starts the pipeline. A job that has ended is ignored. Default: the calling job.',
        ),
      secrets: z
        .record(ownSecret, secretValue)
        .refine(
          (secrets) => Object.keys(secrets).length <= LIMITS.jobSecrets,
          `at most ${LIMITS.jobSecrets} secrets (jobSecrets)`,
        )
        .optional()
        .describe('The private variables, by the names that the plan uses. They are removed with the pipeline.'),
    }),
  ),
  headers: keyHeaders,
  responses: {
    201: { description: 'The new pipeline, stored by a quorum.', schema: pipelineView },
    200: { description: 'The pipeline that was created earlier with this idempotency key.', schema: pipelineView },
  },
  command(
    { body: { secrets = {}, title, sources, repository, localChanges, event, ...body } },
    { newId, idempotencyOf, seal },
  ) {
    const { project, record, name = null, commit = null, ref = null, source = null, origin = null } = body;
    const spec = { project, name, record, commit, ref, source, origin, job: body.job ?? null };
    return {
      kind: 'createPipeline',
      id: newId() as GroupId,
      spec,
      ...(title !== undefined && { title }),
      ...(sources !== undefined && { sources }),
      ...(repository !== undefined && { repository }),
      ...(localChanges && { localChanges }),
      ...(event !== undefined && { event }),
      secrets: Object.entries(secrets).map(([own, value]) => ({
        name: own,
        sealed: seal({ project, name: own }, value),
      })),
      // Only the names of the secrets are hashed, because a reader of the Raft log could test guesses against a hash
      // of their values.
      idempotency: idempotencyOf({ ...spec, secrets: Object.keys(secrets) }),
    };
  },
  answer: (state, _input, { result }) => toPipelineView(findPipeline(state, result.group)),
  location: ({ id }) => `/v1/pipelines/${id}`,
});

export const listPipelines = endpoint({
  method: 'GET',
  path: '/v1/pipelines',
  scope: 'jobs:read',
  own: 'project',
  summary: 'List pipelines, newest first',
  query: z.strictObject({
    ...pageQuery,
    project: identifier.optional(),
    number: numberIn(z.int().min(1))
      .optional()
      .describe('Only pipelines with this number. Each project numbers its pipelines separately.'),
    repository: shortText.optional(),
    ref: shortText.optional(),
    commit: shortText.optional().describe('Only pipelines whose commit is or begins with this text.'),
    origin: shortText.optional().describe('Only pipelines whose origin is or begins with this text.'),
    status: several(z.enum(PIPELINE_STATUSES)).optional(),
    job: jobReference.optional().describe('Only pipelines that this job has started.'),
    search: searchField,
    consistency,
  }),
  responses: { 200: { description: 'One page of the list.', schema: pageSchema(pipelineView) } },
});

/** Describes which pipelines a list query selects, and which indexes narrow the search for them. */
export function pipelineListing(
  state: ClusterState,
  query: z.output<NonNullable<typeof listPipelines.query>>,
  sees: Sees,
): RecordListing<Pipeline> {
  const { by } = state.of(GitlabTables).pipelines;
  const { cursor, project, number, repository, ref, commit, origin, status, job, search } = query;
  return {
    by,
    sees,
    project,
    narrowings: [
      narrowToTerms(by.number, number),
      narrowToTerms(by.repository, repository),
      narrowToTerms(by.ref, ref),
      narrowToHashPrefix(by.commit, commit),
      narrowToHashPrefix(by.origin, origin),
      narrowToTerms(by.status, status),
      narrowToTerms(by.job, job),
      search === undefined
        ? undefined
        : [
            ...narrowToSimilarId(by, search),
            by.name.of(search),
            by.number.of(parsePipelineNumber(search)?.number ?? 0),
          ],
    ],
    matches: (listed) =>
      (number === undefined || listed.number === number) &&
      (repository === undefined || listed.repository === repository) &&
      (ref === undefined || listed.ref === ref) &&
      (commit === undefined || listed.commit?.startsWith(commit) === true) &&
      (origin === undefined || listed.origin?.startsWith(origin) === true) &&
      (status === undefined || status.includes(listed.status)) &&
      (job === undefined || listed.job === job) &&
      (search === undefined ||
        listed.name === search ||
        pipelineName(listed) === search ||
        matchesId(listed.id, search)),
    before: ({ id }) => cursor === undefined || id < cursor,
  };
}

export const getPipeline = endpoint({
  method: 'GET',
  path: '/v1/pipelines/:id',
  scope: 'jobs:read',
  own: 'project',
  project: 'group',
  summary: 'Get a pipeline, with its status and the number of its jobs in each status',
  params: groupParams,
  query: readQuery,
  responses: pipeline,
  answer: (state, { params }) => toPipelineView(findPipeline(state, params.id)),
});

export const listPipelineJobs = endpoint({
  method: 'GET',
  path: '/v1/pipelines/:id/jobs',
  scope: 'jobs:read',
  own: 'project',
  project: 'group',
  summary: 'List the stages and jobs of a pipeline, including those that have not started; also needs blobs:read',
  params: groupParams,
  query: z.strictObject({
    limit: pageQuery.limit,
    cursor: shortText.optional().describe('The `nextCursor` of the previous page.'),
  }),
  responses: { 200: { description: 'All stages, and one page of the jobs.', schema: pipelineJobsView } },
});

export const getJobDefinition = endpoint({
  method: 'GET',
  path: '/v1/pipelines/:id/jobs/:job',
  scope: 'jobs:read',
  own: 'project',
  project: 'group',
  summary: 'Get the script and variables of a job of a pipeline, by the id of the job; also needs blobs:read',
  params: groupParams.extend({ job: jobReference }),
  responses: {
    200: { description: 'The definition of the job in the plan of the pipeline.', schema: jobDefinitionView },
  },
});

export const playPipeline = endpoint({
  method: 'POST',
  path: '/v1/pipelines/:id/play',
  scope: 'jobs:write',
  own: 'project',
  project: 'group',
  summary: 'Start a manual job; the pipeline continues with the rights of the caller',
  params: groupParams,
  body: jsonBody(
    z.strictObject({
      job: jobName,
      variables: z
        .record(z.string().regex(/^\w+$/, 'must be a name of letters, digits and _'), textWithoutNul)
        .optional(),
    }),
    { types: 'orUntyped' },
  ),
  responses: started,
});

export const retryPipeline = endpoint({
  method: 'POST',
  path: '/v1/pipelines/:id/retry',
  scope: 'jobs:write',
  own: 'project',
  project: 'group',
  summary: 'Run jobs of a pipeline again, and then its later stages, with the rights of the caller',
  params: groupParams,
  body: jsonBody(
    z.strictObject({
      jobs: z
        .array(jobName)
        .min(1)
        .max(LIMITS.listMax)
        .optional()
        .describe(
          'The jobs to run again. Default: all that failed or were cancelled; manual jobs then wait to be played again.',
        ),
    }),
    { types: 'orUntyped' },
  ),
  responses: started,
});

export const resumePipeline = endpoint({
  method: 'POST',
  path: '/v1/pipelines/:id/resume',
  scope: 'jobs:write',
  own: 'project',
  project: 'group',
  summary: 'Continue a pipeline with the rights of the caller, even one that version 0.2 started',
  params: groupParams,
  body: jsonBody(
    z.strictObject({
      reopen: z
        .boolean()
        .optional()
        .describe(
          'Whether to resume the pipeline even if it has ended. Jobs that a cancellation kept from starting then run. No job is repeated.',
        ),
      adopt: z
        .strictObject({ ...subject, secrets: z.array(ownSecret).max(LIMITS.jobSecrets).optional() })
        .optional()
        .describe(
          'The details of a pipeline that version 0.2 started, taken from its plan. Ignored for other pipelines.',
        ),
    }),
    { types: 'orUntyped' },
  ),
  responses: pipeline,
  command({ params: { id }, body: { reopen = false, adopt = {} } }) {
    const { commit = null, ref = null, source = null, secrets = [] } = adopt;
    return { kind: 'resumePipeline', id, ifEnded: reopen ? 'reopen' : 'keep', adopt: { commit, ref, source, secrets } };
  },
  answer: (state, { params }) => toPipelineView(findPipeline(state, params.id)),
});

export const cancelPipeline = endpoint({
  method: 'POST',
  path: '/v1/pipelines/:id/cancel',
  scope: 'jobs:write',
  own: 'project',
  project: 'group',
  summary: 'Cancel a pipeline; its group is finished once its jobs have stopped',
  params: groupParams,
  responses: pipeline,
  command: ({ params }) => ({ kind: 'cancelPipeline', id: params.id }),
  answer: (state, { params }) => toPipelineView(findPipeline(state, params.id)),
});

/** Returns the newest pipeline of the same ref if that has another commit, without those that have local changes. */
export function findNewerPipeline(state: Pick<ClusterState, 'of'>, pipeline: Pipeline): Pipeline | undefined {
  const { project, repository, ref, commit } = pipeline;
  if (repository === undefined) return undefined;
  for (const other of state.of(GitlabTables).pipelines.by.repository.of(repository).before().take(LIMITS.listMax)) {
    if (other.id === pipeline.id) break;
    const isPush = other.source !== 'merge_request_event' && !other.localChanges;
    if (!isPush || other.project !== project || other.ref !== ref) continue;
    if (other.commit !== commit) return other;
    // A working copy can lag behind its forge, so its run does not show that the ref is back at this commit.
    if (other.event !== undefined || pipeline.event === undefined) return undefined;
  }
  return undefined;
}

/**
 * Returns the pipeline with this id.
 * @throws Rejection `notFound`
 */
export function findPipeline(state: Pick<ClusterState, 'of'>, id: GroupId | undefined): Pipeline {
  const found = id === undefined ? undefined : state.of(GitlabTables).pipelines.get(id);
  if (found === undefined) throw new Rejection('notFound', `no pipeline has the id ${id ?? ''}`);
  return found;
}
