import { pack, unpack } from 'msgpackr';
import { z } from 'zod';
import { type FaultCode, Fault, Rejection, type RejectionCode } from '../../../src/base/errors.ts';

const wireSchema = z.object({
  type: z.enum(['rejection', 'fault']),
  code: z.string().min(1).max(64),
  message: z.string(),
  details: z.record(z.string(), z.unknown()).optional(),
});

/** Longer messages are truncated to this many characters. */
const MESSAGE_MAX = 4096;

/**
 * Encodes the error of a handler. Anything but a Rejection or Fault is a bug on this node: the caller learns only that
 * the request failed, and the details stay in this node's log.
 */
export function encodeError(error: unknown): Uint8Array {
  if (error instanceof Rejection) {
    const { code, message, details } = error;
    return pack({ type: 'rejection', code, message: message.slice(0, MESSAGE_MAX), details });
  }
  if (error instanceof Fault) {
    return pack({ type: 'fault', code: error.code, message: error.message.slice(0, MESSAGE_MAX) });
  }
  return pack({ type: 'fault', code: 'peerUnreachable', message: 'the peer failed while it handled the request' });
}

/**
 * Decodes the result of `encodeError`. A code that this version does not know is kept, since it says more than a
 * generic one.
 */
export function decodeError(bytes: Uint8Array): Rejection | Fault {
  try {
    const { type, code, message, details } = wireSchema.parse(unpack(bytes));
    if (type === 'fault') return new Fault(code as FaultCode, message);
    return new Rejection(code as RejectionCode, message, details ?? {});
  } catch {
    return new Fault('peerUnreachable', 'the peer returned an error that cannot be decoded');
  }
}
