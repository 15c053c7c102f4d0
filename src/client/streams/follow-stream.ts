import { OutcomeUnknownError } from '../http/client-error.ts';
import { CONNECTION_TRIES, type EventSource, LostConnection, readConnection } from './event-connection.ts';
import type { StreamEvent } from './event-stream.ts';
import { sleepBeforeRetry } from '../http/transport.ts';

export interface FollowedStream {
  readonly path: string;
  /** For errors, such as `the events`. */
  readonly name: string;
  /** The id of the last event that the caller has; empty: it starts now. */
  readonly after: string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Yields each event once, over as many connections to any nodes as needed.
 * @throws OutcomeUnknownError when the connections keep breaking
 */
export async function* followStream(
  source: EventSource,
  { path, name, after, signal }: FollowedStream,
): AsyncGenerator<StreamEvent, never> {
  let last = after;
  let idleTries = 0;
  for (;;) {
    const headers: Readonly<Record<string, string>> = last === '' ? {} : { 'last-event-id': last };
    const request = { path, accept: 'text/event-stream', headers, follow: true, signal };
    try {
      for await (const event of readConnection(source, request)) {
        last = event.id;
        idleTries = 0;
        yield event;
      }
    } catch (error) {
      if (!(error instanceof LostConnection)) throw error;
      signal?.throwIfAborted();
      idleTries = error.wasStable ? 1 : idleTries + 1;
      if (idleTries > CONNECTION_TRIES) throw new OutcomeUnknownError(name, error.message, { cause: error });
      await sleepBeforeRetry(idleTries, signal);
    }
  }
}
