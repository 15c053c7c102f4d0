import type { Identity } from '../../../../src/access/auth.ts';
import { renewGroup, submitToGroup, waitForGroup } from '../../../../src/api/endpoints/groups.ts';
import {
  cancelJob,
  cancelJobs,
  deleteJob,
  explainJob,
  getJob,
  type JobListFilter,
  type JobListQuery,
  listJobs,
  listJobTimes,
  measureCapacity,
  retryJob,
  submitJob,
  waitForJob,
} from '../../../../src/api/endpoints/jobs.ts';
import { toJobTimesView } from '../../../../src/api/views/job-times-view.ts';
import type { JobView } from '../../../../src/api/views/job-view.ts';
import { toJobCapacityView } from '../../../../src/api/views/runner-view.ts';
import type { Page } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { GroupId, JobId } from '../../../../src/base/ids.ts';
import { isRefusal, toRejection } from '../../../../src/base/refusal.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { withDefaultProject } from '../../../../src/projects/project-names.ts';
import { identify } from '../../../../src/state/index.ts';
import { capacityFor } from '../../../../src/state/member.ts';
import type { RequestObject } from '../../service/access/job-token-access.ts';
import { grantedProjects } from '../../service/access/project-access.ts';
import type { CoreServices } from '../../service/core.ts';
import { idempotencyOf } from '../requests/idempotency-key.ts';
import { type RouteAnswer, handle, json, type HttpRoute, type RouteInput } from '../requests/route.ts';
import { refusedPrivileges } from '../requests/refused-request.ts';

export function jobRoutes(core: CoreServices): readonly HttpRoute[] {
  return [
    handle(submitJob, async ({ body, query, ...request }) => await submitOne(core, body, request, query.keyScope)),
    handle(listJobs, async ({ query, identity }) => json(await listFor(core, identity, query))),
    handle(listJobTimes, async ({ query, identity }) => {
      const page = await listFor(core, identity, query);
      return json({ ...page, items: page.items.map(toJobTimesView) });
    }),
    handle(measureCapacity, async ({ body, identity }) => {
      const capacity = await core.state.read('linearizable', (state) => {
        const caller = identify(state, identity.principal, state.cluster?.clock ?? 0);
        return isRefusal(caller) ? caller : capacityFor(state, caller, withDefaultProject(identity, body), Date.now());
      });
      if (isRefusal(capacity)) throw toRejection(capacity);
      return json(toJobCapacityView(capacity));
    }),
    handle(getJob, async ({ params, query }) => json(await core.jobs.get(params.id, query.consistency))),
    handle(waitForJob, ({ params, query, signal }) =>
      answerWait(signal(), (abort) => core.jobs.wait(params.id, query.timeout, abort)),
    ),
    handle(explainJob, async ({ params, query }) => json(await core.jobs.explain(params.id, query.consistency))),
    handle(cancelJob, async ({ params, query, identity }) =>
      json(await core.jobs.cancel(identity, params.id, query.mode)),
    ),
    handle(cancelJobs, async ({ body: { labels, project, mode }, identity, signal }) => {
      // The token of a job may cancel only the children of that job.
      const parent = identity.principal.job?.id;
      const filter = { label: labels, project, parent };
      const acting = await core.jobTokenAccess.identityFor(identity, ownPart(filter));
      const search = { filter, ...grantedProjects(acting, 'jobs:write') };
      return json({ cancelled: await core.jobs.cancelAll(acting, search, mode, signal()) });
    }),
    handle(retryJob, async ({ params, identity }) => json(await core.jobs.retry(identity, params.id))),
    handle(deleteJob, async ({ params, identity }) => {
      await core.jobs.delete(identity, params.id);
      return { kind: 'empty', status: 204 };
    }),
  ];
}

export function groupRoutes(core: CoreServices): readonly HttpRoute[] {
  return [
    handle(
      submitToGroup,
      async ({ params, body, ...request }) => await submitOne(core, inGroup(body, params.id), request),
    ),
    handle(renewGroup, async ({ params, identity }) => json(await core.groups.renew(params.id, identity.principal))),
    handle(waitForGroup, ({ params, query, signal }) =>
      answerWait(signal(), (abort) => core.groups.wait(params.id, query.timeout, abort)),
    ),
  ];
}

