import { lstatSync, realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname } from 'node:path';

/** The folders with the programs of a machine. */
const PROGRAMS = ['/bin', '/sbin', '/lib', '/lib32', '/lib64', '/libx32', '/usr', '/nix', '/gnu'];
/** The folders with the settings of a machine, among which are keys and tokens. */
const SETTINGS = ['/etc', '/usr/etc', '/usr/local/etc'];
/** The folder in which applications keep their programs and settings together. */
const APPLICATIONS = '/opt';

/**
 * Which user sandboxes have. With `node` it is the user of the node, which is not root, so permissions do not protect
 * that user's private files.
 */
export type SandboxUser = 'node' | 'other';

/** How a sandbox sees a folder of its machine. */
export interface ShownFolder {
  readonly path: string;
  /**
   * With `copy`, the sandbox sees only what every user may read. With `link`, it sees a symbolic link, as on the
   * machine.
   */
  readonly as: 'itself' | 'copy' | 'link' | 'empty';
}

export interface ShownFoldersOptions {
  readonly user: SandboxUser;
  /** The data folder of the node. */
  readonly dataDir: string;
  /** The folders that the operator has added. */
  readonly added: readonly string[];
}

/** Returns the folders of which sandboxes with the user of the node get a copy. */
export function settingsFolders(): readonly string[] {
  return SETTINGS.filter((path) => lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true);
}

/**
 * Returns the folders that a sandbox sees of its machine, parents first. Everything else, such as /home, /var, /srv and
 * /run, does not exist for it.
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

/** Returns how a sandbox sees a file of the machine, under whatever path, or null if it does not. */
export function howShown(folders: readonly ShownFolder[], file: string): 'itself' | 'copy' | null {
  const ways = pathsInside(folders, file).map((path) => folders.findLast((folder) => isWithin(path, folder.path))?.as);
  if (ways.includes('itself')) return 'itself';
  return ways.includes('copy') ? 'copy' : null;
}

export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

/**
 * Returns the paths at which a sandbox sees a path of the machine. A shown folder may be a link to one that contains
 * it.
 */
function pathsInside(folders: readonly ShownFolder[], path: string): readonly string[] {
  const real = realPath(path);
  return folders.flatMap((folder) => {
    const source = folder.as === 'itself' || folder.as === 'copy' ? realPath(folder.path) : null;
    return real !== null && source !== null && isWithin(real, source) ? [folder.path + real.slice(source.length)] : [];
  });
}

/** Resolves the links in a path, or returns null if it does not exist for this process. */
function realPath(path: string): string | null {
  try {
    return realpathSync.native(path);
  } catch {
    // A path that this process cannot reach is not shown to sandboxes either.
    return null;
  }
}

/** Returns the home folder of this user, unless it is a folder of the system, as for the user `bin`. */
function ownHome(): readonly string[] {
  try {
    const home = homedir();
    return statSync(home).uid === process.getuid?.() && dirname(home) !== '/' ? [home] : [];
  } catch {
    // A user without a name has no home folder, and that of another user may not exist.
    return [];
  }
}
