import type { Problem } from '../../api/views/views.ts';
import type { FaultCode, RejectionCode } from '../../base/errors.ts';

/** The codes of a node, and others that its HTTP server or a proxy may answer with. */
export type ApiCode = RejectionCode | FaultCode | (string & {});

/** A node refused the request. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly code: ApiCode;
  readonly status: number;
  readonly problem: Problem;
  /** The node that answered; for a refused line of a batch the path. */
  readonly url: string;

  constructor(problem: Problem, url: string) {
    super(problem.detail);
    this.code = problem.code;
    this.status = problem.status;
    this.problem = problem;
    this.url = url;
  }

  /** Whether the same request may succeed later, or at another node. */
  get retryable(): boolean {
    return this.status === 429 || this.status === 502 || this.status === 503 || this.status === 504;
  }
}

/** Whether a member has refused a request because it has no quorum. The request has had no effect. */
export function isQuorumLoss(error: unknown): boolean {
  return error instanceof ApiError && error.problem.limit?.name === 'quorumLossMs';
}

export interface FailedAddress {
  readonly url: string;
  /** A human-readable cause, such as "connection refused". */
  readonly reason: string;
  /** What to do about it, if that is certain. */
  readonly next?: string;
}

/** No address answered. */
export class UnreachableError extends Error {
  override readonly name = 'UnreachableError';
  readonly code = 'noNodeReachable';
  readonly failed: readonly FailedAddress[];

  constructor(failed: readonly FailedAddress[], options?: ErrorOptions) {
    super(`no node is reachable: ${failed.map(({ url, reason }) => `${url} (${reason})`).join(', ')}`, options);
    this.failed = failed;
  }
}

/**
 * The connection was lost after the request was sent, and the request must not be sent twice. It may have been carried
 * out or not.
 */
export class OutcomeUnknownError extends Error {
  override readonly name = 'OutcomeUnknownError';
  readonly code = 'outcomeUnknown';
  readonly url: string;

  constructor(url: string, reason: string, options?: ErrorOptions) {
    super(
      `lost the connection to ${url} before it responded (${reason}); the request may or may not have taken effect`,
      options,
    );
    this.url = url;
  }
}

/** The response does not come from a Quorate node. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
  readonly code = 'badAnswer';
}

/** The errors that this client throws. An abort throws the reason of the signal instead. */
export type ClientError = ApiError | UnreachableError | OutcomeUnknownError | ProtocolError;

/** Whether an error is one of these four. */
export function isClientError(error: unknown): error is ClientError {
  return (
    error instanceof ApiError ||
    error instanceof UnreachableError ||
    error instanceof OutcomeUnknownError ||
    error instanceof ProtocolError
  );
}
