import type { Fault, FaultCode } from '../../../src/base/errors.ts';
import { withRemedies } from '../../../src/base/limit-guide.ts';

/**
 * The texts that clients receive instead of the messages of these faults. The messages contain paths and internals of
 * the machine, so they are only logged.
 */
const HIDDEN_DETAIL: Partial<Record<FaultCode, string>> = {
  diskFull: withRemedies('the disk of this node, or its space for blobs (--blob-space), is full', 'store'),
  diskFailed: 'the disk of this node failed',
  corrupt: 'this node found damaged data',
};

/** Returns the text of a fault that clients may see, in any protocol. */
export function publicDetail({ code, message }: Fault): string {
  return HIDDEN_DETAIL[code] ?? message;
}
