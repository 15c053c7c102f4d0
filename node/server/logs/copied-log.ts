import { appendFile, mkdir, rm, stat, writeFile } from 'node:fs/promises';
import { errorCode } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import {
  type AttemptLayout,
  FILE_MODE,
  OWN_FOLDER_MODE,
  type AttemptKey,
} from '../../platform/attempts/attempt-layout.ts';
import { formatMark } from '../../platform/attempts/output-times.ts';
import type { LogOffsets, LogPiece } from '../../runner/index.ts';

/**
 * The minimum gap between two recorded timestamps, as a fraction of the time since the first one. The gap grows with
 * the age of the log, which keeps the number of timestamps small.
 */
const TIMES_APART = 1 / 2048;
/**
 * The maximum number of recorded timestamps. Genuine ones never reach this limit, but a sender can forge timestamps.
 */
const TIMES_MAX = 65_536;

/** A partial or complete copy of a log from another machine, in the same file layout. */
export class CopiedLog implements AttemptKey {
  readonly job: AttemptKey['job'];
  readonly attempt: number;
  readonly #layout: AttemptLayout;
  #firstAt: Timestamp | null = null;
  #lastAt: Timestamp = 0;
  #times = 0;
  #sizes: LogOffsets = { stdout: 0, stderr: 0 };

  constructor({ job, attempt }: AttemptKey, layout: AttemptLayout) {
    this.job = job;
    this.attempt = attempt;
    this.#layout = layout;
  }

  /**
   * Reads the sizes of what an earlier process of this node copied.
   * @throws a system error
   */
  async find(): Promise<void> {
    this.#sizes = { stdout: await sizeOf(this.#layout.stdout), stderr: await sizeOf(this.#layout.stderr) };
  }

  /** The number of bytes that are copied of each output, which is where copying continues. */
  get from(): LogOffsets {
    return this.#sizes;
  }

  get bytes(): number {
    return this.#sizes.stdout + this.#sizes.stderr;
  }

  /**
   * Appends a piece to its output. A piece that does not continue the output replaces it.
   * @throws a system error
   */
  async add({ stream, at, data, offset }: LogPiece): Promise<void> {
    if (this.bytes === 0) await mkdir(this.#layout.root, { recursive: true, mode: OWN_FOLDER_MODE });
    const options = { mode: FILE_MODE };
    if (offset === this.#sizes[stream]) {
      await appendFile(this.#layout[stream], data, options);
      this.#sizes = { ...this.#sizes, [stream]: offset + data.length };
    } else {
      // The job truncated the output, so the copy and its recorded times are no longer valid.
      await rm(this.#layout.times, { force: true });
      await writeFile(this.#layout[stream], data, options);
      this.#sizes = { ...this.#sizes, [stream]: data.length };
    }
    const writtenAt = Date.parse(at);
    this.#firstAt ??= writtenAt;
    if (writtenAt - this.#lastAt < (writtenAt - this.#firstAt) * TIMES_APART || this.#times >= TIMES_MAX) return;
    this.#times += 1;
    this.#lastAt = writtenAt;
    await appendFile(this.#layout.times, formatMark({ at: writtenAt, ...this.#sizes }), options);
  }

  async remove(): Promise<void> {
    await rm(this.#layout.root, { recursive: true, force: true });
  }
}

async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return 0;
    throw error;
  }
}
