import { existsSync, mkdirSync, readFileSync, readlinkSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { unreachable } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { runnerRoot } from '../../../platform/attempts/attempt-layout.ts';
import { resolverInside } from '../network/resolver.ts';
import { PublicCopy } from './public-copy.ts';
import {
  howShown,
  isWithin,
  type SandboxUser,
  settingsFolders,
  type ShownFolder,
  shownFolders,
} from './shown-folders.ts';

/** The folder that describes the processors, to which programs adapt. */
const PROCESSORS = '/sys/devices/system';
const RESOLVER = '/etc/resolv.conf';

/** What a sandbox has whatever its job is: folders of the machine, read-only, and its own /proc, /dev and /tmp. */
export interface SandboxSystem {
  /** The arguments of bwrap. */
  readonly options: readonly string[];
  /** Returns whether a file of the machine is in these folders. */
  shows(file: string): boolean;
}

/**
 * Describes the machine as it is now.
 * @param added the folders of `Assignment.sandboxPaths`
 * @throws the errors of `PublicCopy.update`, or a system error
 */
export type DescribeSystem = (added: readonly string[]) => SandboxSystem;

/**
 * Copies the machine's settings if sandboxes need that, and returns the function that describes their system.
 * @param dataDir the data folder of the node
 * @throws the errors of `PublicCopy.make`
 */
export async function openSandboxSystem(user: SandboxUser, dataDir: string): Promise<DescribeSystem> {
  const copy = await PublicCopy.make(
    `${runnerRoot(dataDir)}/sandbox-settings`,
    user === 'node' ? settingsFolders() : [],
  );
  return (added) => {
    copy.update();
    const folders = shownFolders({ user, dataDir, added });
    const shows = (file: string) => howShown(folders, file) !== null;
    const options = [
      ...splitArguments(`--proc /proc --dir /sys --dir /sys/devices --ro-bind-try ${PROCESSORS} ${PROCESSORS}`),
      ...splitArguments(`--dev /dev ${memoryAt('/dev/shm')} ${memoryAt('/tmp')}`),
      ...splitArguments('--dir /var --symlink ../tmp /var/tmp --symlink ../run /var/run'),
      ...folders.flatMap((folder) => mountOptions(folder, folders, copy)),
      ...resolverOptions(dataDir, shows),
    ];
    return { options, shows };
  };
}

function mountOptions({ path, as }: ShownFolder, all: readonly ShownFolder[], copy: PublicCopy): readonly string[] {
  switch (as) {
    case 'link':
      return ['--symlink', readlinkSync(path), path];
    case 'itself':
      return [...parentFolders(path), '--ro-bind', path, path];
    case 'copy': {
      const source = copy.pathOf(path);
      return source === null ? emptyAt(path) : ['--ro-bind', source, path];
    }
    case 'empty': {
      // A copy lacks private folders and is mounted read-only, so the mount point is created in the copy first.
      for (const parent of all.filter((folder) => isWithin(path, folder.path))) {
        const source = copy.pathOf(parent.path);
        if (source !== null) mkdirSync(source + path.slice(parent.path.length), { recursive: true });
      }
      return emptyAt(path);
    }
    default:
      return unreachable(as);
  }
}

function emptyAt(path: string): readonly string[] {
  return ['--perms', '0755', '--tmpfs', path];
}

/** Splits fixed arguments of bwrap at spaces. Paths that may contain spaces must not be among them. */
export function splitArguments(text: string): readonly string[] {
  return text.split(' ');
}

function memoryAt(path: string): string {
  return `--perms 1777 --size ${LIMITS.sandboxTmpBytes} --tmpfs ${path}`;
}

/**
 * Returns the options that create the parents of a path. Folders that bwrap creates implicitly are closed to all users
 * but its own.
 */
export function parentFolders(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === '/' ? [] : [...parentFolders(parent), '--dir', parent];
}

/**
 * Returns the options that provide the resolver file, which is often a link into a folder that a sandbox does not have.
 * @throws a system error if the changed file cannot be written, without which no host name would resolve
 */
function resolverOptions(dataDir: string, shows: SandboxSystem['shows']): readonly string[] {
  const resolver = findResolver();
  if (resolver === null) return [];
  const { path, text } = resolver;
  const changed = resolverInside(text);
  if (changed === null) return shows(path) ? [] : [...parentFolders(path), '--ro-bind', path, path];
  const own = `${runnerRoot(dataDir)}/resolv.conf`;
  if (!existsSync(own) || readFileSync(own, 'utf8') !== changed) writeFileSync(own, changed, { mode: 0o644 });
  return [...parentFolders(path), '--ro-bind', own, path];
}

/** Returns the real path and the text of the machine's resolver file, or null if there is none that can be read. */
function findResolver(): { readonly path: string; readonly text: string } | null {
  try {
    const path = realpathSync.native(RESOLVER);
    return { path, text: readFileSync(path, 'utf8') };
  } catch {
    // The C library also does without a file that cannot be read.
    return null;
  }
}
