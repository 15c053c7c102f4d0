import { existsSync, statSync, watch } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import {
  attemptLayout,
  isAttemptKey,
  runnerLayout,
  runnerRoot,
  type AttemptKey,
  type AttemptLayout,
} from '../../platform/attempts/attempt-layout.ts';
import { readMarks, type OutputStream } from '../../platform/attempts/output-times.ts';
import { type OutputExtent, type OutputPart, partsInOrder } from '../../platform/attempts/parts-in-order.ts';
import {
  isInSilentList,
  type LogOffsets,
  type LogPiece,
  type AttemptLogQuery,
  type LogReader,
} from '../../runner/index.ts';

const CHUNK_BYTES = 64 * 1024;
/** Poll interval on systems that do not report file changes. */
const POLL_MS = 50;
/** The poll interval on systems that report file changes, in case a change is missed. */
const WATCHED_POLL_MS = 1_000;

export interface LogReaderOptions {
  /** The size at which the runner truncates outputs. */
  readonly logBytes?: number;
}

export function createLogReader(dataDir: string, { logBytes = LIMITS.logBytes }: LogReaderOptions = {}): LogReader {
  const { attempts, silentList } = runnerLayout(runnerRoot(resolve(dataDir)));
  /** Returns null for an attempt that left no output. */
  function find(key: AttemptKey): AttemptLayout | null {
    if (!isAttemptKey(key)) throw new Fault('logUnavailable', 'this is not a valid name of an attempt');
    const layout = attemptLayout(attempts, key);
    if (existsSync(layout.root)) return layout;
    if (isInSilentList(silentList, key)) return null;
    throw new Fault('logUnavailable', `this machine has no output of attempt ${key.attempt}`);
  }
  return {
    read(key, query, signal) {
      const layout = find(key);
      return layout === null ? readNothing() : readLog(layout, query, { signal, logBytes });
    },
    sizes(key) {
      const layout = attemptLayout(attempts, key);
      const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
      return { stdout: Math.min(sizeOf(layout.stdout), logBytes), stderr: Math.min(sizeOf(layout.stderr), logBytes) };
    },
    async tail(key, lines) {
      const layout = find(key);
      return layout === null ? { stdout: 0, stderr: 0 } : await findTails(layout, lines, logBytes);
    },
  };
}

async function* readNothing(): AsyncGenerator<LogPiece, void> {}

async function findTails(layout: AttemptLayout, lines: number, logBytes: number): Promise<LogOffsets> {
  const offsets = { stdout: 0, stderr: 0 };
  for (const stream of ['stdout', 'stderr'] as const) {
    const file = new OutputFile(layout[stream], stream, { limit: logBytes, offset: 0 });
    try {
      offsets[stream] = await file.seek(lines);
    } finally {
      await file.close();
    }
  }
  return offsets;
}

const BEGINNING: LogOffsets = { stdout: 0, stderr: 0 };

interface ReadOptions {
  readonly signal: AbortSignal;
  readonly logBytes: number;
}

/**
 * Yields the output of an attempt. With both streams, `tail` counts the lines of each stream, because their order is
 * known only approximately.
 */
async function* readLog(
  layout: AttemptLayout,
  query: AttemptLogQuery,
  options: ReadOptions,
): AsyncGenerator<LogPiece, void> {
  const { signal, logBytes: limit } = options;
  const { tail, from = BEGINNING } = query;
  const streams: OutputStream[] = query.stream === 'both' ? ['stdout', 'stderr'] : [query.stream];
  const files = new Map(
    streams.map((stream) => [stream, new OutputFile(layout[stream], stream, { limit, offset: from[stream] })]),
  );
  const changes = query.follow ? new Changes(layout.root, signal) : null;
  try {
    if (tail !== null && query.from === undefined) for (const file of files.values()) await file.seek(tail);
    // The timestamps (`marks`) interleave only the output that was written before now. New output is read as it
    // arrives.
    const offsetOf = (stream: OutputStream): number => files.get(stream)?.offset ?? Infinity;
    const begin = { stdout: offsetOf('stdout'), stderr: offsetOf('stderr') };
    for (let marks = await readMarks(layout.times, begin); ; marks = []) {
      // This is checked before reading, so that everything written before the end is still read.
      const ended = hasEnded(layout);
      const extents = await Promise.all(Array.from(files.values(), (file) => file.unread()));
      for (const part of partsInOrder(extents, marks)) yield* files.get(part.stream)?.read(part, signal) ?? [];
      if (signal.aborted || changes === null || ended) return;
      await changes.next();
    }
  } finally {
    changes?.close();
    for (const file of files.values()) await file.close();
  }
}

function hasEnded(layout: AttemptLayout): boolean {
  const isComplete = existsSync(layout.outcome) && !existsSync(layout.logOpenMarker);
  return isComplete || existsSync(layout.forgotten) || !existsSync(layout.root);
}

class OutputFile {
  readonly #path: string;
  readonly #stream: OutputStream;
  readonly #limit: number;
  #handle: FileHandle | null = null;
  #offset: number;

