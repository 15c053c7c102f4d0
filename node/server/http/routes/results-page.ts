import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { sizeDelimitedPeek } from '@bufbuild/protobuf/wire';
import type { Page } from '../../../../src/api/views/views.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { harmlessEvent } from '../../../../src/invocations/harmless-event.ts';
import type { BuildResult, Invocation } from '../../../../src/invocations/invocation.ts';
import { resultOfEvent } from '../../../../src/invocations/result-of-event.ts';
import { concat } from '../../../blobs/bytes/blob-bytes.ts';
import { type ServedBlobs, throwGone } from './blobs.ts';

export interface ResultQuery {
  readonly kind?: readonly BuildResult['kind'][] | undefined;
  readonly state?: readonly BuildResult['state'][] | undefined;
  readonly search?: string | undefined;
  readonly limit: number;
  /** The number of bytes to skip. It stays valid when blobs are merged. */
  readonly cursor?: string | undefined;
}

/** A page begins no further blob after it has examined this much. */
const BYTES_PER_PAGE = 4 * 1024 * 1024;
/** How much is examined before other work has its turn: this thread also runs consensus. */
const BYTES_PER_TURN = 32 * 1024;

const UNREADABLE: BuildResult = { kind: 'target', label: '', state: 'incomplete', text: 'an event cannot be read' };

/** One page of the results in the stored events of a build. */
export async function resultsPage(
  blobs: Pick<ServedBlobs, 'open'>,
  { events, filtered }: Invocation,
  query: ResultQuery,
): Promise<Page<BuildResult>> {
  const harmless = filtered === true ? (event: Uint8Array): Uint8Array => event : harmlessEvent([]);
  const from = Number(query.cursor ?? 0);
  const items: BuildResult[] = [];
  let [end, characters] = [0, 0];
  for (const { blob, bytes } of events.packs) {
    const start = end;
    end += bytes;
    if (end <= from) continue;
    if (start - from >= BYTES_PER_PAGE) return { items, nextCursor: String(start) };
    const { stream } = await blobs.open(parseName(blob)).catch(throwGone('the event log of this build'));
    // A blob is read from its beginning, so that no cursor can make a part of an event pass for an event.
    for await (const [offset, event] of eventsIn(await concat(stream), from - start)) {
      const result = toBuildResult(event && harmless(event));
      if (result === null || !matches(result, query)) continue;
      // Bazel reports a target that fails by itself twice: as the failure and as its cause.
      if (result.state === 'failed' && isDeepStrictEqual(result, items.at(-1))) continue;
      const isFull = items.length === query.limit || characters >= LIMITS.listCharacters;
      if (isFull) return { items, nextCursor: String(start + offset) };
      items.push(result);
      characters += JSON.stringify(result).length;
    }
  }
  return { items, nextCursor: null };
}

/** The events that begin at `from` or later, with their offsets. Null: the blob ends inside an event. */
async function* eventsIn(blob: Uint8Array, from: number): AsyncGenerator<readonly [number, Uint8Array | null], void> {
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
