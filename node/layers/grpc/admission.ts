import type { DescMethod } from '@bufbuild/protobuf';
import { type Metadata, ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import type { Identity } from '../../../src/access/auth.ts';
import { assert } from '../../../src/base/errors.ts';
import { plainAddress } from '../../platform/net/plain-address.ts';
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

/** Authenticates a call before its request is read, so that unauthenticated clients cannot exhaust the memory. */
export class Admission {
  readonly #guard: CallGuard;
  readonly #methods: ReadonlyMap<string, DescMethod>;
  readonly #callers = new WeakMap<Metadata, Identity>();

  constructor(methods: readonly DescMethod[], guard: CallGuard) {
    this.#guard = guard;
    this.#methods = new Map(methods.map((method) => [pathOf(method), method]));
  }

  /** Other methods pass without authentication: health checks and reflection, which are public. */
  readonly interceptor: ServerInterceptor = ({ path }, call) => {
    const method = this.#methods.get(path);
    if (method === undefined) return new ServerInterceptingCall(call);
    return new ServerInterceptingCall(call, {
      start: (next) =>
        next({
          onReceiveMetadata: (metadata, admit) => {
            this.#guard(method, metadata, addressOf(call.getPeer())).then(
              (identity) => {
                this.#callers.set(metadata, identity);
                admit(metadata);
              },
              (error: unknown) => call.sendStatus(statusOf(error)),
            );
          },
        }),
    });
  };

  callOf(call: CancellableCall): AdmittedCall {
    const identity = this.#callers.get(call.metadata);
    assert(identity !== undefined, 'every call has passed admission');
    return new AdmittedCall(identity, call);
  }
}
