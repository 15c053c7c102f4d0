import type { Duplex } from 'node:stream';
import type { z } from 'zod';

/**
 * The three kinds of messages of a session. Each subject declares its own in a file of this folder. The receiver checks
 * every value with the schema. Use `z.object`, which drops the fields of later versions, and never reuse a name.
 */
export interface Call<Request, Answer> {
  readonly name: string;
  readonly request: z.ZodType<Request>;
  readonly answer: z.ZodType<Answer>;
}

/** It has no answer. Notifications are handled in the order in which they were sent. */
export interface Notification<Body> {
  readonly name: string;
  readonly body: z.ZodType<Body>;
}

/** Bytes in both directions, after a request. The boundaries of writes are not kept. */
export interface StreamKind<Request> {
  readonly name: string;
  readonly request: z.ZodType<Request>;
}

export function defineCall<Request, Answer>(
  name: string,
  request: z.ZodType<Request>,
  answer: z.ZodType<Answer>,
): Call<Request, Answer> {
  return { name, request, answer };
}

export function defineNotification<Body>(name: string, body: z.ZodType<Body>): Notification<Body> {
  return { name, body };
}

export function defineStream<Request>(name: string, request: z.ZodType<Request>): StreamKind<Request> {
  return { name, request };
}

/** @param signal aborted when the connection ends */
export type CallHandler<Peer, Request, Answer> = (
  request: Request,
  peer: Peer,
  signal: AbortSignal,
) => Answer | Promise<Answer>;

/** The stream stays open when the handler returns. If it throws, the opener's stream is destroyed with that error. */
export type StreamHandler<Peer, Request> = (request: Request, stream: Duplex, peer: Peer) => void | Promise<void>;
