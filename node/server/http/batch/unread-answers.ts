import { LIMITS } from '../../../../src/base/limits.ts';

/** The bytes that each batch may always buffer, so that clients that do not read cannot block those that do. */
const OWN_BYTES = 2 * 1024 * 1024;

/** The memory that the batches of one node share for answers that their clients have not read yet. */
export class AnswerMemory {
  readonly #limit: number;
  #used = 0;

  constructor(limit: number = LIMITS.batchUnreadBytes) {
    this.#limit = limit;
  }

  get full(): boolean {
    return this.#used >= this.#limit;
  }

  /** @param bytes the number of bytes, which is negative when they are freed */
  use(bytes: number): void {
    this.#used += bytes;
  }
}

/**
 * Counts the answers of one batch that its client has not read yet. They must be buffered, because many clients send
 * everything before they read anything.
 */
export class UnreadAnswers {
  readonly #memory: AnswerMemory;
  #bytes = 0;

  constructor(memory: AnswerMemory) {
    this.#memory = memory;
  }

  /** Whether no more lines should be read, because there is no room for their answers. */
  get full(): boolean {
    return this.#bytes >= OWN_BYTES && this.#memory.full;
  }

  /** @param bytes negative for what the client has read */
  add(bytes: number): void {
    const before = this.#shared();
    this.#bytes += bytes;
    this.#memory.use(this.#shared() - before);
  }

  release(): void {
    this.add(-this.#bytes);
  }

  #shared(): number {
    return Math.max(0, this.#bytes - OWN_BYTES);
  }
}
