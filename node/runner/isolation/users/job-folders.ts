import { chmodSync, chownSync, lstatSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { type AttemptLayout, OWN_FOLDER_MODE } from '../../../platform/attempts/attempt-layout.ts';
import type { JobAccount } from './job-account.ts';

/** Others can reach what is inside if they know its name, but cannot list it. */
export const PASSAGE_MODE = 0o711;
const OTHERS = 0o077;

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

/** @throws a system error */
export function openAttempt({ root }: Pick<AttemptLayout, 'root'>): void {
  chmodSync(root, PASSAGE_MODE);
}

/** Once a job has ended, the next ones of the same user cannot reach its files. @throws a system error */
export function closeAttempt({ root }: Pick<AttemptLayout, 'root'>): void {
  chmodSync(root, OWN_FOLDER_MODE);
}

/** Gives the temporary folder and the standard input to the user of the job. @throws a system error */
export function giveStreams(
  { tmp, stdin }: Pick<AttemptLayout, 'tmp' | 'stdin'>,
  usedStdin: string,
  { uid, gid }: Pick<JobAccount, 'uid' | 'gid'>,
): void {
  chownSync(tmp, uid, gid);
  if (usedStdin === stdin) chownSync(stdin, uid, gid);
}
