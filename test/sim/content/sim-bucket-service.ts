import { concat } from '../../../node/blobs/bytes/blob-bytes.ts';
import type { StorageTarget } from '../../../node/platform/object-storage/target.ts';
import { singleChunk } from '../../../node/platform/streams/single-chunk.ts';
import { abortable } from '../../../src/async/wait.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { MemoryBucket } from '../../support/bucket/memory-target.ts';
import type { Owner } from '../support/event-loop.ts';
import { delayOf, type World } from './world.ts';

/** What can happen to a request. A late one takes effect long after its sender has given up. */
export const MISHAPS = ['slow', 'throttled', 'gone', 'lost answers', 'late requests', 'damaged answers'] as const;
type Mishap = (typeof MISHAPS)[number];

export interface Trouble {
  readonly mishap: Mishap;
  /** The part of the requests that it affects. */
  readonly part: number;
  /** Null: it affects all members. */
  readonly member: NodeId | null;
}

/** One start of a member. */
export interface Caller {
  readonly id: NodeId;
  readonly process: Owner;
}

const REQUEST_MS = 30;
const SLOW_MS = 15_000;
const TIMEOUT_MS = 4000;
const LATE_MS = 60_000;

/** An object storage whose requests take virtual time and meet its present trouble. */
export class SimBucketService {
  readonly memory = new MemoryBucket();
  trouble: Trouble | null = null;
  readonly #world: World;
  readonly #onDeleted: (key: string) => void;

  constructor(world: World, onDeleted: (key: string) => void) {
    this.#world = world;
    this.#onDeleted = onDeleted;
  }

  targetOf(caller: Caller, signal = new AbortController().signal): StorageTarget {
    const direct = this.memory.target();
    const send = async <Answer>(what: string, effect: (mishap: Mishap | null) => Promise<Answer>): Promise<Answer> => {
      signal.throwIfAborted();
      return await abortable(this.#exchange(caller, what, effect), signal);
    };
    return {
      name: direct.name,
      until: (other) => this.targetOf(caller, AbortSignal.any([signal, other])),
      async put(key, content) {
        const bytes = content instanceof Uint8Array ? content : await concat(content);
        await send(`put ${key}`, () => direct.put(key, bytes));
      },
      create: (key, content) => send(`create ${key}`, () => direct.create(key, content)),
      get: (key, range) =>
        send(`get ${key}`, async (mishap) => {
          const stream = await direct.get(key, range);
          return stream !== null && mishap === 'damaged answers' ? this.#damage(await concat(stream)) : stream;
        }),
      async *list(prefix) {
        yield* await send(`list ${prefix}`, () => Array.fromAsync(direct.list(prefix)));
      },
      delete: (key) => send(`delete ${key}`, () => direct.delete(key).then(() => this.#onDeleted(key))),
      removeUnfinished: (prefix, names) => send(`clean ${prefix}`, () => direct.removeUnfinished(prefix, names)),
    };
  }

  /** A request that was sent takes effect even if its sender has died. */
  #exchange<Answer>(caller: Caller, what: string, effect: (mishap: Mishap | null) => Promise<Answer>): Promise<Answer> {
    const { loop, chance, trace, tally } = this.#world;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    if (caller.process.life === 'dead') return promise;
    const mishap = this.#mishapOf(caller);
    const travelMs = (): number => (mishap === 'slow' ? chance.between(0, SLOW_MS) : delayOf(this.#world, REQUEST_MS));
    const failIn = (ms: number): void =>
      loop.in(ms, caller.process, () => reject(new Fault('peerUnreachable', `the service fails: ${mishap}`)));
    const arriveIn = (ms: number, answer: (result: Answer) => void = () => {}): void =>
      loop.in(ms, null, () => {
        trace.note(`bucket: ${what} of ${caller.id}${mishap === null ? '' : ` (${mishap})`}`);
        effect(mishap).then(answer, (error: unknown) => loop.fail(error));
      });
    tally.add(mishap === null ? 'bucket requests without a fault' : 'bucket requests with a fault');
    if (mishap === 'throttled') failIn(travelMs());
    else if (mishap === 'gone') failIn(TIMEOUT_MS);
    else if (mishap === 'lost answers') arriveIn(travelMs(), () => failIn(travelMs()));
    else if (mishap === 'late requests') {
      failIn(TIMEOUT_MS);
      arriveIn(chance.between(TIMEOUT_MS, LATE_MS));
    } else arriveIn(travelMs(), (answer) => loop.in(travelMs(), caller.process, () => resolve(answer)));
    return promise;
  }

  #mishapOf({ id }: Caller): Mishap | null {
    if (this.trouble === null) return null;
    const { mishap, part, member } = this.trouble;
    return (member ?? id) === id && this.#world.chance.happens(part) ? mishap : null;
  }

  /** Changes one byte of an answer, or cuts it short. */
  #damage(intact: Uint8Array): AsyncIterable<Uint8Array> {
    const { chance } = this.#world;
    const at = chance.below(intact.length);
    return singleChunk(chance.happens(0.5) ? intact.slice(0, at) : intact.with(at, (intact[at] ?? 0) ^ 1));
  }
}
