import type { OutputStream } from '../../../platform/attempts/output-times.ts';
import type { LineBlock } from './line-index.ts';
import { lineEnds } from './line-text.ts';
import type { AttemptLog } from './log-service.ts';

/** How much is read from the log at once. */
const WINDOW_BYTES = 1024 * 1024;

/** Thrown when a log no longer matches its index, because the job has truncated its output, as `> /dev/stdout` does. */
export class ChangedLog extends Error {}

/**
 * Reads consecutive blocks, which may be in reverse order.
 * @throws ChangedLog
 */
export async function* readBlocks(
  log: AttemptLog,
  blocks: readonly LineBlock[],
): AsyncGenerator<readonly [LineBlock, Buffer], void> {
  for (const window of windowsOf(blocks)) {
    const parts = { stdout: await readPart(log, 'stdout', window), stderr: await readPart(log, 'stderr', window) };
    for (const block of window) {
      const { start, bytes } = parts[block.stream];
      yield [block, block.bytes ?? bytes.subarray(block.start - start, block.end - start)];
    }
  }
}

/**
 * Returns a function that decodes a line of the block by its number.
 * @throws ChangedLog
 */
export function linesOf({ firstLine, lines }: LineBlock, bytes: Buffer): (line: number) => string {
  const ends = lineEnds(bytes);
  if (ends.at(-1) !== bytes.length) ends.push(bytes.length);
  if (ends.length !== lines) throw new ChangedLog();
  return (line) => bytes.toString('utf8', ends[line - firstLine - 1], ends[line - firstLine]);
}

function* windowsOf(blocks: readonly LineBlock[]): Generator<readonly LineBlock[], void> {
  let window: LineBlock[] = [];
  let bytes = 0;
  for (const block of blocks) {
    window.push(block);
    bytes += block.end - block.start;
    if (bytes < WINDOW_BYTES) continue;
    yield window;
    window = [];
    bytes = 0;
  }
  yield window;
}

async function readPart(
  log: AttemptLog,
  stream: OutputStream,
  window: readonly LineBlock[],
): Promise<{ readonly start: number; readonly bytes: Buffer }> {
  const stored = window.filter((block) => block.stream === stream && block.bytes === undefined);
  const first = stored[0];
  const last = stored.at(-1);
  if (first === undefined || last === undefined) return { start: 0, bytes: Buffer.alloc(0) };
  const start = Math.min(first.start, last.start);
  const end = Math.max(first.end, last.end);
  const pieces: Uint8Array[] = [];
  let at = start;
  for await (const { offset, data } of log.read(stream, {
    from: { stdout: 0, stderr: 0, [stream]: start },
    maxBytes: end - start,
  })) {
    if (offset !== at) break;
    pieces.push(data);
    at += data.length;
    if (at >= end) return { start, bytes: Buffer.concat(pieces) };
  }
  throw new ChangedLog();
}