async function submitOne(
  core: CoreServices,
  spec: JobSpec,
  { identity, headers }: Pick<RouteInput<unknown, unknown, unknown>, 'identity' | 'headers'>,
  keyScope: 'token' | 'group' = 'token',
): Promise<RouteAnswer<JobView>> {
  const item = { spec, idempotency: idempotencyOf(headers, spec), ...(keyScope === 'group' && { keyScope }) };
  const [result] = await core.submitter.submit(identity, [item], headers['traceparent']);
  if (result === undefined) throw new Error('the core returned no result for a submission');
  if (!result.ok) {
    const refused = refusedPrivileges(result, withDefaultProject(identity, spec), identity.principal);
    if (refused !== null) core.accessNotes.refused(refused);
    throw toRejection(result);
  }
  const job = result.existed ? await readKept(core, result.id) : await readBack(core, result.id);
  return {
    kind: 'json',
    status: result.existed ? 200 : 201,
    body: job,
    headers: { location: `/v1/jobs/${result.id}` },
  };
}

/**
 * Returns a job that was just submitted. This node has applied the entry, so its own state normally has the job;
 * otherwise it has to ask the leader.
 */
async function readBack(core: CoreServices, id: JobId): Promise<JobView> {
  try {
    return await core.jobs.get(id, 'stale');
  } catch (error) {
    if (error instanceof Rejection && error.code === 'notFound') return await core.jobs.get(id, 'linearizable');
    throw error;
  }
}

/**
 * Returns the job that was submitted earlier under the same key.
 * @throws Rejection `gone` if that job was purged, because it is not created again
 */
async function readKept(core: CoreServices, id: JobId): Promise<JobView> {
  try {
    return await core.jobs.get(id, 'linearizable');
  } catch (error) {
    if (!(error instanceof Rejection) || error.code !== 'notFound') throw error;
    const what = `the job ${id}, which was submitted under this key, has ended and was purged`;
    throw new Rejection('gone', `${what}; to run it again, submit it with another key`, {
      field: 'Idempotency-Key',
    });
  }
}

/** Answers with the result of a wait. If the request was aborted, the reason for that replaces the wait's error. */
async function answerWait<View>(
  signal: AbortSignal,
  wait: (signal: AbortSignal) => Promise<View>,
): Promise<RouteAnswer<View>> {
  try {
    return json(await wait(signal));
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  }
}

async function listFor(
  core: CoreServices,
  caller: Identity,
  { limit, cursor, consistency, ...given }: JobListQuery,
): Promise<Page<JobView>> {
  const filter = withinOwn(caller, given);
  await core.jobTokenAccess.check(caller, ownPart(filter));
  const identity = await core.jobTokenAccess.identityFor(caller, ownPart(filter));
  const query = { filter, limit, cursor: cursor ?? null, ...grantedProjects(identity, 'jobs:read') };
  return await core.jobs.list(query, consistency);
}

/**
 * Limits a list to the children of the calling job, if that job has access to its project and the filter names no
 * parent or group. The list shows the environment of each job, so the other jobs of the project must stay hidden.
 */
function withinOwn({ principal: { job }, access }: Identity, filter: JobListFilter): JobListFilter {
  return job === undefined || access === undefined || ownPart(filter) !== null ? filter : { ...filter, parent: job.id };
}

/** Returns the part of the filter that limits the list to what one job may own. */
function ownPart({ parent, group }: JobListFilter): RequestObject | null {
  if (parent !== undefined) return { kind: 'job', id: parent };
  return group === undefined ? null : { kind: 'jobsOfGroup', id: group };
}

/** @throws Rejection `invalidRequest` for a spec that names another group */
function inGroup(spec: JobSpec, group: GroupId): JobSpec {
  if (spec.group !== undefined && spec.group !== group) {
    throw new Rejection('invalidRequest', 'group: differs from the group in the path', { field: 'group' });
  }
  return { ...spec, group };
}
