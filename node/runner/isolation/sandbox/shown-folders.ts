import { lstatSync, realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname } from 'node:path';

/** The programs of a machine. */
const PROGRAMS = ['/bin', '/sbin', '/lib', '/lib32', '/lib64', '/libx32', '/usr', '/nix', '/gnu'];
/** Their settings, among which are keys and tokens. */
const SETTINGS = ['/etc', '/usr/etc', '/usr/local/etc'];
/** Applications keep both in one folder there. */
const APPLICATIONS = '/opt';

/**
 * `node`: sandboxes have the user of the node, which is not root, so permissions do not protect what only that user may
 * read.
 */
export type SandboxUser = 'node' | 'other';

/** How a sandbox sees a folder of its machine. */
export interface ShownFolder {
  readonly path: string;
  /** `copy`: only what every user may read. `link`: it is a symbolic link, as on the machine. */
  readonly as: 'itself' | 'copy' | 'link' | 'empty';
}

export interface ShownFoldersOptions {
  readonly user: SandboxUser;
  /** The data folder of the node. */
  readonly dataDir: string;
  /** Those that the operator has added. */
  readonly added: readonly string[];
}

/** The folders of which sandboxes with the user of the node get a copy. */
export function settingsFolders(): readonly string[] {
  return SETTINGS.filter((path) => lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true);
}

/**
 * The list of what a sandbox sees of its machine, parents first. Everything else, such as /home, /var, /srv and /run,
 * does not exist for it.
 * @throws a system error
 */
export function shownFolders({ user, dataDir, added }: ShownFoldersOptions): readonly ShownFolder[] {
  const system = [...PROGRAMS, ...(user === 'other' ? ['/etc', APPLICATIONS] : [])].flatMap((path): ShownFolder[] => {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    return stats === undefined ? [] : [{ path, as: stats.isSymbolicLink() ? 'link' : 'itself' }];
  });
  if (user === 'node') system.push(...settingsFolders().map((path) => ({ path, as: 'copy' as const })));
  const further = [...new Set(added)]
    .filter((path) => realPath(path) !== null && !system.some((folder) => isWithin(path, folder.path)))
    .filter((path, _, all) => !all.some((other) => other !== path && isWithin(path, other)))
    .map((path) => ({ path, as: 'itself' as const }));
  const shown = [...system, ...further];
  const closed = [dataDir, ...ownHome().filter((home) => !added.includes(home))].flatMap((path) =>
    pathsInside(shown, path),
  );
  const empty = [...new Set(closed)].map((path) => ({ path, as: 'empty' as const }));
  return [...shown, ...empty].toSorted((one, other) => one.path.length - other.path.length);
}

/** How a sandbox gets a file of the machine, under whatever path; null if it does not. */
export function howShown(folders: readonly ShownFolder[], file: string): 'itself' | 'copy' | null {
  const ways = pathsInside(folders, file).map((path) => folders.findLast((folder) => isWithin(path, folder.path))?.as);
  return ways.includes('itself') ? 'itself' : ways.includes('copy') ? 'copy' : null;
}

export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

/** Where a path of the machine is in a sandbox. A shown folder may be a link to one that contains it. */
function pathsInside(folders: readonly ShownFolder[], path: string): readonly string[] {
  const real = realPath(path);
  return folders.flatMap((folder) => {
    const source = folder.as === 'itself' || folder.as === 'copy' ? realPath(folder.path) : null;
    return real !== null && source !== null && isWithin(real, source) ? [folder.path + real.slice(source.length)] : [];
  });
}

/** Null if it does not exist for this process. */
function realPath(path: string): string | null {
  try {
    return realpathSync.native(path);
  } catch {
    return null;
  }
}

/** The home folder of this user, unless it is a folder of the system, as for `bin`. A user without a name has none. */
function ownHome(): readonly string[] {
  try {
    const home = homedir();
    return statSync(home).uid === process.getuid?.() && dirname(home) !== '/' ? [home] : [];
  } catch {
    return [];
  }
}
