import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import {
  attemptLayout,
  parseAttemptName,
  type RunnerLayout,
  runnerLayout,
} from '../../platform/attempts/attempt-layout.ts';
import { forgetGroups } from '../cgroups/left-groups.ts';
import { readRunnerFile } from '../folders/runner-file.ts';
import { isAlive } from '../processes/process-identity.ts';

/**
 * Removes the references to the original's runner process, jobs and control groups from a copied data folder. On the
 * machine of the original, the user of the copy would otherwise take over or kill those processes.
 * @returns whether the folder is such a copy
 * @throws a system error
 */
export function disownCopiedRunner({ root, lockFile, attempts }: RunnerLayout): boolean {
  const runner = readRunnerFile(lockFile);
  if (runner === null || !isAlive(runner) || !worksElsewhere(runner.pid, root)) return false;
  forgetGroups(root);
  for (const name of existsSync(attempts) ? readdirSync(attempts) : []) {
    const key = parseAttemptName(name);
    if (key !== null) rmSync(attemptLayout(attempts, key).meta, { force: true });
  }
  // The lock file is removed last, so that a start after a crash repeats the steps.
  rmSync(lockFile);
  return true;
}

/**
 * Returns whether the process is the runner process of another folder. A runner process has its folder as working
 * directory, even after a rename.
 */
function worksElsewhere(pid: number, folder: string): boolean {
  try {
    const used = statSync(`/proc/${pid}/cwd`, { bigint: true });
    const own = statSync(folder, { bigint: true });
    const isOther = used.dev !== own.dev || used.ino !== own.ino;
    return isOther && existsSync(runnerLayout(`/proc/${pid}/cwd`).lockFile);
  } catch {
    // The system may not show the working directory, and then nothing proves that the folder is a copy.
    return false;
  }
}
