import type { EventGap, EventKind, EventView, FeedItem } from '../../api/views/event-view.ts';
import type { JobState } from '../../jobs/job.ts';
import { labelsIn, toRequest } from '../http/calls.ts';
import { type EventSource, parseObject } from './event-connection.ts';
import { followStream } from './follow-stream.ts';

export interface EventOptions {
  /** By default, all kinds that the token may read. */
  readonly kinds?: readonly EventKind[];
  /** Only changes of jobs to one of these states. */
  readonly states?: readonly JobState[];
  readonly job?: string;
  readonly project?: string;
  readonly queue?: string;
  readonly group?: string;
  readonly parent?: string;
  readonly testRun?: string;
  /** All must match. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The id of an event, or a log index: starts with what came after it. When left out, it starts now. */
  readonly after?: string;
  readonly signal?: AbortSignal;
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
  const stream = { path: pathOf(options), name: 'the events', after, signal };
  for await (const { event, data } of followStream(source, stream)) {
    if (event === 'event') yield { kind: 'event', event: parseObject(data) as EventView };
    if (event === 'gap') yield { kind: 'gap', gap: parseObject(data) as EventGap };
  }
}

function pathOf({ kinds, states, labels, after: _after, signal: _signal, ...single }: EventOptions): string {
  const query = { ...single, kind: kinds, state: states, label: labelsIn(labels) };
  return toRequest('GET /v1/events', { query }).path;
}
