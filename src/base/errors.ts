/**
 * There are three kinds of errors. A `Rejection` is one that the caller can act on. A `Fault` means that a disk, a peer
 * or a process failed. A bug is an `AssertionError`, and ends the process.
 */

/** The codes of a `Rejection`. The meaning of a code never changes. */
export type RejectionCode =
  | 'invalidRequest'
  | 'unknownField'
  | 'notSupported'
  | 'tooLarge'
  | 'unauthenticated'
  | 'identityRefused'
  | 'forbidden'
  | 'notFound'
  | 'gone'
  | 'conflict'
  | 'idempotencyConflict'
  | 'alreadyFinal'
  | 'wrongState'
  | 'staleAttempt'
  | 'unknownRunner'
  | 'staleRunner'
  | 'queueFull'
  | 'storageFull'
  | 'tooManyRequests'
  | 'hashMismatch'
  | 'invalidTree'
  | 'joinRefused'
  | 'tokenExpired'
  | 'tokenUsedUp'
  | 'wrongCluster'
  | 'wrongVersion'
  | 'needsUpgrade'
  | 'unknownDependency'
  | 'unknownRef'
  | 'dependencyRefused'
  | 'infeasible'
  | 'unknownParent'
  | 'unknownGroup'
  | 'groupClosed'
  | 'leaseExpired'
  | 'wrongProject'
  | 'childLimit'
  | 'unknownSchedule'
  | 'unknownSecret'
  | 'schedulePaused'
  | 'scheduleBusy'
  | 'invalidCron'
  | 'cronNeverFires'
  | 'unknownTimeZone'
  | 'changeInProgress'
  | 'invalidChange'
  | 'enoughVoters'
  | 'notVoter'
  | 'memberBehind'
  | 'memberUnreachable'
  | 'memberRemoved'
  | 'stateDiffers'
  | 'quorumAtRisk';

/** The codes of failures of a disk, a peer or a process. */
export type FaultCode =
  | 'noLeader'
  | 'notLeader'
  | 'overloaded'
  | 'timedOut'
  | 'peerUnreachable'
  | 'providerUnreachable'
  | 'logUnavailable'
  | 'blobUnavailable'
  | 'bucketUnavailable'
  | 'runnerUnavailable'
  | 'diskFull'
  | 'diskFailed'
  | 'corrupt'
  | 'stopping';

/** The codes of errors that only the HTTP server has. */
export type HttpCode =
  | 'internal'
  | 'methodNotAllowed'
  | 'unsupportedMediaType'
  | 'preconditionFailed'
  | 'rangeNotSatisfiable'
  | 'badHttp';

const RETRYABLE: Readonly<Record<FaultCode, boolean>> = {
  noLeader: true,
  notLeader: true,
  overloaded: true,
  timedOut: true,
  peerUnreachable: true,
  providerUnreachable: true,
  logUnavailable: false,
  blobUnavailable: true,
  bucketUnavailable: true,
  runnerUnavailable: true,
  diskFull: true,
  diskFailed: false,
  corrupt: false,
  stopping: true,
};

export interface RejectionDetails {
  /** The path of the invalid field, for example `resources.memory` or `command[0]`. */
  readonly field?: string;
  /** The limit that was exceeded: its name in limits.ts, and its value. */
  readonly limit?: { readonly name: string; readonly value: number };
}

/**
 * An error that the caller can act on. Replicated results contain its data, so it must be created deterministically.
 */
export class Rejection extends Error {
  override readonly name = 'Rejection';
  readonly code: RejectionCode;
  readonly details: RejectionDetails;

  constructor(code: RejectionCode, message: string, details: RejectionDetails = {}) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

export interface FaultOptions extends ErrorOptions {
  /** `machine` means that this machine lacks a resource or has a broken disk, so that other work on it fails too. */
  readonly causedBy?: 'machine' | null;
  /** With `diskFull`, how much free space would have been enough, if that is known. */
  readonly neededBytes?: number | null;
}

/** An error that says that a disk, a peer or a process has failed. */
export class Fault extends Error {
  override readonly name = 'Fault';
  readonly code: FaultCode;
  readonly causedBy: 'machine' | null;
  readonly neededBytes: number | null;

  constructor(
    code: FaultCode,
    message: string,
    { causedBy = null, neededBytes = null, ...options }: FaultOptions = {},
  ) {
    super(message, options);
    this.code = code;
    this.causedBy = causedBy;
    this.neededBytes = neededBytes;
  }

  get retryable(): boolean {
    return RETRYABLE[this.code];
  }
}

/** A bug: an invariant of the program does not hold. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/** Checks an invariant of the program, never input. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Marks a branch that the types rule out, such as the default of an exhaustive `switch`. */
export function unreachable(value: never): never {
  throw new AssertionError(`unexpected ${JSON.stringify(value)}`);
}

/** Returns the message of whatever was thrown. */
export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns the code of an error, such as `ENOENT` from a system call. */
export function errorCode(error: unknown): string | undefined {
  return (error as { readonly code?: string } | null | undefined)?.code;
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
