import { Fault, type FaultCode, Rejection, type RejectionCode } from '../../../src/base/errors.ts';
import { publicDetail } from '../../platform/messages/public-detail.ts';
import { GRPC_LIMITS } from './limits.ts';

/** The status codes of gRPC. */
export const status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

export type StatusCode = (typeof status)[keyof typeof status];

/**
 * The status for each error code. Clients of remote execution retry calls that end with CANCELLED, UNKNOWN,
 * DEADLINE_EXCEEDED, ABORTED, INTERNAL or UNAVAILABLE.
 */
const CODE_OF: Readonly<Partial<Record<RejectionCode | FaultCode, StatusCode>>> = {
  notSupported: status.UNIMPLEMENTED,
  unauthenticated: status.UNAUTHENTICATED,
  tokenExpired: status.UNAUTHENTICATED,
  forbidden: status.PERMISSION_DENIED,
  notFound: status.NOT_FOUND,
  gone: status.NOT_FOUND,
  conflict: status.ABORTED,
  alreadyFinal: status.FAILED_PRECONDITION,
  wrongState: status.FAILED_PRECONDITION,
  infeasible: status.FAILED_PRECONDITION,
  queueFull: status.RESOURCE_EXHAUSTED,
  storageFull: status.RESOURCE_EXHAUSTED,
  tooManyRequests: status.RESOURCE_EXHAUSTED,
  noLeader: status.UNAVAILABLE,
  notLeader: status.UNAVAILABLE,
  overloaded: status.UNAVAILABLE,
  timedOut: status.UNAVAILABLE,
  peerUnreachable: status.UNAVAILABLE,
  runnerUnavailable: status.UNAVAILABLE,
  logUnavailable: status.UNAVAILABLE,
  blobUnavailable: status.UNAVAILABLE,
  bucketUnavailable: status.UNAVAILABLE,
  stopping: status.UNAVAILABLE,
  diskFull: status.RESOURCE_EXHAUSTED,
  diskFailed: status.INTERNAL,
  corrupt: status.DATA_LOSS,
};

/** An error in the form that is sent to the client. */
export class CallStatus extends Error {
  override readonly name = 'CallStatus';
  readonly code: StatusCode;
  readonly details: string;

  constructor(code: StatusCode, details: string) {
    const { detailChars } = GRPC_LIMITS;
    const shown = details.length > detailChars ? `${details.slice(0, detailChars - 1)}…` : details;
    super(shown);
    this.code = code;
    // Truncation may split a surrogate pair, and half of one cannot be encoded.
    this.details = shown.toWellFormed();
  }
}

/** Translates an error for a client. This is the only mapping from our codes to those of gRPC. */
export function callStatusOf(error: unknown): CallStatus {
  if (error instanceof CallStatus) return error;
  if (error instanceof Rejection) {
    return new CallStatus(CODE_OF[error.code] ?? status.INVALID_ARGUMENT, `${error.code}: ${error.message}`);
  }
  if (error instanceof Fault) {
    const detail = publicDetail(error);
    return new CallStatus(CODE_OF[error.code] ?? status.INTERNAL, `${error.code}: ${detail}`);
  }
  if (error instanceof Error && error.name === 'AbortError') return new CallStatus(status.CANCELLED, 'cancelled');
  return new CallStatus(status.INTERNAL, 'internal error; see the log of this node');
}