  constructor(path: string, stream: OutputStream, options: { readonly limit: number; readonly offset: number }) {
    this.#path = path;
    this.#stream = stream;
    this.#limit = options.limit;
    this.#offset = options.offset;
  }

  /** The offset of the next read. */
  get offset(): number {
    return this.#offset;
  }

  /** Moves the offset to the start of the last lines, and returns the new offset. */
  async seek(lines: number): Promise<number> {
    const { size } = await this.unread();
    const handle = this.#handle;
    if (handle !== null) this.#offset = await findTail((start, end) => readRange(handle, start, end), size, lines);
    return this.#offset;
  }

  /** Returns the range that is written but not read yet. */
  async unread(): Promise<OutputExtent> {
    const { size, writtenAt } = await this.#stat();
    // The job truncated the file, as `> /dev/stdout` does: everything in it is new.
    if (size < this.#offset) this.#offset = 0;
    return { stream: this.#stream, from: this.#offset, size, writtenAt };
  }

  async *read({ end, at }: OutputPart, signal: AbortSignal): AsyncGenerator<LogPiece, void> {
    const writtenAt = new Date(at).toISOString();
    while (this.#offset < end && !signal.aborted && this.#handle !== null) {
      const offset = this.#offset;
      const data = await readRange(this.#handle, offset, Math.min(end, offset + CHUNK_BYTES));
      if (data.length === 0 || (await this.#isReused())) return;
      this.#offset += data.length;
      yield { stream: this.#stream, at: writtenAt, data, offset };
    }
  }

  async close(): Promise<void> {
    await this.#handle?.close();
  }

  /**
   * Whether the attempt has ended without output and its file is reused by another attempt. This is checked after each
   * read, so that output of the other attempt is never returned. A file that was deleted after its retention time has
   * no links left.
   */
  async #isReused(): Promise<boolean> {
    return !existsSync(this.#path) && (await this.#handle?.stat())?.nlink !== 0;
  }

  /** Returns the size and the time of the last write. Both are 0 for a job that never started, which has no file. */
  async #stat(): Promise<{ readonly size: number; readonly writtenAt: Timestamp }> {
    try {
      this.#handle ??= await open(this.#path, 'r');
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return { size: 0, writtenAt: 0 };
      throw new Fault('diskFailed', 'the output cannot be opened', { cause: error });
    }
    const { size, mtimeMs } = await this.#handle.stat();
    return { size: Math.min(size, this.#limit), writtenAt: mtimeMs };
  }
}

async function readRange(file: FileHandle, start: number, end: number): Promise<Uint8Array> {
  const buffer = Buffer.allocUnsafe(end - start);
  const { bytesRead } = await file.read(buffer, 0, buffer.length, start);
  return buffer.subarray(0, bytesRead);
}

/** Waits for a change in a folder, for the poll interval or for the abort. */
class Changes {
  readonly #watcher: ReturnType<typeof watch> | null;
  readonly #signal: AbortSignal;
  #changed = false;
  #wake: (() => void) | null = null;

  constructor(folder: string, signal: AbortSignal) {
    this.#signal = signal;
    this.#watcher = this.#watch(folder);
    signal.addEventListener('abort', this.#onChange);
  }

  async next(): Promise<void> {
    if (!this.#changed && !this.#signal.aborted) {
      const woken = new Promise<void>((resolve) => (this.#wake = resolve));
      await withTimeout(woken, this.#watcher === null ? POLL_MS : WATCHED_POLL_MS);
      this.#wake = null;
    }
    this.#changed = false;
  }

  close(): void {
    this.#watcher?.close();
    this.#signal.removeEventListener('abort', this.#onChange);
  }

  readonly #onChange = (): void => {
    this.#changed = true;
    this.#wake?.();
  };

  /** Returns null if the system cannot watch the files of a folder or has no watches left. */
  #watch(folder: string): ReturnType<typeof watch> | null {
    if (process.platform !== 'linux') return null;
    try {
      const watcher = watch(folder, { persistent: false }, this.#onChange);
      watcher.on('error', () => watcher.close());
      return watcher;
    } catch {
      // Without a watcher, `next` polls at the shorter interval.
      return null;
    }
  }
}

const BLOCK_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

/** Reads the bytes from `start` up to, but not including, `end`; fewer at the end of the file. */
export type ReadRange = (start: number, end: number) => Promise<Uint8Array>;

/**
 * Returns the offset of the last `lines` lines in the first `size` bytes. An unfinished line at the end counts as a
 * line.
 */
export async function findTail(read: ReadRange, size: number, lines: number): Promise<number> {
  if (lines <= 0) return size;
  let left = lines;
  for (let end = size; end > 0;) {
    const start = Math.max(0, end - BLOCK_BYTES);
    const block = await read(start, end);
    for (let at = block.length - 1; at >= 0; at--) {
      // The newline at the very end finishes the last line; it does not begin one.
      if (block[at] !== NEWLINE || start + at === size - 1) continue;
      left -= 1;
      if (left === 0) return start + at + 1;
    }
    end = start;
  }
  return 0;
}
