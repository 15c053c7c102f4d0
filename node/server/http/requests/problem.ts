import { STATUS_CODES } from 'node:http';
import type { Problem } from '../../../../src/api/views/views.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { FaultCode, HttpCode, RejectionCode } from '../../../../src/base/errors.ts';
import { publicDetail } from '../../../platform/messages/public-detail.ts';
import { QuorumLost } from '../../replica/quorum-contact.ts';

export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly code: HttpCode;
  readonly headers: Readonly<Record<string, string>>;

  constructor(code: HttpCode, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.code = code;
    this.headers = headers;
  }
}

/** The HTTP status for each error code. */
export const HTTP_STATUS_OF_CODE: Readonly<Record<RejectionCode | FaultCode | HttpCode, number>> = {
  invalidRequest: 400,
  unknownField: 400,
  notSupported: 400,
  invalidCron: 400,
  cronNeverFires: 400,
  unknownTimeZone: 400,
  badHttp: 400,
  unauthenticated: 401,
  tokenExpired: 401,
  identityRefused: 401,
  forbidden: 403,
  joinRefused: 403,
  tokenUsedUp: 403,
  notFound: 404,
  unknownRunner: 404,
  unknownGroup: 404,
  unknownSchedule: 404,
  logUnavailable: 404,
  methodNotAllowed: 405,
  conflict: 409,
  idempotencyConflict: 409,
  gone: 410,
  alreadyFinal: 409,
  wrongState: 409,
  staleAttempt: 409,
  staleRunner: 409,
  wrongCluster: 409,
  wrongVersion: 409,
  needsUpgrade: 409,
  changeInProgress: 409,
  invalidChange: 409,
  enoughVoters: 409,
  notVoter: 409,
  memberBehind: 409,
  memberUnreachable: 409,
  memberRemoved: 409,
  stateDiffers: 409,
  quorumAtRisk: 409,
  preconditionFailed: 412,
  tooLarge: 413,
  unsupportedMediaType: 415,
  rangeNotSatisfiable: 416,
  hashMismatch: 422,
  invalidTree: 422,
  unknownDependency: 422,
  unknownRef: 422,
  dependencyRefused: 422,
  infeasible: 422,
  unknownParent: 422,
  unknownSecret: 422,
  groupClosed: 409,
  leaseExpired: 409,
  wrongProject: 422,
  schedulePaused: 409,
  scheduleBusy: 409,
  childLimit: 422,
  queueFull: 429,
  storageFull: 413,
  tooManyRequests: 429,
  internal: 500,
  diskFailed: 500,
  corrupt: 500,
  noLeader: 503,
  notLeader: 503,
  overloaded: 503,
  timedOut: 503,
  peerUnreachable: 503,
  providerUnreachable: 503,
  blobUnavailable: 503,
  bucketUnavailable: 503,
  runnerUnavailable: 503,
  diskFull: 503,
  stopping: 503,
};

const RETRY_AFTER_SECONDS = '1';

export function createProblem(
  code: RejectionCode | FaultCode | HttpCode,
  detail: string,
  details: Pick<Problem, 'field' | 'limit'> = {},
): Problem {
  const status = HTTP_STATUS_OF_CODE[code];
  return { type: 'about:blank', title: STATUS_CODES[status] ?? 'Error', status, code, detail, ...details };
}

/**
 * Returns the problem that the client gets for an error. An unexpected error is `internal`, and the log has it under
 * the request's id.
 */
export function problemOf(error: unknown, requestId: string): Problem {
  if (error instanceof Rejection) return createProblem(error.code, error.message, error.details);
  if (error instanceof QuorumLost) return createProblem(error.code, error.message, { limit: error.limit });
  if (error instanceof Fault) return createProblem(error.code, publicDetail(error));
  if (error instanceof HttpError) return createProblem(error.code, error.message);
  return createProblem('internal', `internal error; for details, search the log of this node for request ${requestId}`);
}

/** Returns the headers for an error, which are added to those of every answer. */
export function problemHeaders(error: unknown, problem: Problem): Record<string, string> {
  const headers: Record<string, string> = { 'content-type': 'application/problem+json' };
  if (error instanceof HttpError) Object.assign(headers, error.headers);
  if (problem.status === 429 || problem.status === 503) headers['retry-after'] = RETRY_AFTER_SECONDS;
  if (problem.status === 401) headers['www-authenticate'] = 'Bearer realm="quorate"';
  return headers;
}

/** Whether the error is a fault of this node, which is logged as an error. */
export function isInternal(problem: Pick<Problem, 'status'>): boolean {
  return problem.status === 500;
}
