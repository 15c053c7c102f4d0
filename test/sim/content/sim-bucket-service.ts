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
/** What a bucket that lies does to a write that it acknowledges. */
export const LIES = ['dropped writes', 'truncated writes', 'delayed writes'] as const;
type Mishap = (typeof MISHAPS)[number] | (typeof LIES)[number];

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

export interface ServiceHooks {
  readonly onDeleted: (key: string) => void;
  /** Called for a write that was acknowledged, but not stored whole at once. */
  readonly onLie: (key: string) => void;
}

const REQUEST_MS = 30;
const SLOW_MS = 15_000;
const TIMEOUT_MS = 4000;
const LATE_MS = 60_000;

/** An object storage whose requests take virtual time and meet its present trouble. */
export class SimBucketService {
  /** The cluster's bucket, and during a move the previous one. */
  memory = new MemoryBucket();
  previous: MemoryBucket | null = null;
  /** Every object as it was sent, whatever has become of it. */
  readonly sent = new Map<string, Uint8Array>();
  /** When a request was last slow or failed, by the clock of the loop. */
  troubledAt = Number.NEGATIVE_INFINITY;
  trouble: Trouble | null = null;
  readonly #world: World;
  readonly #hooks: ServiceHooks;

  constructor(world: World, hooks: ServiceHooks) {
    this.#world = world;
    this.#hooks = hooks;
  }

  targetOf(caller: Caller, memory: MemoryBucket, signal = new AbortController().signal): StorageTarget {
    const direct = memory.target();
    const send = async <Answer>(what: string, effect: (mishap: Mishap | null) => Promise<Answer>): Promise<Answer> => {
      signal.throwIfAborted();
      return await abortable(this.#exchange(caller, what, effect), signal);
    };
    return {
      name: direct.name,
      until: (other) => this.targetOf(caller, memory, AbortSignal.any([signal, other])),
      put: async (key, content) => {
        const bytes = content instanceof Uint8Array ? content : await concat(content);
        await send(`put ${key}`, async (mishap) => this.#store(memory, key, bytes, mishap));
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
      delete: (key) => send(`delete ${key}`, () => direct.delete(key).then(() => this.#hooks.onDeleted(key))),
      removeUnfinished: (prefix, names) => send(`clean ${prefix}`, () => direct.removeUnfinished(prefix, names)),
    };
  }

  #store({ objects }: MemoryBucket, key: string, bytes: Uint8Array, mishap: Mishap | null): void {
    const { loop, chance } = this.#world;
    this.sent.set(key, bytes);
    // A deletion pause that the bucket drops protects nothing, and no design could change that.
    if (!LIES.some((lie) => lie === mishap) || key.includes('/hold-')) return void objects.set(key, bytes);
    this.#hooks.onLie(key);
    if (mishap === 'truncated writes') objects.set(key, bytes.slice(0, chance.below(bytes.length)));
    if (mishap === 'delayed writes') loop.in(chance.between(0, SLOW_MS), null, () => objects.set(key, bytes));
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
    if (MISHAPS.some((one) => one === mishap)) this.troubledAt = loop.now;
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
    return singleChunk(
      intact.length === 0 || chance.happens(0.5) ? intact.slice(0, at) : intact.with(at, (intact[at] ?? 0) ^ 1),
    );
  }
}
