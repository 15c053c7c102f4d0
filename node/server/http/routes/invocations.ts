import { findInvocation, readBuildEvents } from '../../../../src/api/endpoints/invocations.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import type { Core } from '../../service/core.ts';
import type { ServedBlobs } from './blobs.ts';
import { handle, type Headers, type Route } from '../requests/route.ts';
import { throwGone } from './throw-gone.ts';

const EVENT_HEADERS: Headers = { 'content-type': 'application/octet-stream' };

/** Builds, as reported by the tools that run them. */
export function invocationRoutes(core: Core, blobs: Pick<ServedBlobs, 'open'>): readonly Route[] {
  return [
    handle(readBuildEvents, async ({ params: { id }, query }) => {
      const { events } = await core.state.read(query.consistency, (state) => findInvocation(state, id));
      const [first, ...others] = events.packs.map(({ blob }) => parseName(blob));
      const open = (name: ReturnType<typeof parseName>) =>
        blobs.open(name).catch(throwGone('the event log of this build'));
      // The first blob is opened before the answer begins, so that a missing one can still be answered with a status.
      const begun = first === undefined ? null : await open(first);
      async function* pieces(): AsyncGenerator<Uint8Array, void> {
        if (begun !== null) yield* begun.stream;
        for (const name of others) yield* (await open(name)).stream;
      }
      return { kind: 'stream', status: 200, headers: EVENT_HEADERS, pieces: pieces() };
    }),
  ];
}
