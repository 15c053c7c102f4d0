import type { Duplex } from 'node:stream';
import type { z } from 'zod';
import { assert, Rejection } from '../../../src/base/errors.ts';
import { fieldPath } from '../../../src/base/fields.ts';
import type {
  CallDeclaration,
  NotificationDeclaration,
  StreamDeclaration,
} from '../../platform/messages/declarations.ts';

/** Answers a call. `signal` is aborted when the connection ends. */
type CallHandler<Peer, Request, Answer> = (
  request: Request,
  peer: Peer,
  signal: AbortSignal,
) => Answer | Promise<Answer>;

/**
 * Serves a stream, which stays open when the handler returns. If the handler throws, the opener's stream is destroyed
 * with that error.
 */
type StreamHandler<Peer, Request> = (request: Request, stream: Duplex, peer: Peer) => void | Promise<void>;

/**
 * The handlers of one side for the messages of the other. One table serves all its connections. A `Rejection` or
 * `Fault` that a handler throws reaches the caller.
 */
export class SessionHandlers<Peer> {
  readonly calls = new Map<string, CallHandler<Peer, unknown, unknown>>();
  readonly notifications = new Map<string, (body: unknown, peer: Peer) => void>();
  readonly streams = new Map<string, StreamHandler<Peer, unknown>>();

  onCall<Request, Answer>(
    call: CallDeclaration<Request, Answer>,
    handler: CallHandler<Peer, Request, NoInfer<Answer>>,
  ): void {
    const { name, request } = call;
    add(this.calls, name, (value, peer, signal) => handler(checkSessionMessage(name, request, value), peer, signal));
  }

  /**
   * Adds the handler of a notification. Its errors end the connection, because the sender would not learn of them
   * otherwise.
   */
  onNotification<Body>(
    { name, request }: NotificationDeclaration<Body>,
    handler: (body: Body, peer: Peer) => void,
  ): void {
    add(this.notifications, name, (value, peer) => handler(checkSessionMessage(name, request, value), peer));
  }

  onStream<Request>({ name, request }: StreamDeclaration<Request>, handler: StreamHandler<Peer, Request>): void {
    add(this.streams, name, (value, stream, peer) => handler(checkSessionMessage(name, request, value), stream, peer));
  }
}

function add<Handler>(table: Map<string, Handler>, name: string, handler: Handler): void {
  assert(!table.has(name), `the message ${name} has one handler`);
  table.set(name, handler);
}

/**
 * Returns the value of the message with this name if it matches the schema.
 * @throws Rejection `invalidRequest`
 */
export function checkSessionMessage<Value>(name: string, schema: z.ZodType<Value>, value: unknown): Value {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const field = fieldPath([name, ...(issue?.path ?? [])]);
  throw new Rejection('invalidRequest', `${field}: ${issue?.message ?? 'is not valid'}`, { field });
}
