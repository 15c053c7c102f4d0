import { existsSync, lstatSync, readFileSync, readlinkSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { runnerRoot } from '../../../platform/attempts/attempt-layout.ts';
import { privatePaths } from './private-paths.ts';
import { resolverInside } from '../network/resolver.ts';

/** What programs need of a machine. Everything else, such as /home, /var, /srv and /run, does not exist in a sandbox. */
const SYSTEM = ['bin', 'sbin', 'lib', 'lib32', 'lib64', 'libx32', 'usr', 'etc', 'opt', 'nix', 'gnu'];
/** Programs adapt to the processors that are described here. */
const PROCESSORS = '/sys/devices/system';
const RESOLVER = '/etc/resolv.conf';

export interface SandboxSystemOptions {
  /** The data folder of the node. */
  readonly dataDir: string;
  /** Whether jobs run as the user of the node, whose permissions then do not protect what only it may read. */
  readonly sharesUser: boolean;
}

export interface SandboxSystem {
  /** The arguments of bwrap. */
  readonly options: readonly string[];
  /** The paths in them that may disappear. bwrap would refuse to start then. */
  readonly needed: readonly string[];
}

/** Lists the system again once a path that was needed is gone. @throws a system error */
export function keepCurrent(list: () => SandboxSystem): () => readonly string[] {
  let system = list();
  return () => {
    if (!system.needed.every((path) => existsSync(path))) system = list();
    return system.options;
  };
}

/**
 * Everything that does not depend on the job: the machine's system, read-only, and its own /proc, /dev and /tmp.
 * @throws a system error
 */
export function sandboxSystem({ dataDir, sharesUser }: SandboxSystemOptions): SandboxSystem {
  const system = SYSTEM.filter((name) => existsSync(`/${name}`)).flatMap((name) => {
    const path = `/${name}`;
    return lstatSync(path).isSymbolicLink() ? ['--symlink', readlinkSync(path), path] : ['--ro-bind', path, path];
  });
  const secret = [dataDir, ...ownHome(), ...(sharesUser ? ['/etc', '/opt'].flatMap(privatePaths) : [])];
  const hidden = secret.filter((path) => isInSystem(path) && existsSync(path));
  const { options: resolverOptions, needed } = resolver(dataDir);
  const options = [
    ...system,
    ...hidden.flatMap(hide),
    ...resolverOptions,
    ...words(`--proc /proc --dir /sys --dir /sys/devices --ro-bind-try ${PROCESSORS} ${PROCESSORS}`),
    ...words(`--dev /dev ${memoryAt('/dev/shm')} ${memoryAt('/tmp')}`),
    ...words('--dir /var --symlink ../tmp /var/tmp --symlink ../run /var/run'),
  ];
  return { options, needed: [...hidden, ...needed] };
}

/** Fixed arguments of bwrap; paths with spaces must not be among them. */
export function words(text: string): readonly string[] {
  return text.split(' ');
}

function memoryAt(path: string): string {
  return `--perms 1777 --size ${LIMITS.sandboxTmpBytes} --tmpfs ${path}`;
}

function isInSystem(path: string): boolean {
  return SYSTEM.some((name) => path.startsWith(`/${name}/`));
}

function hide(path: string): readonly string[] {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return [];
  return stats.isDirectory() ? ['--perms', '0755', '--tmpfs', path] : ['--ro-bind', '/dev/null', path];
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

/** Folders that bwrap makes without being asked are closed to other users than its own. */
export function parentFolders(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === '/' ? [] : [...parentFolders(parent), '--dir', parent];
}

const NOTHING: SandboxSystem = { options: [], needed: [] };

/** The file with the name servers is often a link to a folder that a sandbox does not have. */
function resolver(dataDir: string): SandboxSystem {
  try {
    const path = realpathSync(RESOLVER);
    const changed = resolverInside(readFileSync(path, 'utf8'));
    const parents = isInSystem(path) ? [] : parentFolders(path);
    if (changed === null) {
      return isInSystem(path) ? NOTHING : { options: [...parents, '--ro-bind', path, path], needed: [path] };
    }
    const own = `${runnerRoot(dataDir)}/resolv.conf`;
    writeFileSync(own, changed, { mode: 0o644 });
    return { options: [...parents, '--ro-bind', own, path], needed: [own, path] };
  } catch {
    return NOTHING;
  }
}
