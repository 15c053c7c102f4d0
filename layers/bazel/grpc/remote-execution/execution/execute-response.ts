import { constants } from 'node:os';
import { create } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import type { AttemptView, JobView } from '../../../../../src/api/views/views.ts';
import type { JobId } from '../../../../../src/base/ids.ts';
import type { DigestFunction } from '../../../../../src/content/cas/digest.ts';
import { DEFAULT_NAME } from '../../../../../src/jobs/plan.ts';
import { singleChunk } from '../../../../../node/platform/streams/single-chunk.ts';
import type { FollowedJob } from '../../../../../node/server/index.ts';
import { missingInputOf } from '../../../../../node/worker/files/file-failures.ts';
import { type CoreCalls, GRPC_LIMITS, status, type StatusCode } from '../../../../../node/server/grpc/index.ts';
import {
  type ActionResult,
  ActionResultSchema,
  DigestSchema,
  type ExecutedActionMetadata,
  ExecutedActionMetadataSchema,
  type ExecuteResponse,
  ExecuteResponseSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { outputPathsOf } from '../../translation/action-spec.ts';
import { toDigestMessage } from '../../translation/digests.ts';
import { type CasStore, digestOfBytes } from '../cas/cas-store.ts';
import { findMissingInputs, MissingInputs } from '../cas/missing-inputs.ts';
import { failedResponse } from './operation.ts';
import { outputFilesOf } from './output-files.ts';
import type { KnownAction } from './read-action.ts';

interface ResultDependencies {
  readonly store: CasStore;
  readonly core: Pick<CoreCalls, 'output'>;
}

/**
 * Builds the response for a final job. A command that failed with an exit code gives a successful response. A job that
 * failed although its command did not, for example because its outputs could not be stored, gives an error.
 */
export async function buildResponse(
  parts: ResultDependencies,
  action: KnownAction,
  job: FollowedJob,
): Promise<ExecuteResponse> {
  const ran = (job.attempts.at(-1)?.startedAt ?? null) !== null || job.exitCode !== null;
  const message = job.reason ?? job.attempts.at(-1)?.reason ?? '';
  if (!ran && job.state === 'failed') {
    // The input that the job lacked is reported as missing even if it has been uploaded since for another action,
    // because clients retry only after a report of missing blobs.
    const missing = await findMissingInputs(parts.store, action.inputRoot, missingInputOf(message));
    if (missing.length > 0) return failedResponse(new MissingInputs(missing));
  }
  const end = statusOfEnd(job, ran);
  const hasResult = ran && job.state !== 'lost' && !isIncomplete(job);
  const result = hasResult ? await buildResult(parts, action, job) : undefined;
  return create(ExecuteResponseSchema, {
    ...(result && { result }),
    status: { code: end, message: end === status.OK ? '' : message },
    message: end === status.OK ? message : '',
  });
}

/**
 * Returns why an action with an image cannot be started for now, or null if it can or has not been tried twice. The
 * cluster keeps trying for about an hour, as for any job. The client is notified earlier, because the name of the
 * registry may be wrong and the build would otherwise hang without a message.
 */
export function whyCannotStart({ spec, waitsFor, attempts }: JobView): string | null {
  const last = attempts.at(-1);
  const isRefused = last?.state === 'lost' && last.startedAt === null && waitsFor?.why === 'backoff';
  return isRefused && spec.image !== undefined ? last.reason : null;
}

/**
 * Returns whether a job failed although its command succeeded. Its result would look like a success without outputs.
 */
function isIncomplete({ state, exitCode }: JobView): boolean {
  return state === 'failed' && exitCode === 0;
}

/**
 * Returns the gRPC status for a final job. Clients retry UNAVAILABLE and CANCELLED, but not FAILED_PRECONDITION without
 * details.
 */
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

/** Builds the result of the last attempt of a job. */
async function buildResult(
  { store, core }: ResultDependencies,
  { command, digest }: Pick<KnownAction, 'command' | 'digest'>,
  job: FollowedJob,
): Promise<ActionResult> {
  const attempt = job.attempts.at(-1);
  if (attempt === undefined) return create(ActionResultSchema);
  const { workingDirectory } = command;
  const { project = DEFAULT_NAME } = job.spec;
  const wroteNothing = attempt.startedAt === null || job.isSilent === true;
  const [files, output] = await Promise.all([
    outputFilesOf(store, attempt.outputs, { paths: outputPathsOf(command), workingDirectory, project }),
    wroteNothing ? null : core.output(job.id as JobId, attempt.attempt, GRPC_LIMITS.outputBytes),
  ]);
  const result = create(ActionResultSchema, files);
  result.exitCode = shellExitCode(attempt);
  result.executionMetadata = executionMetadata(job, attempt);
  if (output === null) return result;
  for (const name of ['stdout', 'stderr'] as const) {
    // A short output is part of the result, a longer one is stored as a blob.
    if (output[name].length <= GRPC_LIMITS.inlineBytes) result[`${name}Raw`] = output[name];
    else result[`${name}Digest`] = await storeOutput(store, output[name], digest.function, project);
  }
  return result;
}

/** Returns the exit code as a shell reports it: 128 plus the signal's number for a command that a signal ended. */
function shellExitCode({ exitCode, signal }: AttemptView): number {
  if (exitCode !== null) return exitCode;
  const number = signal === null ? undefined : constants.signals[signal as NodeJS.Signals];
  return number === undefined ? 1 : 128 + number;
}

async function storeOutput(store: CasStore, bytes: Uint8Array, by: DigestFunction, project: string) {
  const digest = await digestOfBytes(bytes, by);
  await store.put(digest, singleChunk(bytes), project);
  return create(DigestSchema, toDigestMessage(digest));
}

function executionMetadata(
  job: JobView,
  { runner, assignedAt, startedAt, endedAt }: AttemptView,
): ExecutedActionMetadata {
  const at = (text: string | null) => timestampFromMs(Date.parse(text ?? assignedAt));
  const assigned = at(assignedAt);
  const started = at(startedAt);
  const ended = at(endedAt);
  return create(ExecutedActionMetadataSchema, {
    worker: runner,
    queuedTimestamp: at(job.submittedAt),
    workerStartTimestamp: assigned,
    inputFetchStartTimestamp: assigned,
    inputFetchCompletedTimestamp: started,
    executionStartTimestamp: started,
    executionCompletedTimestamp: ended,
    outputUploadStartTimestamp: ended,
    outputUploadCompletedTimestamp: ended,
    workerCompletedTimestamp: ended,
  });
}
