import { randomUUID } from 'node:crypto';
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { anyPack } from '@bufbuild/protobuf/wkt';
import type { JobView } from '../../../../../src/api/views/views.ts';
import { Rejection } from '../../../../../src/base/errors.ts';
import { isJobId, type JobId } from '../../../../../src/base/ids.ts';
import { type Digest, parseDigest } from '../../../../../src/content/cas/digest.ts';
import { ACTION_LABEL } from '../../../../../src/jobs/action-labels.ts';
import { isFinalState, type JobState } from '../../../../../src/jobs/job.ts';
import { status, callStatusOf } from '../../../../../node/server/grpc/index.ts';
import {
  type ActionResult,
  type ExecuteOperationMetadata,
  ExecuteOperationMetadataSchema,
  type ExecuteResponse,
  ExecuteResponseSchema,
  ExecutionStage_Value as Stage,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { OperationSchema } from '../../protocol/gen/google/longrunning/operations_pb.js';
import { toDigestMessage, toFunctionValue } from '../../translation/digests.ts';
import { formatLogStream } from '../../translation/resource-name.ts';
import { missingDetails, MissingInputs } from '../cas/missing-inputs.ts';

type Operation = MessageInitShape<typeof OperationSchema>;
type Details = Pick<ExecuteOperationMetadata, 'stage' | 'stdoutStreamName' | 'stderrStreamName'>;

const NAME = /^operations\/([^/]+)$/;

/** Returns the operation name of a job, which is the same on every node. */
function operationName(id: string): string {
  return `operations/${id}`;
}

/** @throws Rejection `notFound` when the name is not that of an operation */
export function jobOfOperation(name: string): JobId {
  const id = NAME.exec(name)?.[1] ?? '';
  if (isJobId(id)) return id;
  throw new Rejection('notFound', `there is no operation ${JSON.stringify(name.slice(0, 200))}`);
}

/** @throws Rejection `notFound` when the job is not an action */
export function actionOfJob({ id, spec }: JobView): Digest {
  const label = spec.labels?.[ACTION_LABEL];
  if (label !== undefined) return parseDigest(label);
  throw new Rejection('notFound', `the job ${id} is not an action`);
}

export function stageOf(state: JobState): Stage {
  if (isFinalState(state)) return Stage.COMPLETED;
  return state === 'waiting' || state === 'queued' ? Stage.QUEUED : Stage.EXECUTING;
}

/** Returns a finished operation under a new name, for a response that is not the result of a job. */
export function endedOperation(action: Digest, response: ExecuteResponse): Operation {
  return operationOf(operationName(randomUUID()), action, { stage: Stage.COMPLETED }, response);
}

/**
 * Returns the current state of a job as an operation.
 * @param response null while the job is not final
 */
export function operationOfJob(job: JobView, action: Digest, response: ExecuteResponse | null): Operation {
  const metadata = { stage: stageOf(job.state), ...streamsOf(job) };
  return operationOf(operationName(job.id), action, metadata, response);
}

/** Returns the names of the output streams of the last attempt, if there is one. */
function streamsOf({ id, attempts }: JobView): Partial<Details> {
  const attempt = attempts.at(-1)?.attempt;
  if (attempt === undefined) return {};
  const name = (stream: 'stdout' | 'stderr'): string => formatLogStream({ job: id as JobId, attempt, stream });
  return { stdoutStreamName: name('stdout'), stderrStreamName: name('stderr') };
}

function operationOf(
  name: string,
  action: Digest,
  details: Partial<Details>,
  response: ExecuteResponse | null,
): Operation {
  const metadata = create(ExecuteOperationMetadataSchema, {
    ...details,
    actionDigest: toDigestMessage(action),
    digestFunction: toFunctionValue(action.function),
  });
  const operation = { name, metadata: anyPack(ExecuteOperationMetadataSchema, metadata), done: response !== null };
  if (response === null) return operation;
  return { ...operation, result: { case: 'response', value: anyPack(ExecuteResponseSchema, response) } };
}

export function cachedResponse(result: ActionResult): ExecuteResponse {
  return create(ExecuteResponseSchema, { result, cachedResult: true, status: { code: status.OK } });
}

/**
 * Returns the response for an action that could not run. Clients expect the reason in the response, and treat an
 * operation's `error` as fatal.
 */
export function failedResponse(error: unknown): ExecuteResponse {
  if (error instanceof MissingInputs) {
    const { message } = error;
    return create(ExecuteResponseSchema, {
      status: { code: status.FAILED_PRECONDITION, message, details: missingDetails(error) },
    });
  }
  const { code, details } = callStatusOf(error);
  return create(ExecuteResponseSchema, { status: { code, message: details } });
}
