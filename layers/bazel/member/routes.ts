import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { BinaryWriter, sizeDelimitedPeek } from '@bufbuild/protobuf/wire';
import {
  type CoreServices,
  findRecords,
  handle,
  type Headers,
  json,
  type HttpRoute,
  type ServedBlobs,
  throwGone,
} from '../../../node/server/index.ts';
import type { Identity } from '../../../src/access/auth.ts';
import { allows } from '../../../src/access/grants.ts';
import { firstPage } from '../../../src/api/endpoints/first-page.ts';
import {
  getInvocation,
  invocationCursor,
  invocationListing,
  listBuildResults,
  listInvocations,
  readBuildEvents,
  invocationViewFor,
} from '../api/endpoints.ts';
import type { Consistency } from '../../../src/api/fields/fields.ts';
import type { Page } from '../../../src/api/views/views.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import type { BuildResultView } from '../api/invocation-view.ts';
import { harmlessEvent } from '../rules/harmless-event.ts';
import type { BuildResult, Invocation } from '../rules/invocation.ts';
import { resultOfEvent } from '../rules/result-of-event.ts';
import { findNamed } from '../../../src/state/index.ts';
import { concat } from '../../../node/blobs/bytes/index.ts';
import { BazelTables } from '../state/tables.ts';

interface BuildQuery {
  readonly project?: string | undefined;
  readonly consistency: Consistency;
}

export interface ResultQuery {
  readonly kind?: readonly BuildResult['kind'][] | undefined;
  readonly state?: readonly BuildResult['state'][] | undefined;
  readonly search?: string | undefined;
  readonly limit: number;
  /** The number of bytes of events to skip. Such a cursor stays valid when blobs are merged. */
  readonly cursor?: string | undefined;
}

/** Once this many bytes of events were examined for a page of results, the page ends before the next blob. */
const BYTES_PER_PAGE = 4 * 1024 * 1024;

/** The number of bytes that are examined before yielding to the event loop, which also runs consensus. */
const BYTES_PER_TURN = 32 * 1024;

const UNREADABLE: BuildResult = { kind: 'target', label: '', state: 'incomplete', text: 'an event cannot be read' };

const EVENT_HEADERS: Headers = { 'content-type': 'application/octet-stream' };

/** Returns the routes that list and show builds, their events and their results. */
export function invocationRoutes(core: CoreServices, blobs: Pick<ServedBlobs, 'open'>): readonly HttpRoute[] {
  async function find(identity: Identity, id: string, { project, consistency }: BuildQuery): Promise<Invocation> {
    const found = await core.state.read(consistency, (state) =>
      findNamed(state.of(BazelTables).invocations, { name: id, project }, identity, 'jobs:read'),
    );
    if (found === null) throw new Rejection('notFound', `no build has the invocation id ${id}`);
    return found;
  }
  async function findWithEvents(...sought: Parameters<typeof find>): Promise<Invocation> {
    const found = await find(...sought);
    if (found.events.lost) throw new Rejection('gone', 'the events of this build were not in the restored backup');
    return found;
  }
  return [
    handle(listInvocations, async (request) => {
      const builds = await findRecords(core.state, request, invocationListing);
      const isAdmin = allows(request.identity.scopes, 'admin');
      const page = await core.state.read('stale', (now) =>
        firstPage(
          builds.values(),
          request.query.limit,
          (build) => invocationViewFor({ isAdmin }, build),
          (build) => invocationCursor(now, build),
        ),
      );
      return json(page);
    }),
    handle(getInvocation, async ({ params: { id }, query, identity }) =>
      json(invocationViewFor({ isAdmin: allows(identity.scopes, 'admin') }, await find(identity, id, query))),
    ),
    handle(listBuildResults, async ({ params: { id }, query, identity }) =>
      json(await resultsPage(blobs, await findWithEvents(identity, id, query), query)),
    ),
    handle(readBuildEvents, async ({ params: { id }, query, identity }) => {
      const { events, filtered } = await findWithEvents(identity, id, query);
      const [first, ...others] = events.packs.map(({ blob }) => parseName(blob));
      const open = (name: ReturnType<typeof parseName>) =>
        blobs.open(name).catch(throwGone('the event log of this build'));
      // The first blob is opened before the answer begins, so that a missing one can still be answered with a status.
      const begun = first === undefined ? null : await open(first);
      async function* pieces(): AsyncGenerator<Uint8Array, void> {
        if (begun !== null) yield* begun.stream;
        for (const name of others) yield* (await open(name)).stream;
      }
      // Administrators get the unfiltered events that an earlier version has stored, since they can read its blobs
      // anyway.
      const served = filtered === true || allows(identity.scopes, 'admin') ? pieces() : harmlessEvents(pieces());
      return { kind: 'stream', status: 200, headers: EVENT_HEADERS, pieces: served };
    }),
  ];
}

