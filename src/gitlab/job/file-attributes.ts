// Trees have no times and no modes of folders, so artifacts and caches come with a list of these (ADR 68).
import { LIMITS } from '../../base/limits.ts';

export interface FileAttributes {
  readonly mtime: Date;
  readonly permissions: number;
}

/** After the name of a folder of artifacts, it names their list. */
export const ATTRIBUTES_SUFFIX = '.attributes';
/** A cache is a single folder, so its list is inside. */
export const CACHE_ATTRIBUTES = '.quorate-attributes';

/** By path. A job has written the list, so look up known paths in it instead of following its own. */
export function parseAttributes(list: Uint8Array): ReadonlyMap<string, FileAttributes> {
  const lines = new TextDecoder().decode(list).matchAll(/(?<![^\n])(-?\d{1,11}) ([0-7]{1,4}) \.\/([^\n]+)/g);
  return new Map(
    lines
      .take(LIMITS.treeEntries)
      .map(([, seconds, mode = '', path = '']) => [
        path,
        { mtime: new Date(Number(seconds) * 1000), permissions: Number.parseInt(mode, 8) & 0o777 },
      ]),
  );
}

export function formatAttributes(byPath: ReadonlyMap<string, FileAttributes>): Uint8Array {
  const lines = Array.from(byPath, ([path, { mtime, permissions }]) =>
    path.includes('\n') ? '' : `${Math.floor(mtime.getTime() / 1000)} ${permissions.toString(8)} ./${path}\n`,
  );
  return new TextEncoder().encode(lines.toSorted().join(''));
}
