import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { errorCode } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { AttemptEnd } from '../../../src/jobs/job.ts';
import { FILE_MODE, type AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import { jsonWithChecksum, parseWithChecksum } from '../../platform/fs/json-checksum.ts';
import { THIS_BOOT } from '../../platform/this-boot.ts';

/** How an attempt ended, as stored on disk until the cluster has committed it. */
export interface Ending {
  readonly startedAt: Timestamp | null;
  readonly endedAt: Timestamp;
  readonly end: AttemptEnd;
  /** Whether QUORATE_OUTPUTS has entries. */
  readonly left?: 'something' | 'nothing';
  /** Set if no process of the job is left that could change its work folder. Only isolated jobs with files have it. */
  readonly isVacated?: true;
  readonly incarnation: Incarnation;
}

const VERSION = 1;

interface StoredEnding extends Ending {
  readonly version: number;
  /** The value of `THIS_BOOT` when the file was written. Versions before 0.4 store none. */
  readonly boot?: string;
}

/**
 * Writes the outcome file, without syncing it. The file must survive the processes, but not a power failure, which also
 * ends the runner process, so that its attempts count as lost. A crash during the write leaves no outcome file or an
 * invalid one.
 * @throws a system error, for example when the disk is full
 */
export function writeOutcome(layout: AttemptLayout, ending: Ending): void {
  writeFileSync(layout.outcome, jsonWithChecksum({ version: VERSION, boot: THIS_BOOT, ...ending }), {
    mode: FILE_MODE,
  });
}

/** Returns the stored outcome, or null if the file is missing, is damaged or was written only partially. */
export function readOutcome(layout: AttemptLayout): Ending | null {
  try {
    const stored = parseWithChecksum(readFileSync(layout.outcome, 'utf8')) as StoredEnding;
    const { version, boot = THIS_BOOT, ...ending } = stored;
    if (version !== VERSION) return null;
    if (boot === THIS_BOOT || ending.end.outcome !== 'succeeded') return ending;
    // After a reboot a success counts as lost, because this file may have reached the disk without the outputs and log.
    const reason = 'its machine was restarted before its outputs and its log were stored';
    return { ...ending, end: { ...ending.end, outcome: 'lost', reason } };
  } catch {
    return null;
  }
}

/** Records that the attempt has ended, for readers that follow its output, and that the node has confirmed it. */
export function markForgotten(layout: AttemptLayout): void {
  try {
    renameSync(layout.outcome, layout.forgotten);
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error;
    writeFileSync(layout.forgotten, '', { mode: 0o600 });
  }
}
