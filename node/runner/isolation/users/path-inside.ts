import { lstatSync, readlinkSync, type Stats } from 'node:fs';
import { errorCode } from '../../../../src/base/errors.ts';

const LINKS_MAX = 40;

/** A root file system, such as an image, given as one folder or as the layers of an overlay. */
export interface RootFileSystem {
  /** The root of the system, or the folders that an overlay would merge, the topmost first. */
  readonly layers: readonly string[];
  /** Returns whether a folder hides the same one in lower layers. By default none does. */
  readonly isOpaque?: (folder: string) => boolean;
}

type Entry =
  | { readonly kind: 'folder'; readonly parts: readonly string[] }
  | { readonly kind: 'link' | 'other'; readonly path: string };

/**
 * Resolves a path inside a root file system to a path on the host. It follows symbolic links as a process inside would.
 * @throws a system error
 */
export function resolveToHostPath({ layers, isOpaque = () => false }: RootFileSystem, path: string): string {
  let rest = path.split('/');
  /** The folders on the way, each with its parts in the layers. */
  let above: (readonly string[])[] = [layers];
  for (let links = 0; rest.length > 0;) {
    const [part = '', ...more] = rest;
    rest = more;
    if (part === '' || part === '.') continue;
    if (part === '..') {
      if (above.length > 1) above.pop();
      continue;
    }
    const entry = find(above.at(-1) ?? [], part, isOpaque);
    if (entry.kind === 'folder') above.push(entry.parts);
    else if (entry.kind === 'link') {
      links += 1;
      if (links > LINKS_MAX) throw Object.assign(new Error(`too many links: ${path}`), { code: 'ELOOP' });
      const target = readlinkSync(entry.path);
      if (target.startsWith('/')) above = [layers];
      rest = [...target.split('/'), ...rest];
    } else if (rest.every((other) => other === '')) return entry.path;
    else throw Object.assign(new Error(`no folder: ${path}`), { code: 'ENOTDIR' });
  }
  return above.at(-1)?.[0] ?? '';
}

export function isMissing(system: RootFileSystem, path: string): boolean {
  try {
    resolveToHostPath(system, path);
    return false;
  } catch (error) {
    // Without root, another user's folder may be unreadable. It counts as present, so that no empty volume hides it.
    return errorCode(error) === 'ENOENT';
  }
}

function find(folders: readonly string[], name: string, isOpaque: (folder: string) => boolean): Entry {
  const parts: string[] = [];
  for (const folder of folders) {
    const path = `${folder}/${name}`;
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined) continue;
    if (!stats.isDirectory()) {
      if (parts.length > 0 || isWhiteout(stats)) break;
      return { kind: stats.isSymbolicLink() ? 'link' : 'other', path };
    }
    parts.push(path);
    if (isOpaque(path)) break;
  }
  if (parts.length === 0) throw Object.assign(new Error(`no such file: ${name}`), { code: 'ENOENT' });
  return { kind: 'folder', parts };
}

/** Returns whether an entry marks a removal, which an upper layer does with a device that has the number 0. */
function isWhiteout(stats: Stats): boolean {
  return stats.isCharacterDevice() && stats.rdev === 0;
}
