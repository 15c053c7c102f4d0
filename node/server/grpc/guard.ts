import type { DescMethod } from '@bufbuild/protobuf';
import { isDenial } from '../../../src/access/audit/entry.ts';
import type { Identity, Principal } from '../../../src/access/auth.ts';
import { allows, allowsSomewhere } from '../../../src/access/grants.ts';
import { expectProjectAccess } from '../../../src/access/job-access.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { RefusedRequest } from '../identity/access-notes.ts';
import { watchAccess } from '../identity/watch-access.ts';
import type { CallStream, Metadata } from './call-stream.ts';
import { type AuthenticatedCall, type CallGuard, ServedCall } from './call.ts';
import type { ServiceRegistration } from './service-registration.ts';
import type { Admit } from './service.ts';
import { callStatusOf } from './status.ts';

export interface GuardDependencies {
  /**
   * Returns the identity for the token as sent, which is null if there is none.
   * @throws Rejection `unauthenticated`
   */
  readonly authenticate: (bearer: string | null) => Promise<Identity>;
  readonly noteRefusal: (request: RefusedRequest) => void;
}

export function createCallGuard(
  registrations: readonly ServiceRegistration[],
  { authenticate, noteRefusal }: GuardDependencies,
): CallGuard {
  const services = new Map(registrations.map((registration) => [registration.service.typeName, registration]));
  return async (method, metadata, address) => {
    let principal: Principal | null = null;
    try {
      const identity = await authenticate(readBearerToken(metadata));
      principal = identity.principal;
      expectScope(identity, method, services.get(method.parent.typeName));
      return address === null ? identity : { ...identity, principal: { ...principal, address } };
    } catch (error) {
      const refused = refusedCall(error, method, { principal, address });
      if (refused !== null) noteRefusal(refused);
      throw error;
    }
  };
}

/** @throws Rejection `forbidden` */
function expectScope(identity: Identity, { localName }: DescMethod, service: ServiceRegistration | undefined): void {
  const needed = service?.scopes[localName];
  if (needed === undefined) throw new Rejection('forbidden', 'this method is not served');
  if (needed === 'blobs:read' || needed === 'blobs:write') expectProjectAccess(identity);
  if (allows(identity.scopes, needed)) return;
  if (!allowsSomewhere(identity, needed)) throw new Rejection('forbidden', `this token lacks the scope ${needed}`);
  // The project in which the scope is needed is known only once the request is read, so it is checked then.
  if (service?.projects?.[localName] !== undefined) return;
  throw new Rejection('forbidden', `this needs the scope ${needed} in the whole cluster`);
}

function readBearerToken(metadata: Metadata): string | null {
  const [value] = metadata.get('authorization');
  if (value === undefined) return null;
  const match = /^bearer +(.+)$/i.exec(String(value));
  if (match?.[1] === undefined) throw new Rejection('unauthenticated', 'Authorization must be `Bearer TOKEN`');
  return match[1];
}

/** Returns the audit entry for a failed call, or null if the call was not refused for lack of permission. */
export function refusedCall(
  error: unknown,
  { parent, name }: DescMethod,
  { principal, address }: { readonly principal: Principal | null; readonly address: string | null },
): RefusedRequest | null {
  if (!isDenial(error)) return null;
  const action = `${parent.name}.${name}`;
  return { principal, address, action, kind: 'service', object: parent.typeName, code: error.code };
}

export class AdmittedCall extends ServedCall implements AuthenticatedCall {
  readonly identity: Identity;

  constructor(identity: Identity, call: CallStream) {
    super(call);
    this.identity = identity;
  }
}

/**
 * Returns a function that authenticates a call before its request is read, so that unauthenticated clients cannot
 * exhaust the memory. An admitted call is ended when its token ends or its member loses the quorum.
 */
export function createCallAdmission(guard: CallGuard): Admit<AdmittedCall> {
  return async (method, call, address) => {
    const authorize = (): Promise<Identity> => guard(method, call.metadata, address);
    const identity = await authorize();
    // The status waits behind the messages that the client has not read, but the handler stops at once.
    call.onEnd(watchAccess(authorize, (reason) => call.end(callStatusOf(reason))));
    return new AdmittedCall(identity, call);
  };
}
