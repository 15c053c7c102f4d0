import type { IncomingHttpHeaders } from 'node:http';
import { Rejection } from '../../../../src/base/errors.ts';
import { problemOf } from '../requests/problem.ts';
import type { RouteAnswer } from '../requests/route.ts';

/** Returns a response with server-sent events. If the stream fails, its last event is the problem. */
export function serverSentEvents(pieces: AsyncIterable<string | Uint8Array>, requestId: string): RouteAnswer<never> {
  return {
    kind: 'stream',
    status: 200,
    headers: { 'content-type': 'text/event-stream; charset=utf-8', 'x-accel-buffering': 'no' },
    pieces,
    onError: (error) => `event: error\ndata: ${JSON.stringify(problemOf(error, requestId))}\n\n`,
  };
}

/** Yields the text of an event stream, one piece for each batch of items. */
export async function* encodeBatches<Item>(
  batches: AsyncIterable<readonly Item[]>,
  encode: (item: Item) => string,
  signal: AbortSignal,
): AsyncGenerator<string, void> {
  for await (const items of batches) yield items.map(encode).join('');
  // The stream ends only when the client is gone or this node stops.
  signal.throwIfAborted();
}

/**
 * Returns the position at which a client resumes, or null if it sent none.
 * @throws Rejection `invalidRequest`
 */
export function lastEventId<Position>(
  { 'last-event-id': header }: IncomingHttpHeaders,
  parse: (id: string) => Position | null,
): Position | null {
  if (header === undefined || header === '') return null;
  const parsed = typeof header === 'string' ? parse(header) : null;
  if (parsed !== null) return parsed;
  throw new Rejection('invalidRequest', 'Last-Event-ID must be the id of an event', { field: 'Last-Event-ID' });
}
