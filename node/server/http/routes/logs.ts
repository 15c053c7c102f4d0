import { shareHolder } from '../../../../src/access/auth.ts';
import { readLogLines, readLogOutline, readLogs, searchLog } from '../../../../src/api/endpoints/logs.ts';
import type { LogEvent } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';
import type { CoreServices } from '../../service/core.ts';
import { LogLines } from '../../service/logs/log-lines.ts';
import type { AttemptLog, JobLogQuery } from '../../service/logs/log-service.ts';
import { type RouteAnswer, handle, type Headers, json, type HttpRoute, type RouteInput } from '../requests/route.ts';
import { serverSentEvents } from './event-stream.ts';
import { encodeLogEvents, type LogEncoding } from './log-events.ts';

const TEXT_HEADERS: Headers = { 'content-type': 'text/plain; charset=utf-8' };

export function logRoutes(core: CoreServices, followers: SharedLimit): readonly HttpRoute[] {
  return [
    ...lineRoutes(core, followers),
    handle(readLogs, async (input) => {
      const { stream, follow, tail, attempt } = input.query;
      const { id } = input.params;
      const { requestId } = input;
      const signal = input.signal();
      if (follow) followers.acquireUntil(shareHolder(input.identity), signal);
      const query: JobLogQuery = {
        stream,
        follow,
        tail: tail ?? null,
        attempt: attempt ?? null,
        ...resumePosition(input),
      };
      const events = await core.logs.read(id, query, signal);
      const encoding = wantedEvents(input);
      if (encoding !== null) return serverSentEvents(encodeLogEvents(events, signal, { encoding }), requestId);
      return { kind: 'stream', status: 200, headers: TEXT_HEADERS, pieces: octets(events, signal) };
    }),
  ];
}

function lineRoutes(core: CoreServices, followers: SharedLimit): readonly HttpRoute[] {
  const lines = new LogLines();
  /** Answers a request for lines of a log. It may read the whole log, so it counts as a request that follows a log. */
  async function answer<View>(
    input: RouteInput<{ readonly id: JobId }, { readonly attempt?: number | undefined }, unknown>,
    read: (log: AttemptLog, signal: AbortSignal) => Promise<View>,
  ): Promise<RouteAnswer<View>> {
    const holder = shareHolder(input.identity);
    const signal = input.signal();
    followers.acquire(holder);
    try {
      return json(await read(await core.logs.find(input.params.id, input.query.attempt ?? null, signal), signal));
    } finally {
      followers.release(holder);
    }
  }
  return [
    handle(readLogOutline, (input) => answer(input, (log, signal) => lines.outline(log, signal))),
    handle(readLogLines, (input) => answer(input, (log, signal) => lines.range(log, input.query, signal))),
    handle(searchLog, (input) => answer(input, (log, signal) => lines.search(log, input.query, signal))),
  ];
}

/**
 * Reads the position from the id of the last event that the client received.
 * @throws Rejection `invalidRequest`
 */
function resumePosition({
  headers,
}: Pick<RouteInput<unknown, unknown, unknown>, 'headers'>): Pick<JobLogQuery, 'from'> {
  const id = headers['last-event-id'];
  if (id === undefined || id === '') return {};
  const [, attempt, stdout, stderr] = /^([1-9]\d{0,14})\.(\d{1,15})\.(\d{1,15})$/.exec(String(id)) ?? [];
  if (attempt === undefined) {
    throw new Rejection('invalidRequest', 'Last-Event-ID must be the id of a log event', {
      field: 'last-event-id',
    });
  }
  return { from: { attempt: Number(attempt), stdout: Number(stdout), stderr: Number(stderr) } };
}

/** Returns the encoding of the events that the client accepts, or null if it wants plain text. */
function wantedEvents(input: Pick<RouteInput<unknown, unknown, unknown>, 'headers'>): LogEncoding | null {
  const wanted = (input.headers.accept ?? '')
    .toLowerCase()
    .split(',')
    .find((range) => range.trim().startsWith('text/event-stream'));
  if (wanted === undefined) return null;
  return /;\s*encoding=base64\s*(;|$)/.test(wanted) ? 'base64' : 'text';
}

async function* octets(events: AsyncIterable<LogEvent>, signal: AbortSignal): AsyncGenerator<Uint8Array, void> {
  for await (const { data } of events) if (data.length > 0) yield data;
  // An output that is incomplete because this node stops must not look complete.
  signal.throwIfAborted();
}
