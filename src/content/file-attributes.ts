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

const LINE = /^(-?\d{1,11}) ([0-7]{1,4}) \.\/(.+)$/s;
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
      if (++lines > LIMITS.treeEntries) return byPath;
      const [, seconds, mode = '', escaped] = LINE.exec(line) ?? [];
      const path = escaped?.replaceAll(ESCAPED_NEWLINE, '\n');
      if (path === undefined || !known.has(path)) continue;
      byPath.set(path, { mtime: new Date(Number(seconds) * 1000), permissions: Number.parseInt(mode, 8) & 0o777 });
    }
  }
  return byPath;
}

export function formatAttributes(byPath: ReadonlyMap<string, FileAttributes>): Uint8Array {
  const lines = Array.from(
    byPath,
    ([path, { mtime, permissions }]) =>
      `${Math.floor(mtime.getTime() / 1000)} ${permissions.toString(8)} ./${path.replaceAll('\n', ESCAPED_NEWLINE)}\n`,
  );
  return new TextEncoder().encode(lines.join(''));
}
