import { setImmediate as nextTurn } from 'node:timers/promises';
import { BinaryWriter, sizeDelimitedPeek } from '@bufbuild/protobuf/wire';
import { findInvocation, readBuildEvents } from '../../../../src/api/endpoints/invocations.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { harmlessEvent } from '../../../../src/invocations/harmless-event.ts';
import type { Core } from '../../service/core.ts';
import type { ServedBlobs } from './blobs.ts';
import { handle, type Headers, type Route } from '../requests/route.ts';
import { throwGone } from './throw-gone.ts';

const EVENT_HEADERS: Headers = { 'content-type': 'application/octet-stream' };
/** How much is filtered before other work has its turn: this thread also runs consensus. */
const FILTERED_BYTES_IN_TURN = 32 * 1024;

/** Builds, as reported by the tools that run them. */
export function invocationRoutes(core: Core, blobs: Pick<ServedBlobs, 'open'>): readonly Route[] {
  return [
    handle(readBuildEvents, async ({ params: { id }, query }) => {
      const { events, filtered } = await core.state.read(query.consistency, (state) => findInvocation(state, id));
      const [first, ...others] = events.packs.map(({ blob }) => parseName(blob));
      const open = (name: ReturnType<typeof parseName>) =>
        blobs.open(name).catch(throwGone('the event log of this build'));
      // The first blob is opened before the answer begins, so that a missing one can still be answered with a status.
      const begun = first === undefined ? null : await open(first);
      async function* pieces(): AsyncGenerator<Uint8Array, void> {
        if (begun !== null) yield* begun.stream;
        for (const name of others) yield* (await open(name)).stream;
      }
      const served = filtered === true ? pieces() : harmlessEvents(pieces());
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
