import { existsSync, readdirSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { errorCode } from '../../../src/base/errors.ts';
import {
  asRoot,
  withAlternatives,
  type Finding,
  moveDataRepair,
  okFinding,
  problemFinding,
  repair,
  warningFinding,
  shellWord,
} from '../report/finding.ts';
import { checkStoredData } from './stored-data.ts';

/** Matches the files of a data folder that contain keys or tokens. */
export const SECRET_FILE = /\.(?:key|token)$|^(?:other-keys|worker|rejoin)\.json$/;

/** Why a file system is unsuitable for a data folder, by the type that `statfs` reports. */
const UNSUITABLE: Readonly<Record<number, string>> = {
  0x01021994: 'in memory (tmpfs), so a restart of the machine loses it',
  0x6969: 'on NFS, where locks and syncs are not reliable',
  0x794c7630: 'in the file system of a container, so it is lost with the container',
};

/** Returns the path if it exists, and otherwise its nearest existing ancestor. */
export function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}

/** Returns the process id of the node or worker that uses the folder, or null if none does. */
export function processUsing(dataDir: string): number | null {
  try {
    const pid = Number.parseInt(readFileSync(join(dataDir, 'lock.pid'), 'utf8'), 10);
    if (!(pid > 0)) return null;
    if (process.platform !== 'linux') return process.kill(pid, 0) ? pid : null;
    // The file outlives a killed process, whose id may have been reused, so the command line is checked too.
    const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
    return ['up', 'dev', 'worker'].some((command) => words.includes(command)) && !words.includes('doctor') ? pid : null;
  } catch {
    // The lock file is missing or unreadable, or its process is gone.
    return null;
  }
}

/**
 * Returns the id of the user who owns the data folder. Returns null if that is the current user, or if there is no
 * folder yet.
 */
export function otherUserOf(dataDir: string): number | null {
  const marks = ['lock', 'format.json'].map((name) => join(dataDir, name));
  // For root, the owner of the folder itself does not count, because root may start a node in any empty folder.
  const path = [...marks, ...(process.getuid?.() === 0 ? [] : [dataDir])].find((one) => existsSync(one));
  if (path === undefined) return null;
  const { uid, mode } = statSync(path);
  // Any user may start a node in an empty folder that others can write to, such as a volume of Kubernetes.
  const isShared = path === dataDir && (mode & 0o022) !== 0;
  return uid === process.getuid?.() || isShared ? null : uid;
}

export function otherUserFinding(dataDir: string, uid: number, start: string): Finding {
  return problemFinding(
    'data',
    `${dataDir} belongs to user ${uid}, not to the current user ${process.getuid?.()}, whose trials say nothing about it`,
    // The repairs do not change the owner, because that would break a node that works.
    withAlternatives(
      repair('if it is the folder of an installed service, check that', asRoot('quorate doctor')),
      repair(
        'run the doctor as that user',
        `sudo -u '#${uid}' ${start.replace(' ', ' doctor ')} … --data ${shellWord(dataDir)}`,
      ),
    ),
  );
}

/**
 * Returns the finding for a data folder that cannot be written.
 * @param error the error with which the creation of the folder for trials failed
 */
export function unwritableFinding(dataDir: string, error: unknown, start: string): Finding {
  const code = errorCode(error) ?? String(error);
  const detail = `cannot write in ${nearestExisting(dataDir)} (${code})`;
  if (code !== 'EACCES') return problemFinding('data', detail, moveDataRepair('a writable disk', start));
  const create = `install -d -m 700 -o ${process.getuid?.()} -g ${process.getgid?.()} ${shellWord(dataDir)}`;
  return problemFinding('data', detail, repair('create the data folder for this user', asRoot(create)));
}

/** Checks the contents, permissions and file system of a data folder in which this user can write. */
export async function checkDataFolder(dataDir: string, start: string): Promise<readonly Finding[]> {
  const found = existsSync(dataDir) ? [...(await checkStoredData(dataDir, start)), ...exposedSecrets(dataDir)] : [];
  const unsuitable = UNSUITABLE[statfsSync(nearestExisting(dataDir)).type];
  // Only a node gets this warning, because a worker stores nothing that it cannot fetch again.
  if (unsuitable !== undefined && start === 'quorate up') {
    const remedy = moveDataRepair('a local disk or volume', start);
    found.push(warningFinding('data', `${dataDir} is ${unsuitable}`, remedy));
  }
  return found.length > 0
    ? found
    : [okFinding('data', `${dataDir} ${existsSync(dataDir) ? 'is writable' : 'can be created'}`)];
}

function exposedSecrets(dataDir: string): Finding[] {
  if ((statSync(dataDir).mode & 0o001) === 0) return [];
  const files = readdirSync(dataDir)
    .filter((name) => SECRET_FILE.test(name))
    .map((name) => join(dataDir, name))
    .filter((path) => (statSync(path).mode & 0o004) !== 0);
  if (files.length === 0) return [];
  const remedy = repair('keep them private', `chmod 600 ${files.map(shellWord).join(' ')}`);
  return [problemFinding('data', `every user of this machine can read ${files.join(', ')}`, remedy)];
}
