import type { Identity } from '../../../src/access/auth.ts';
import { watchAccess } from '../../server/identity/watch-access.ts';
import type { Call, CallGuard } from './call.ts';
import type { CallStream } from './call-stream.ts';
import { ServedCall } from './served-call.ts';
import type { Admit } from './service.ts';
import { statusOf } from './status.ts';

export class AdmittedCall extends ServedCall implements Call {
  readonly identity: Identity;

  constructor(identity: Identity, call: CallStream) {
    super(call);
    this.identity = identity;
  }
}

/**
 * Authenticates a call before its request is read, so that unauthenticated clients cannot exhaust the memory, and ends
 * it with its token or with the quorum of its member.
 */
export function admission(guard: CallGuard): Admit<AdmittedCall> {
  return async (method, call, address) => {
    const authorize = (): Promise<Identity> => guard(method, call.metadata, address);
    const identity = await authorize();
    // The status waits behind the messages that the client has not read, but the handler stops at once.
    call.onEnd(watchAccess(authorize, (reason) => call.end(statusOf(reason))));
    return new AdmittedCall(identity, call);
  };
}
