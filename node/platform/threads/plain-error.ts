import {
  Fault,
  type FaultCode,
  Rejection,
  type RejectionCode,
  type RejectionDetails,
} from '../../../src/base/errors.ts';

/** An error as plain data, for messages between threads. */
export type PlainError =
  | {
      readonly kind: 'rejection';
      readonly code: RejectionCode;
      readonly message: string;
      readonly details: RejectionDetails;
    }
  | {
      readonly kind: 'fault';
      readonly code: FaultCode;
      readonly message: string;
      readonly causedBy: 'machine' | null;
      readonly neededBytes?: number;
    }
  /** Any other error: a bug, or an error of a stream's source. */
  | { readonly kind: 'other'; readonly message: string; readonly stack: string | undefined };

export function toPlain(error: unknown): PlainError {
  if (error instanceof Rejection) {
    const { code, message, details } = error;
    return { kind: 'rejection', code, message, details };
  }
  if (error instanceof Fault) {
    const { code, message, causedBy, neededBytes } = error;
    return { kind: 'fault', code, message, causedBy, ...(neededBytes !== null && { neededBytes }) };
  }
  if (error instanceof Error) return { kind: 'other', message: error.message, stack: error.stack };
  return { kind: 'other', message: String(error), stack: undefined };
}

export function fromPlain(plain: PlainError): Error {
  switch (plain.kind) {
    case 'rejection':
      return new Rejection(plain.code, plain.message, plain.details);
    case 'fault':
      return new Fault(plain.code, plain.message, {
        causedBy: plain.causedBy,
        neededBytes: plain.neededBytes ?? null,
      });
    case 'other':
      return withStack(new Error(plain.message), plain.stack);
    default:
      return plain satisfies never;
  }
}

/** Keeps the stack trace of the original error. */
function withStack(error: Error, stack: string | undefined): Error {
  if (stack !== undefined) error.stack = stack;
  return error;
}