/**
 * Filters events that an earlier version may have stored. Each is preceded by its length; a malformed one is emptied.
 */
async function* harmlessEvents(stored: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const harmless = harmlessEvent([]);
  let writer = new BinaryWriter();
  let bytesInTurn = 0;
  for await (const event of eventsIn(stored)) {
    writer.bytes(harmless(event) ?? new Uint8Array());
    bytesInTurn += event.length + 1;
    if (bytesInTurn < BYTES_PER_TURN) continue;
    yield writer.finish();
    writer = new BinaryWriter();
    bytesInTurn = 0;
    await nextTurn();
  }
  if (bytesInTurn > 0) yield writer.finish();
}

async function* eventsIn(stored: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let rest: Uint8Array = new Uint8Array();
  for await (const piece of stored) {
    rest = Buffer.concat([rest, piece]);
    for (;;) {
      const { size, offset } = sizeDelimitedPeek(rest);
      if (size === null || offset + size > rest.length) break;
      yield rest.subarray(offset, offset + size);
      rest = rest.subarray(offset + size);
    }
  }
}

/** Returns one page of the results in the stored events of a build. */
export async function resultsPage(
  blobs: Pick<ServedBlobs, 'open'>,
  { events, filtered }: Invocation,
  query: ResultQuery,
): Promise<Page<BuildResultView>> {
  const harmless = filtered === true ? (event: Uint8Array): Uint8Array => event : harmlessEvent([]);
  const from = Number(query.cursor ?? 0);
  const items: BuildResult[] = [];
  let end = 0;
  let characters = 0;
  for (const { blob, bytes } of events.packs) {
    const start = end;
    end += bytes;
    if (end <= from) continue;
    if (start - from >= BYTES_PER_PAGE) return { items, nextCursor: String(start) };
    const { stream } = await blobs.open(parseName(blob)).catch(throwGone('the event log of this build'));
    // A blob is read from its beginning, so that no cursor can make a part of an event pass for an event.
    for await (const [offset, event] of eventsWithOffsets(await concat(stream), from - start)) {
      const result = toBuildResult(event && harmless(event));
      if (result === null || !matches(result, query)) continue;
      // Bazel reports a target that fails by itself twice, as the failure and as its cause, so the repeat is skipped.
      if (result.state === 'failed' && isDeepStrictEqual(result, items.at(-1))) continue;
      const isFull = items.length === query.limit || characters >= LIMITS.listCharacters;
      if (isFull) return { items, nextCursor: String(start + offset) };
      items.push(result);
      characters += JSON.stringify(result).length;
    }
  }
  return { items, nextCursor: null };
}

/**
 * Yields the events that begin at `from` or later, with their offsets. The event is null if the blob ends inside it.
 */
async function* eventsWithOffsets(
  blob: Uint8Array,
  from: number,
): AsyncGenerator<readonly [number, Uint8Array | null], void> {
  for (let at = 0, pausedAt = 0; at < blob.length;) {
    if (at - pausedAt >= BYTES_PER_TURN) {
      pausedAt = at;
      await nextTurn();
    }
    const { size, offset } = sizeDelimitedPeek(blob.subarray(at));
    const next = size === null ? Infinity : at + offset + size;
    if (at >= from) yield [at, next > blob.length ? null : blob.subarray(at + (offset ?? 0), next)];
    at = next;
  }
}

/** Returns the result in an event, or null if it has none. A truncated or malformed event is shown as `UNREADABLE`. */
function toBuildResult(event: Uint8Array | null): BuildResult | null {
  try {
    return event === null ? UNREADABLE : resultOfEvent(event);
  } catch {
    return UNREADABLE;
  }
}

function matches(result: BuildResult, { kind, state, search = '' }: ResultQuery): boolean {
  const isExcluded = kind?.includes(result.kind) === false || state?.includes(result.state) === false;
  return !isExcluded && (result.label ?? '').includes(search);
}
