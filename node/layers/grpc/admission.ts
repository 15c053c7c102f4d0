import type { DescMethod } from '@bufbuild/protobuf';
import { type Metadata, ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import type { Identity } from '../../../src/access/auth.ts';
import { assert, type Rejection } from '../../../src/base/errors.ts';
import { plainAddress } from '../../platform/net/plain-address.ts';
import { watchAccess } from '../../server/identity/watch-access.ts';
import type { Call, CallGuard } from './call.ts';
import { type CancellableCall, ServedCall } from './served-call.ts';
import { statusOf } from './status.ts';

/** The path of the method in a gRPC request. */
export function pathOf({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}

/** @param peer `ADDRESS:PORT`, or `unknown` */
function addressOf(peer: string): string | null {
  const colon = peer.lastIndexOf(':');
  return colon === -1 ? null : plainAddress(peer.slice(0, colon));
}

export class AdmittedCall extends ServedCall implements Call {
  readonly identity: Identity;

  constructor(identity: Identity, call: CancellableCall) {
    super(call);
    this.identity = identity;
  }
}

interface Caller {
  readonly identity: Identity;
  /** Null: the handler has not started. */
  served: AdmittedCall | null;
}

/**
 * Authenticates a call before its request is read, so that unauthenticated clients cannot exhaust the memory, and ends
 * it when its token does.
 */
export class Admission {
  readonly #guard: CallGuard;
  readonly #methods: ReadonlyMap<string, DescMethod>;
  readonly #callers = new WeakMap<Metadata, Caller>();

  constructor(methods: readonly DescMethod[], guard: CallGuard) {
    this.#guard = guard;
    this.#methods = new Map(methods.map((method) => [pathOf(method), method]));
  }

  /** Other methods pass without authentication: health checks and reflection, which are public. */
  readonly interceptor: ServerInterceptor = ({ path }, call) => {
    const method = this.#methods.get(path);
    if (method === undefined) return new ServerInterceptingCall(call);
    let state: 'open' | 'ended' = 'open';
    let stopWatching = (): void => {};
    return new ServerInterceptingCall(call, {
      // Nothing that the handler has queued may follow the status of a denial.
      sendMessage: (message: unknown, pass) => state === 'open' && pass(message),
      sendStatus: (status, pass) => state === 'open' && pass(status),
      start: (next) =>
        next({
          onReceiveMetadata: (metadata, admit) => {
            const address = addressOf(call.getPeer());
            const authorize = (): Promise<Identity> => this.#guard(method, metadata, address);
            authorize().then(
              (identity) => {
                const caller: Caller = { identity, served: null };
                this.#callers.set(metadata, caller);
                const deny = (denial: Rejection): void => {
                  state = 'ended';
                  call.sendStatus(statusOf(denial));
                  // The status waits behind the messages that the client has not read, but the handler must not.
                  caller.served?.abort();
                };
                if (state === 'open') stopWatching = watchAccess(authorize, deny);
                admit(metadata);
              },
              (error: unknown) => call.sendStatus(statusOf(error)),
            );
          },
          onReceiveMessage: (message: unknown, pass) => state === 'open' && pass(message),
          onReceiveHalfClose: (pass) => state === 'open' && pass(),
          // grpc-js reports this at the end of every call.
          onCancel() {
            state = 'ended';
            stopWatching();
          },
        }),
    });
  };

  callOf(call: CancellableCall): AdmittedCall {
    const caller = this.#callers.get(call.metadata);
    assert(caller !== undefined, 'every call has passed admission');
    caller.served = new AdmittedCall(caller.identity, call);
    return caller.served;
  }
}
