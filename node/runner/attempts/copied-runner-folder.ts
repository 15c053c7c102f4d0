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
 * A copy of a data folder on the machine of its original names the original's runner process, jobs and control groups.
 * This removes those names, so that the user of the copy neither takes over nor kills the processes.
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
  // This file goes last, so that a start after a crash repeats the steps.
  rmSync(lockFile);
  return true;
}

/** A runner process has its folder as working directory, also after a rename. False if the system does not show that. */
function worksElsewhere(pid: number, folder: string): boolean {
  try {
    const used = statSync(`/proc/${pid}/cwd`, { bigint: true });
    const own = statSync(folder, { bigint: true });
    const isOther = used.dev !== own.dev || used.ino !== own.ino;
    return isOther && existsSync(runnerLayout(`/proc/${pid}/cwd`).lockFile);
  } catch {
    return false;
  }
}
