import { assert } from '../../../../src/base/errors.ts';
import type { Libc } from '../../system/libc.ts';

type SpawnArguments = Parameters<Libc['spawn']>;

const STATES = { idle: 0, requested: 1, closed: 2 } as const;
/** The positions among the 32-bit numbers. The arguments follow them. */
const STATE = 0;
const RESULT = 1;
const HEADER_BYTES = 8;
const ARGUMENTS = 6;
/** Starting a process takes a millisecond, so a thread that needs this long has died. */
const ANSWER_MS = 120_000;

/**
 * Shared memory through which one thread asks another to call `posix_spawn`, and waits for the result. The arguments
 * are addresses, which are valid in both threads.
 */
export class SpawnSlot {
  readonly memory: SharedArrayBuffer;
  readonly #header: Int32Array<SharedArrayBuffer>;
  readonly #arguments: BigUint64Array;

  constructor(memory = new SharedArrayBuffer(HEADER_BYTES + 8 * ARGUMENTS)) {
    this.memory = memory;
    this.#header = new Int32Array(memory, 0, 2);
    this.#arguments = new BigUint64Array(memory, HEADER_BYTES, ARGUMENTS);
  }

  get isClosed(): boolean {
    return Atomics.load(this.#header, STATE) === STATES.closed;
  }

  /**
   * Blocks until the other thread has made the call, and returns its result.
   * @param wake makes the other thread call `answer`
   */
  request(args: SpawnArguments, wake: () => void): number {
    this.#arguments.set(args);
    Atomics.store(this.#header, STATE, STATES.requested);
    wake();
    while (Atomics.load(this.#header, STATE) === STATES.requested) {
      const waited = Atomics.wait(this.#header, STATE, STATES.requested, ANSWER_MS);
      assert(waited !== 'timed-out', 'the thread that starts processes answers');
    }
    return Atomics.load(this.#header, RESULT);
  }

  /** Makes the requested call, if there is one. */
  answer(spawn: Libc['spawn']): void {
    if (Atomics.load(this.#header, STATE) !== STATES.requested) return;
    const [path = 0n, actions = 0n, attributes = 0n, argv = 0n, env = 0n, pid = 0n] = this.#arguments;
    Atomics.store(this.#header, RESULT, spawn(path, actions, attributes, argv, env, pid));
    Atomics.store(this.#header, STATE, STATES.idle);
    Atomics.notify(this.#header, STATE);
  }

  close(): void {
    Atomics.store(this.#header, STATE, STATES.closed);
  }
}
