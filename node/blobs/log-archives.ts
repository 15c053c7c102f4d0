import { createHash } from 'node:crypto';
import { closeSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { blobName, type Digest, formatName } from '../../src/content/cas/digest.ts';
import type { ArchivedLog } from '../../src/state/index.ts';
import { type AttemptKey, attemptLayout, type AttemptLayout } from '../platform/attempts/attempt-layout.ts';
import { formatMark, type OutputMark, parseMarks } from '../platform/attempts/output-times.ts';
import { type OutputExtent, partsInOrder } from '../platform/attempts/parts-in-order.ts';

/** Archives logs of this machine into blobs, in the blob thread. */
export interface LogArchives {
  /**
   * Archives as many logs as fit into one blob, in the given order. A larger log is archived only when it is requested
   * alone.
   * @param folder the folder in which the runner keeps its attempts
   * @throws Fault `diskFull`, `diskFailed`; Rejection `hashMismatch` when a log is still being written; an Error when
   *   one cannot be read
   */
  storeLogs(folder: string, attempts: readonly AttemptKey[], terms: LogTerms): Promise<LogArchive>;
}

export interface LogTerms {
  /** The project that the archive is charged to. Absent if its logs belong to several projects. */
  readonly project?: string;
  /** How long the archive is kept. */
  readonly retentionMs: number;
}

export interface LogArchive {
  /** The blob as `sha256:…`; null when none of the attempts has output on this node. */
  readonly blob: string | null;
  /** The archived logs, in the order in which they are stored in the blob. */
  readonly logs: readonly ArchivedLog[];
  /** The attempts whose logs are not archived yet. The caller must request them again. */
  readonly left: readonly AttemptKey[];
  /** The attempts whose logs are too large to share an archive. The caller must request each of them alone. */
  readonly large: readonly AttemptKey[];
}

const KIB = 1024;

/** Internal limits for archiving logs into blobs. */
export const STORE_LOGS_LIMITS = {
  /** An archive is closed when it reaches this size; a larger log gets an archive of its own. */
  archiveBytes: 4 * 1024 * KIB,
  /** Outputs up to this size are read once. Larger ones are read twice: for the hash and for the put. */
  bufferedBytes: 16 * KIB,
  /** The number of logs that are archived before the thread yields to other work. */
  logsPerTurn: 64,
} as const;

export type PutArchive = (digest: Digest, bytes: AsyncIterable<Uint8Array>) => Promise<unknown>;

/** Part of an archive: the bytes of a short output, or the path of a long one, which is read when needed. */
type Segment = Uint8Array | { readonly path: string; readonly size: number };

interface FoundLog {
  readonly sizes: Pick<ArchivedLog, 'times' | 'stdout' | 'stderr'>;
  readonly segments: readonly Segment[];
}

const CHUNK_BYTES = 256 * 1024;

/**
 * Implements `LogArchives.storeLogs`. The files are read synchronously, which blocks this thread for a moment but keeps
 * the thread pool free for syncs of the consensus log.
 */
export async function storeLogs(folder: string, attempts: readonly AttemptKey[], put: PutArchive): Promise<LogArchive> {
  const { archiveBytes, logsPerTurn } = STORE_LOGS_LIMITS;
  const logs: ArchivedLog[] = [];
  const large: AttemptKey[] = [];
  const segments: Segment[] = [];
  let size = 0;
  let looked = 0;
  for (const key of attempts) {
    if (size >= archiveBytes) break;
    looked += 1;
    if (looked % logsPerTurn === 0) await nextTurn();
    const found = findLog(attemptLayout(folder, key));
    if (found === null) continue;
    const { times, stdout, stderr } = found.sizes;
    const bytes = times + stdout + stderr;
    if (bytes > archiveBytes && attempts.length > 1) {
      large.push(key);
      continue;
    }
    logs.push({ job: key.job, attempt: key.attempt, ...found.sizes });
    segments.push(...found.segments);
    size += bytes;
  }
  const left = attempts.slice(looked);
  if (logs.length === 0) return { blob: null, logs, left, large };
  const digest = { ...(await hashSegments(segments)), size };
  await put(digest, readSegments(segments));
  return { blob: formatName(digest), logs, left, large };
}

/**
 * Returns the archive of one short log. Returns null if the attempt has no output here, if one of its two streams
 * exceeds `bufferedBytes`, or if the archive exceeds `maxBytes`.
 */
export function readShortLog(
  folder: string,
  key: AttemptKey,
  maxBytes: number,
): (FoundLog['sizes'] & { readonly archive: Buffer }) | null {
  const found = findLog(attemptLayout(folder, key));
  if (found === null || !found.segments.every((segment) => segment instanceof Uint8Array)) return null;
  const archive = Buffer.concat(found.segments);
  return archive.length > maxBytes ? null : { ...found.sizes, archive };
}

/** Returns the log of an attempt, or null if this node has no output of it. */
function findLog(layout: AttemptLayout): FoundLog | null {
  const stdout = measureOutput(layout, 'stdout');
  const stderr = measureOutput(layout, 'stderr');
  if (stdout.size + stderr.size === 0) return null;
  const times = Buffer.from(formatTimes([stdout, stderr], layout));
  const outputs = [stdout, stderr].flatMap((extent) => prepareSegment(layout, extent));
  return {
    sizes: { times: times.length, stdout: stdout.size, stderr: stderr.size },
    segments: [times, ...outputs],
  };
}

function measureOutput(layout: AttemptLayout, stream: OutputExtent['stream']): OutputExtent {
  const stats = statSync(layout[stream], { throwIfNoEntry: false });
  const size = Math.min(stats?.size ?? 0, LIMITS.logBytes);
  return { stream, from: 0, size, writtenAt: Math.floor(stats?.mtimeMs ?? 0) };
}

/**
 * Formats the times at which the output was written. They are archived because the files, and with them their
 * modification times, will be removed.
 */
function formatTimes(extents: readonly OutputExtent[], layout: AttemptLayout): string {
  let text = '';
  let mark: OutputMark = { at: 0, stdout: 0, stderr: 0 };
  for (const { stream, end, at } of partsInOrder(extents, readMarks(layout))) {
    mark = { ...mark, at, [stream]: end };
    text += formatMark(mark);
  }
  return text;
}

function readMarks({ times }: AttemptLayout): readonly OutputMark[] {
  return statSync(times, { throwIfNoEntry: false }) === undefined ? [] : parseMarks(readFileSync(times, 'latin1'));
}

function prepareSegment(layout: AttemptLayout, { stream, size }: OutputExtent): readonly Segment[] {
  if (size === 0) return [];
  const segment = { path: layout[stream], size };
  return [size > STORE_LOGS_LIMITS.bufferedBytes ? segment : Buffer.concat([...readChunks(segment)])];
}

async function hashSegments(segments: readonly Segment[]) {
  const hash = createHash('sha256');
  for await (const bytes of readSegments(segments)) hash.update(bytes);
  return blobName('sha256', hash.digest('hex'));
}

async function* readSegments(segments: readonly Segment[]): AsyncGenerator<Uint8Array, void> {
  for (const segment of segments) {
    if (segment instanceof Uint8Array) {
      yield segment;
      continue;
    }
    for (const chunk of readChunks(segment)) {
      yield chunk;
      await nextTurn();
    }
  }
}

function* readChunks({ path, size }: Exclude<Segment, Uint8Array>): Generator<Uint8Array, void> {
  const fd = openSync(path, 'r');
  try {
    for (let at = 0; at < size;) {
      const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, size - at));
      const bytesRead = readSync(fd, chunk, 0, chunk.length, at);
      if (bytesRead === 0) throw new Rejection('hashMismatch', 'an output was truncated while it was archived');
      at += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
  } finally {
    closeSync(fd);
  }
}
