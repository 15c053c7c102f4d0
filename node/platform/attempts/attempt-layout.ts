import { join } from 'node:path';
import { assert } from '../../../src/base/errors.ts';
import { isJobId, type JobId } from '../../../src/base/ids.ts';

export interface AttemptKey {
  readonly job: JobId;
  readonly attempt: number;
}

/** The paths of the runner: `<dataDir>/runner/` with the lock file, the log and one folder per attempt. */
export interface RunnerLayout {
  readonly root: string;
  readonly lockFile: string;
  readonly logFile: string;
  readonly attempts: string;
  /** The file that lists the attempts that ended without output; see `silent-list.ts`. */
  readonly silentList: string;
  /** The file with the slots in which outcomes are written; see `outcome-slots.ts`. */
  readonly outcomes: string;
  /** The folder with the records of devices; see `device-handover.ts`. */
  readonly deviceRecords: string;
  /** The folder for files and folders that are waiting to be removed. */
  readonly removed: string;
}

/**
 * Modes for folders that a job's processes may read, and for those that are private to their user. The values are the
 * same for all users of one account.
 */
export const OPEN_FOLDER_MODE = 0o755;
export const OWN_FOLDER_MODE = 0o700;
export const FILE_MODE = 0o600;

export interface AttemptLayout {
  readonly root: string;
  readonly work: string;
  readonly outputs: string;
  readonly tmp: string;
  readonly stdin: string;
  readonly stdout: string;
  readonly stderr: string;
  /** The file that records when the outputs grew; see `output-times.ts`. */
  readonly times: string;
  /** The file that records how the attempt ended, until the node has committed that. */
  readonly outcome: string;
  /** The outcome file after it was committed. */
  readonly forgotten: string;
  /** Exists until the node has added its own lines to the end of the log; see `transfer-log.ts`. */
  readonly logOpenMarker: string;
  readonly meta: string;
  /** The folder for a container's own files; see `isolation/container/container.ts`. */
  readonly container: string;
  /**
   * Exists if version 0.5 has mounted the work folder as an overlay. `work` then has only what the job has created or
   * changed.
   */
  readonly overlay: string;
  /** The lower layer of that overlay. */
  readonly lowerLayer: string;
}

export function runnerLayout(root: string): RunnerLayout {
  return {
    root,
    lockFile: join(root, 'runner.json'),
    logFile: join(root, 'runner.log'),
    attempts: join(root, 'attempts'),
    silentList: join(root, 'silent'),
    outcomes: join(root, 'outcomes'),
    deviceRecords: join(root, 'devices'),
    removed: join(root, 'removed'),
  };
}

export function runnerRoot(dataDir: string): string {
  return join(dataDir, 'runner');
}

export function attemptLayout(attempts: string, key: AttemptKey): AttemptLayout {
  assert(isAttemptKey(key), 'an attempt names a folder only after its key was checked');
  const root = `${attempts}/${attemptName(key)}`;
  return {
    root,
    work: `${root}/work`,
    outputs: `${root}/outputs`,
    tmp: `${root}/tmp`,
    stdin: `${root}/stdin`,
    stdout: `${root}/stdout`,
    stderr: `${root}/stderr`,
    times: `${root}/times`,
    outcome: `${root}/outcome`,
    forgotten: `${root}/forgotten`,
    logOpenMarker: `${root}/open-log`,
    meta: `${root}/meta`,
    container: `${root}/container`,
    overlay: `${root}/overlay`,
    lowerLayer: `${root}/overlay/inputs`,
  };
}

export function attemptName(key: AttemptKey): string {
  return `${key.job}-${key.attempt}`;
}

/** Returns the attempt that a folder is named after, or null if the folder belongs to no attempt. */
export function parseAttemptName(name: string): AttemptKey | null {
  const job = name.slice(0, 36);
  const digits = name.slice(37);
  if (!isJobId(job) || name[36] !== '-' || !/^[1-9][0-9]{0,14}$/.test(digits)) return null;
  return { job, attempt: Number(digits) };
}

export function isAttemptKey(key: AttemptKey): boolean {
  return isJobId(key.job) && Number.isSafeInteger(key.attempt) && key.attempt > 0;
}
