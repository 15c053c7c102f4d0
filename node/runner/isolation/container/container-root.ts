import { type DiskUnit, diskUsage } from '../../../platform/fs/disk-room.ts';
import type { ProcessLauncher } from '../../launch/launcher.ts';
import { createRunHelper, type RunHelper } from '../../launch/run-helper.ts';
import { chooseMakeInputPipe, chooseMakePipe } from '../../system/make-pipe.ts';
import { createMakeMemoryFile, type MakeMemoryFile } from '../../system/memory-file.ts';
import { type HolderDependencies, startHolder } from '../network/namespace-holder.ts';
import { type StartNamespaceHolder, openUserNamespace, type UserNamespace } from '../users/user-namespace.ts';

/** The means by which a runner process without root acts as root of the user namespace of its containers. */
export interface ContainerRoot extends UserNamespace {
  readonly runHelper: RunHelper;
  readonly makeMemoryFile: MakeMemoryFile;
}

/**
 * Opens the user namespace of containers.
 * @returns null if this process is root itself, or a string that describes what is missing
 */
export async function openContainerRoot(launcher: ProcessLauncher): Promise<ContainerRoot | string | null> {
  if (process.getuid?.() === 0) return null;
  if (process.platform !== 'linux' || launcher.name !== 'posixSpawn') return 'they need Linux on x86-64 or arm64';
  const makeMemoryFile = await createMakeMemoryFile();
  const makePipe = await chooseMakePipe();
  const makeInputPipe = await chooseMakeInputPipe();
  const found = await openUserNamespace(holdWith({ launcher, makePipe, makeInputPipe, makeMemoryFile }));
  if (typeof found === 'string') return found;
  return { ...found, makeMemoryFile, runHelper: createRunHelper({ launcher, makeMemoryFile }) };
}

function holdWith(dependencies: HolderDependencies): StartNamespaceHolder {
  return (command) =>
    new Promise((resolve, reject) => {
      let isReady = false;
      const end = startHolder(dependencies, () => Promise.resolve(command), {
        ready(pid) {
          isReady = true;
          resolve({ pid, end });
        },
        ended(problem) {
          if (!isReady) end();
          reject(new Error(problem));
        },
      });
    });
}

/**
 * Removes a folder with files of containers.
 * @returns why it failed, or null
 */
export async function removeAsRoot(root: ContainerRoot | string | null, folder: string): Promise<string | null> {
  if (root === null || typeof root === 'string') return root ?? 'root cannot remove it either';
  return (await root.runHelper([...root.within, 'rm', '-rf', '--', folder])).problem;
}

/** The maximum number of unreadable folders that one measurement covers. */
const CLOSED_MAX = 1_000;
/** The script that prints the total size of its arguments in KiB. The timeout limits it on a slow disk. */
const MEASURE = 'timeout 2 du -sk --total -- "$@" | tail -n 1';

/**
 * Measures a folder like `diskUsage`, and includes the bytes in folders that only the users of a container may read.
 */
export async function diskUsageAsRoot(
  root: ContainerRoot | string | null,
  folder: string,
  deadline: number,
  unit: DiskUnit = 'bytes',
): Promise<number> {
  const closed: string[] = [];
  const bytes = await diskUsage(folder, deadline, unit, (path) => closed.push(path));
  if (closed.length === 0 || unit !== 'bytes' || root === null || typeof root === 'string') return bytes;
  const command = ['/bin/sh', '-c', MEASURE, 'sh', ...closed.slice(0, CLOSED_MAX)];
  const { output } = await root.runHelper([...root.within, ...command]);
  return bytes + 1024 * Number(/^(\d+)\ttotal$/m.exec(output)?.[1] ?? 0);
}
