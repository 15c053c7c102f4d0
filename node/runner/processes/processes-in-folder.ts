import { readFileSync, readlinkSync } from 'node:fs';
import { isInContainer } from './container-processes.ts';

/**
 * Most processes of a job have its folder in their environment or as working directory, unless they deliberately changed
 * both.
 * @param folder that of an attempt, or of all
 */
export function belongsToFolder(pid: number, folder: string): boolean {
  const mark = `QUORATE_OUTPUTS=${folder}/`;
  try {
    if (readlinkSync(`/proc/${pid}/cwd`).startsWith(`${folder}/`)) return true;
    const environment = environmentOf(pid);
    return environment.startsWith(mark) || environment.includes(`\0${mark}`) || isInContainer(pid, folder);
  } catch {
    return false;
  }
}

/** Empty if this process may not read it: users of a container are others to the machine. */
function environmentOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1');
  } catch {
    return '';
  }
}
