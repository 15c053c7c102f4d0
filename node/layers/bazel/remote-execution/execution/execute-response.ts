import { create } from '@bufbuild/protobuf';
import type { JobView } from '../../../../../src/api/views/views.ts';
import type { FollowedJob } from '../../../../server/service/jobs/job-service.ts';
import { missingInputOf } from '../../../../worker/files/file-failures.ts';
import {
  type ExecuteResponse,
  ExecuteResponseSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { status, type StatusCode } from '../../../grpc/status.ts';
import { type ResultParts, resultOf } from './action-result.ts';
import { missingOf, MissingInputs } from '../cas/missing-inputs.ts';
import { failedResponse } from './operation.ts';
import type { KnownAction } from './read-action.ts';

/**
 * The response for a final job. A command that failed with an exit code is a successful response, but a job that failed
 * although its command did not, for example because its outputs could not be stored, is an error.
 */
export async function responseOf(parts: ResultParts, action: KnownAction, job: FollowedJob): Promise<ExecuteResponse> {
  const ran = (job.attempts.at(-1)?.startedAt ?? null) !== null || job.exitCode !== null;
  const message = job.reason ?? job.attempts.at(-1)?.reason ?? '';
  if (!ran && job.state === 'failed') {
    // The blob may have been uploaded since, for another action. Clients try again only if it is reported as missing.
    const missing = await missingOf(parts.store, action.inputRoot, missingInputOf(message));
    if (missing.length > 0) return failedResponse(new MissingInputs(missing));
  }
  const end = statusOfEnd(job, ran);
  const hasResult = ran && job.state !== 'lost' && !isIncomplete(job);
  const result = hasResult ? await resultOf(parts, action, job) : undefined;
  return create(ExecuteResponseSchema, {
    ...(result && { result }),
    status: { code: end, message: end === status.OK ? '' : message },
    message: end === status.OK ? message : '',
  });
}

/**
 * Why an action with an image cannot be started for now; null if it can, or has not been tried twice. The cluster keeps
 * trying for about an hour, as for any job, but the name of the registry may be wrong, and a build would wait without
 * saying anything.
 */
export function startFailureOf({ spec, waitsFor, attempts }: JobView): string | null {
  const last = attempts.at(-1);
  const isRefused = last?.state === 'lost' && last.startedAt === null && waitsFor?.why === 'backoff';
  return isRefused && spec.image !== undefined ? last.reason : null;
}

/** A result with the exit code 0 and no outputs would look like a success that produced nothing. */
function isIncomplete({ state, exitCode }: JobView): boolean {
  return state === 'failed' && exitCode === 0;
}

/** Clients retry UNAVAILABLE and CANCELLED, but not FAILED_PRECONDITION without details. */
function statusOfEnd(job: JobView, ran: boolean): StatusCode {
  switch (job.state) {
    case 'succeeded':
      return status.OK;
    case 'failed':
      return ran && !isIncomplete(job) ? status.OK : status.FAILED_PRECONDITION;
    case 'timedOut':
      return status.DEADLINE_EXCEEDED;
    case 'cancelled':
      return status.CANCELLED;
    default:
      return status.UNAVAILABLE;
  }
}
