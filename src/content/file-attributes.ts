// Trees store neither modification times nor the modes of folders, so artifacts and caches carry them in a list.
import { LIMITS } from '../base/limits.ts';
import { LineSplitter } from '../base/line-splitter.ts';

export interface FileAttributes {
  readonly mtime: Date;
  readonly permissions: number;
}

/** The suffix that turns the name of a folder of artifacts into the name of its list of attributes. */
export const ATTRIBUTES_SUFFIX = '.attributes';
/** The file name of a cache's list of attributes. A cache is a single folder, so the list is inside it. */
export const CACHE_ATTRIBUTES = '.quorate-attributes';
/** The text that stands for a newline in a path. It is unambiguous, because no path has two slashes in a row. */
export const ESCAPED_NEWLINE = '//n';

const LINE = /^(?:(-?\d{1,11})|(-?\d{1,14})ms) ([0-7]{1,4}) \.\/(.+)$/s;
/** An entry has a line in seconds, and may have one in milliseconds. */
const LINES_MAX = 2 * LIMITS.treeEntries;
const LINE_LENGTH = (ESCAPED_NEWLINE.length + 1) * LIMITS.treePathBytes;

/**
 * Parses a list into the attributes of each path. A job has written the list, so unknown paths and all mode bits but
 * the permissions are ignored.
 */
export async function parseAttributes(
  list: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  known: Pick<ReadonlySet<string>, 'has'>,
): Promise<ReadonlyMap<string, FileAttributes>> {
  const byPath = new Map<string, FileAttributes>();
  const splitter = new LineSplitter({ endings: 'lf', maxLength: LINE_LENGTH });
  let lines = 0;
  for await (const chunk of list) {
    for (const line of splitter.push(chunk)) {
      if (++lines > LINES_MAX) return byPath;
      const [, seconds, ms, mode = '', escaped] = LINE.exec(line) ?? [];
      const path = escaped?.replaceAll(ESCAPED_NEWLINE, '\n');
      if (path === undefined || !known.has(path)) continue;
      const mtime = new Date(ms === undefined ? Number(seconds) * 1000 : Number(ms));
      byPath.set(path, { mtime, permissions: Number.parseInt(mode, 8) & 0o777 });
    }
  }
  return byPath;
}

/**
 * @param precision `milliseconds` adds a second line for each time with a fraction. Shell scripts and earlier versions
 *   ignore those lines
 */
export function formatAttributes(
  byPath: ReadonlyMap<string, FileAttributes>,
  precision: 'seconds' | 'milliseconds' = 'seconds',
): Uint8Array {
  const inSeconds: string[] = [];
  const inMilliseconds: string[] = [];
  for (const [path, { mtime, permissions }] of byPath) {
    const ms = mtime.getTime();
    const rest = `${permissions.toString(8)} ./${path.replaceAll('\n', ESCAPED_NEWLINE)}\n`;
    inSeconds.push(`${Math.floor(ms / 1000)} ${rest}`);
    if (precision === 'milliseconds' && ms % 1000 !== 0) inMilliseconds.push(`${ms}ms ${rest}`);
  }
  return new TextEncoder().encode(inSeconds.concat(inMilliseconds).join(''));
}
