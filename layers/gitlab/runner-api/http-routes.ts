import type { IncomingHttpHeaders } from 'node:http';
import { z } from 'zod';
import { endpoint, jsonBody } from '../../../src/api/endpoints/endpoint.ts';
import { hash32 } from '../../../src/base/hash.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type RouteAnswer, type CoreServices, handle, type HttpRoute } from '../../../node/server/index.ts';
import type { WorkerLayer } from '../../../node/worker/layer.ts';
import { receiveOutputs, sendInputs } from './exchange-files.ts';
import { gitlabProtocol } from './gitlab-protocol.ts';
import { LogIntake } from './log-intake.ts';
import { receiveLog, reportBody, reportState } from './report-job.ts';
import { unregisterSystem, requestJob, runnerBody } from './request-job.ts';
import {
  attemptOfRequest,
  checkTokens,
  holderIn,
  authenticateRunner,
  type AuthenticatedRunnerToken,
} from './runner-access.ts';

const summary = 'Serve the protocol between GitLab and its runners';
/** The routes are public because their handlers check the tokens, which runners send in special headers or bodies. */
const scope = 'public';
const responses = {};
const params = z.object({ id: z.coerce.number().int().nonnegative() });
const query = z.record(z.string(), z.union([z.string(), z.array(z.string())]));
const runnerJson = jsonBody(runnerBody, { limit: 'publicBodyBytes' });

/** Returns the routes that `gitlab-runner` expects of a GitLab server, so that every node can act as one. */
export function httpRoutes(
  { core, layers }: { readonly core: CoreServices; readonly layers: readonly WorkerLayer[] },
  limits: { readonly archiveBytes: number } = { archiveBytes: LIMITS.hostedArtifactBytes },
): readonly HttpRoute[] {
  const context = { core, intake: new LogIntake(), now: Date.now };
  const verify = endpoint({
    method: 'POST',
    path: '/api/v4/runners/verify',
    scope,
    summary,
    body: runnerJson,
    responses,
  });
  const register = endpoint({ method: 'POST', path: '/api/v4/runners', scope, summary, body: runnerJson, responses });
  const unregister = endpoint({
    method: 'DELETE',
    path: '/api/v4/runners/managers',
    scope,
    summary,
    body: runnerJson,
    responses,
  });
  const request = endpoint({
    method: 'POST',
    path: '/api/v4/jobs/request',
    scope,
    summary,
    body: runnerJson,
    responses,
  });
  const report = endpoint({
    method: 'PUT',
    path: '/api/v4/jobs/:id',
    scope,
    summary,
    params,
    body: jsonBody(reportBody, { limit: 'publicBodyBytes' }),
    responses,
  });
  const body = { kind: 'stream', types: null, content: null } as const;
  const log = endpoint({
    method: 'PATCH',
    path: '/api/v4/jobs/:id/trace',
    scope,
    summary,
    params,
    query,
    body,
    responses,
  });
  const files = { path: '/api/v4/jobs/:id/artifacts', scope, summary, params, query, responses } as const;
  const download = endpoint({ method: 'GET', ...files });
  const upload = endpoint({ method: 'POST', ...files, body });
  const protocol = {
    ...gitlabProtocol,
    hostedHolder: (headers: IncomingHttpHeaders) => holderIn(core, headers),
    checkTokens: (headers: IncomingHttpHeaders) => checkTokens(core, headers),
  };
  // These routes work without a quorum, so that a partitioned member can still ask a runner to stop its job before the
  // other members start that job again.
  const aboutJobs: readonly string[] = [report.path, log.path, files.path];
  return [
    handle(download, async ({ headers, params: { id }, signal }) => {
      return await sendInputs(core, attemptOfRequest(core, undefined, headers), id, signal());
    }),
    handle(upload, async ({ headers, params: { id }, raw, signal }) => {
      const attempt = attemptOfRequest(core, undefined, headers);
      const answer = await receiveOutputs(core, attempt, id, { raw, signal: signal() }, limits.archiveBytes);
      context.intake.noteUpload(attempt);
      return answer;
    }),
    handle(verify, async (input) =>
      registrationAnswer(await authenticateRunner(core, input.body.token, input.headers), 200),
    ),
    handle(register, async (input) =>
      registrationAnswer(await authenticateRunner(core, input.body.token, input.headers), 201),
    ),
    handle(unregister, async (input) => {
      await unregisterSystem(core, await authenticateRunner(core, input.body.token, input.headers), input.body);
      return { kind: 'empty', status: 204 };
    }),
    handle(request, async (input) => {
      const token = await authenticateRunner(core, input.body.token, input.headers);
      return await requestJob({ core, layers }, token, input.body, { raw: input.raw, signal: input.signal() });
    }),
    handle(report, async (input) => {
      const attempt = attemptOfRequest(core, input.body.token, input.headers);
      return await reportState(context, attempt, input.params.id, input.body);
    }),
    handle(log, async (input) => {
      return await receiveLog(context, attemptOfRequest(core, undefined, input.headers), input.params.id, input.raw);
    }),
  ].map((route) => ({ ...route, protocol, ...(aboutJobs.includes(route.path) && { quorum: 'optional' as const }) }));
}

/** Answers a registration or verification. The runner keeps its token, which already has all that it needs. */
function registrationAnswer(
  { firstId, text: token, expiresAt }: AuthenticatedRunnerToken,
  status: 200 | 201,
): RouteAnswer<never> {
  const expiry = expiresAt === null ? null : new Date(expiresAt).toISOString();
  return { kind: 'json', status, body: { id: hash32(firstId), token, token_expires_at: expiry } as never };
}
