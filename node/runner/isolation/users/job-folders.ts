import { chmodSync, chownSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { type AttemptLayout, OWN_FOLDER_MODE } from '../../../platform/attempts/attempt-layout.ts';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { Assignment } from '../../protocol/ports.ts';
import type { JobAccount } from './job-account.ts';

/** The mode with which others can reach what is in a folder if they know its name, but cannot list it. */
export const PASSAGE_MODE = 0o711;
const OTHERS = 0o077;

const GIVE_INPUTS = shellCode(readFileSync(new URL('./give-inputs.sh', import.meta.url), 'utf8'));

type Owner = Pick<JobAccount, 'uid' | 'gid'>;

/**
 * Lets other users pass through the data folder of the node to those folders of attempts that are open to them.
 * @throws a system error
 */
export function openPathTo({ root }: Pick<AttemptLayout, 'root'>): void {
  const attempts = dirname(root);
  const runner = dirname(attempts);
  const data = dirname(runner);
  for (const name of readdirSync(data)) {
    const path = `${data}/${name}`;
    const stats = lstatSync(path);
    if (path !== runner && !stats.isSymbolicLink() && (stats.mode & OTHERS) !== 0) chmodSync(path, stats.mode & 0o700);
  }
  for (const path of [attempts, runner, data]) {
    if ((lstatSync(path).mode & 0o777) !== PASSAGE_MODE) chmodSync(path, PASSAGE_MODE);
  }
}

/**
 * Lets other users pass through the folder of an attempt.
 * @throws a system error
 */
export function openAttempt({ root }: Pick<AttemptLayout, 'root'>): void {
  chmodSync(root, PASSAGE_MODE);
}

/**
 * Returns whether other users can pass through the folder of an attempt.
 * @throws a system error
 */
export function isAttemptOpen({ root }: Pick<AttemptLayout, 'root'>): boolean {
  return (lstatSync(root).mode & 0o777) === PASSAGE_MODE;
}

/**
 * Closes the folder of an ended attempt, so that later jobs of the same user cannot reach its files.
 * @throws a system error
 */
export function closeAttempt({ root }: Pick<AttemptLayout, 'root'>): void {
  chmodSync(root, OWN_FOLDER_MODE);
}

/**
 * Makes the job's user the owner of the temporary folder and of the file for standard input.
 * @throws a system error
 */
export function giveStreams(
  { tmp, stdin }: Pick<AttemptLayout, 'tmp' | 'stdin'>,
  usedStdin: string,
  { uid, gid }: Owner,
): void {
  chownSync(tmp, uid, gid);
  if (usedStdin === stdin) chownSync(stdin, uid, gid);
}

/**
 * Makes the job's user the owner of the work and output folders, and of the folders down to `cwd`. `giveInputs` handles
 * their contents.
 * @param cwd inside the work folder
 * @throws a system error
 */
export function giveFolders(
  { work, outputs }: Pick<AttemptLayout, 'work' | 'outputs'>,
  cwd: string,
  { uid, gid }: Owner,
): void {
  for (const path of [work, outputs]) chownSync(path, uid, gid);
  for (let folder = cwd; folder !== work; folder = dirname(folder)) chownSync(folder, uid, gid);
}

/**
 * Returns the beginning of a command that gives the inputs to the user of a job, as root, and then runs the rest. A
 * command does this because there may be too many files for the runner process. It is empty if there is nothing to give.
 * @param mode the mode of the attempt's folder afterwards. Until then the folder must be closed to others, who could
 * replace folders by links.
 */
export function giveInputs(
  { work }: Pick<AttemptLayout, 'work'>,
  { inputs, inputsHaveOwner }: Pick<Assignment, 'inputs' | 'inputsHaveOwner'>,
  { uid, gid }: Owner,
  mode = OWN_FOLDER_MODE,
): readonly string[] {
  const values = [work, `${uid}:${gid}`, mode.toString(8)];
  const script = `PATH=${DEFAULT_PATH}\n${GIVE_INPUTS}`;
  return inputs === undefined || inputsHaveOwner ? [] : ['/bin/sh', '-c', script, '/bin/sh', ...values];
}
