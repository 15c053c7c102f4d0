import type { Problem } from '../../api/views/views.ts';
import type { FaultCode, RejectionCode } from '../../base/errors.ts';

/** The error codes of a node, and others that its HTTP server or a proxy may answer with. */
export type ApiCode = RejectionCode | FaultCode | (string & {});

/** A node refused the request. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly code: ApiCode;
  readonly status: number;
  readonly problem: Problem;
  /** The address of the node that answered. For a refused line of a batch, this is the path of the request. */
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
    return [408, 429, 502, 503, 504].includes(this.status);
  }
}

const PROXY_CAUSES: Readonly<Record<number, string>> = {
  401: 'it requires a login of its own',
  403: 'its rules forbid the request',
  407: 'it requires a user and a password',
  413: 'raise its limit for the size of requests',
  414: 'raise its limit for the length of URLs',
  431: 'raise its limit for the size of headers',
  502: 'it cannot reach a node',
  503: 'it has no node that is ready',
  504: 'no node has answered it in time',
};

/**
 * Describes an answer that did not come from a node. Its body is left out, because a page may repeat the request's
 * token.
 */
export function describeProxyAnswer(host: string, status: number): string {
  const cause = PROXY_CAUSES[status] ?? 'check the URL, and that it forwards requests without a login or a redirect';
  return `a proxy or another server at ${host} answered with ${status} instead of a node: ${cause}`;
}

/** Returns whether a proxy has answered with 403 or 404, as an ingress does while its routes are being replaced. */
export function isMisrouted(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'badAnswer' && [403, 404].includes(error.status);
}

/** Returns whether a member has refused a request because it has no quorum. Such a request has had no effect. */
export function isQuorumLoss(error: unknown): boolean {
  return error instanceof ApiError && error.problem.limit?.name === 'quorumLossMs';
}

/** An address that did not answer, with the reason. */
export interface FailedAddress {
  readonly url: string;
  /** A human-readable cause, such as "connection refused". */
  readonly reason: string;
  /** What the user can do about it, if that is certain. */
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
 * The connection was lost after a request was sent that must not be sent twice. The request may or may not have taken
 * effect.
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

/** Returns whether an error is an ApiError, UnreachableError, OutcomeUnknownError or ProtocolError. */
export function isClientError(error: unknown): error is ClientError {
  return (
    error instanceof ApiError ||
    error instanceof UnreachableError ||
    error instanceof OutcomeUnknownError ||
    error instanceof ProtocolError
  );
}
