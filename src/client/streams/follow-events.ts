import type { EventGap, EventKind, EventView, FeedItem } from '../../api/views/event-view.ts';
import type { JobState } from '../../jobs/job.ts';
import { type LabelFilter, labelsIn, toRequest } from '../http/calls.ts';
import { OutcomeUnknownError } from '../http/client-error.ts';
import { sleepBeforeRetry } from '../http/transport.ts';
import { CONNECTION_TRIES, type EventSource, LostConnection, parseObject, readConnection } from './event-connection.ts';
import type { StreamEvent } from './event-stream.ts';

export interface EventOptions extends LabelFilter {
  /**
   * The kinds of events to follow. Default: all that the token may read, except `pipeline`, `testRun`, `pool` and
   * `machine`.
   */
  readonly kinds?: readonly EventKind[];
  /** Selects only the changes of jobs to one of these states. */
  readonly states?: readonly JobState[];
  /** An alias of `kinds`, as the HTTP API names it. */
  readonly kind?: EventKind | readonly EventKind[];
  /** An alias of `states`, as the HTTP API names it. */
  readonly state?: JobState | readonly JobState[];
  readonly job?: string;
  readonly project?: string;
  readonly queue?: string;
  readonly group?: string;
  readonly parent?: string;
  readonly testRun?: string;
  /** The id of an event, or a log index, after which the stream starts. By default it starts now. */
  readonly after?: string;
  readonly signal?: AbortSignal;
}

export interface FollowedStream {
  readonly path: string;
  /** The name of the stream in errors, such as `the events`. */
  readonly name: string;
  /** The id of the last event that the caller has. If it is empty, the stream starts now. */
  readonly after: string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Yields each change once, over as many connections to any nodes as needed. A `gap` means that some are lost, so that
 * the current state has to be read again. Ends with the signal.
 * @throws OutcomeUnknownError when the connections keep breaking
 */
export async function* followEvents(
  source: EventSource,
  options: EventOptions,
): AsyncGenerator<Exclude<FeedItem, { readonly kind: 'alive' }>, void> {
  const { after = '', signal } = options;
  const stream = { path: eventsPath(options), name: 'the events', after, signal };
  for await (const { event, data } of followStream(source, stream)) {
    if (event === 'event') yield { kind: 'event', event: parseObject(data) as EventView };
    if (event === 'gap') yield { kind: 'gap', gap: parseObject(data) as EventGap };
  }
}

function eventsPath(options: EventOptions): string {
  const { kinds, kind, states, state, labels, label, after: _after, signal: _signal, ...single } = options;
  const query = {
    ...single,
    kind: [kinds ?? [], kind ?? []].flat(),
    state: [states ?? [], state ?? []].flat(),
    label: labelsIn(labels, label),
  };
  return toRequest('GET /v1/events', { query }).path;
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
