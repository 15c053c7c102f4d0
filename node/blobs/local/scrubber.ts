import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { formatName, parseName } from '../../../src/content/cas/digest.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { verified } from '../bytes/blob-bytes.ts';
import type { BlobLimits } from '../bytes/limits.ts';
import type { LocalStore } from './local-store.ts';

export interface ScrubberDependencies {
  readonly store: LocalStore;
  readonly logger: Logger;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const BATCH = 64;
/** The note of the index that stores the position of the current round. */
const POSITION_NOTE = 'scrub';

/**
 * Reads all blobs repeatedly and slowly, and sets damaged ones aside, because disks lose data. The position of a round
 * is stored, so that it continues after a restart.
 */
export class Scrubber {
  readonly #dependencies: ScrubberDependencies;
  readonly #limits: BlobLimits;
  readonly #stop = new AbortController();
  #scrubbedBytes = 0;

  constructor(dependencies: ScrubberDependencies, limits: BlobLimits) {
    this.#dependencies = dependencies;
    this.#limits = limits;
  }

  /** The number of bytes that were read since the start. */
  get scrubbedBytes(): number {
    return this.#scrubbedBytes;
  }

  /** Runs until `stop` is called. */
  async run(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      try {
        await this.#round();
      } catch (error) {
        if (this.#stop.signal.aborted) return;
        this.#dependencies.logger.warn({ err: error }, 'a scrubbing round failed; it will continue later');
      }
      await this.#pause(this.#limits.scrubPauseMs);
    }
  }

  stop(): void {
    this.#stop.abort();
  }

  async #round(): Promise<void> {
    const { store, now } = this.#dependencies;
    const position = parsePosition(await store.index.note(POSITION_NOTE));
    if (position.at === null && now() - position.since < this.#limits.scrubEveryMs) return;
    const since = position.at === null ? now() : position.since;
    for (let at = position.at; ;) {
      const batch = await store.index.listAfter(at, BATCH);
      if (batch.length === 0) break;
      for (const { name } of batch) {
        if (this.#stop.signal.aborted) return;
        await this.#scrub(name);
        at = name;
      }
      await store.index.setNote(POSITION_NOTE, `${since} ${at === null ? '' : formatName(at)}`);
    }
    await store.index.setNote(POSITION_NOTE, `${since} `);
  }

  async #scrub(name: BlobName): Promise<void> {
    const { store, logger } = this.#dependencies;
    const bytes = await store.readUnchecked(name);
    if (bytes === null) return;
    try {
      for await (const chunk of verified(bytes, name, async () => {})) {
        this.#scrubbedBytes += chunk.length;
        await this.#pause((chunk.length / this.#limits.scrubBytesPerSecond) * 1000);
        if (this.#stop.signal.aborted) return;
      }
    } catch (error) {
      if (!(error instanceof Fault) || isLackOfResources(error)) throw error;
      logger.error({ blob: formatName(name), err: error }, 'a blob on this disk is damaged and was set aside');
      await store.setAside(name);
    }
  }

  async #pause(ms: number): Promise<void> {
    await sleepOrAbort(ms, { signal: this.#stop.signal });
  }
}

/** Returns whether a read has failed for a lack of file descriptors or memory, which says nothing about the blob. */
function isLackOfResources({ cause }: Fault): boolean {
  const code = errorCode(cause);
  return code === 'EMFILE' || code === 'ENFILE' || code === 'ENOMEM';
}

/**
 * Parses the position of a round. `since` is its start in milliseconds since the epoch, and `at` is the last blob that
 * was read, or null between two rounds.
 */
function parsePosition(note: string | null): { readonly since: number; readonly at: BlobName | null } {
  const [since = '0', at = ''] = (note ?? '').split(' ');
  return { since: Number(since), at: at === '' ? null : parseName(at) };
}
