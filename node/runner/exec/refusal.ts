import { Fault, Rejection } from '../../../src/base/errors.ts';
import { systemCode } from '../launch/launch-failure.ts';
import type { FromProcess } from '../protocol/exec-messages.ts';

/** Returns the message for a client whose process cannot be started. */
export function execRefusalMessage(error: unknown): FromProcess {
  if (error instanceof Rejection) {
    const { code, message, details } = error;
    return { kind: 'refused', error: { kind: 'rejection', code, message, details } };
  }
  const isKnown = error instanceof Fault && error.code !== 'diskFailed';
  const message = isKnown ? error.message : `the machine of the job cannot start the command: ${systemCode(error)}`;
  return { kind: 'refused', error: { kind: 'fault', code: isKnown ? error.code : 'overloaded', message } };
}
