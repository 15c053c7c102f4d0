import { setImmediate as nextTurn } from 'node:timers/promises';
import { BinaryWriter, sizeDelimitedPeek } from '@bufbuild/protobuf/wire';
import { allows, type Identity } from '../../../../src/access/auth.ts';
import {
  getInvocation,
  listBuildResults,
  readBuildEvents,
  viewFor,
} from '../../../../src/api/endpoints/invocations.ts';
import type { Consistency } from '../../../../src/api/fields/fields.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { harmlessEvent } from '../../../../src/invocations/harmless-event.ts';
import type { Invocation } from '../../../../src/invocations/invocation.ts';
import { findNamed } from '../../../../src/state/access/projects.ts';
import type { Core } from '../../service/core.ts';
import { handle, type Headers, json, type Route } from '../requests/route.ts';
import { type ServedBlobs, throwGone } from './blobs.ts';
import { resultsPage } from './results-page.ts';

interface BuildQuery {
  readonly project?: string | undefined;
  readonly consistency: Consistency;
}

const EVENT_HEADERS: Headers = { 'content-type': 'application/octet-stream' };
/** How much is filtered before other work has its turn: this thread also runs consensus. */
const FILTERED_BYTES_IN_TURN = 32 * 1024;

/** Builds, as reported by the tools that run them. */
export function invocationRoutes(core: Core, blobs: Pick<ServedBlobs, 'open'>): readonly Route[] {
  async function find(identity: Identity, id: string, { project, consistency }: BuildQuery): Promise<Invocation> {
    const found = await core.state.read(consistency, ({ invocations }) =>
      findNamed(invocations, { name: id, project }, identity, 'jobs:read'),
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
    handle(getInvocation, async ({ params: { id }, query, identity }) =>
      json(viewFor({ isAdmin: allows(identity.scopes, 'admin') }, await find(identity, id, query))),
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
      // Administrators get what an earlier version has stored as it is: they can read its blobs anyway.
      const served = filtered === true || allows(identity.scopes, 'admin') ? pieces() : harmlessEvents(pieces());
      return { kind: 'stream', status: 200, headers: EVENT_HEADERS, pieces: served };
    }),
  ];
}

/** Filters events that an earlier version may have stored. Each is preceded by its length; a malformed one is emptied. */
async function* harmlessEvents(stored: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const harmless = harmlessEvent([]);
  let writer = new BinaryWriter();
  let bytesInTurn = 0;
  for await (const event of eventsIn(stored)) {
    writer.bytes(harmless(event) ?? new Uint8Array());
    bytesInTurn += event.length + 1;
    if (bytesInTurn < FILTERED_BYTES_IN_TURN) continue;
    yield writer.finish();
    [writer, bytesInTurn] = [new BinaryWriter(), 0];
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
