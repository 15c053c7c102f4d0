import { crc32 } from 'node:zlib';
import type { JobAttempt } from '../../../src/access/auth.ts';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import { createLru } from '../../../node/platform/lru.ts';
import type { ReportedAttempt } from './runner-access.ts';
import { INITIAL_FRAMED_READING, type FramedReading } from './translation/framed-log.ts';
import { INITIAL_LOG_READING, type LogReading } from './translation/log-lines.ts';

/** What this node has received of the log of one attempt. */
export interface ReceivedLog {
  /** The number of bytes, as the runner sent them. */
  readonly size: number;
  readonly crc: number;
  readonly reading: LogReading | FramedReading;
  /** The last `TAIL_CHARACTERS` characters of the log. */
  readonly tail: string;
}

const TAIL_CHARACTERS = 500;
/** Beyond this, the least recently updated attempts are evicted, and their runners resend the whole log. */
const MAX_ATTEMPTS = 10_000;

/**
 * Tracks how far this node has received the logs of running attempts. Nothing of this is stored: after a restart, or
 * when another node gets the next piece, the runner is asked for the whole log.
 */
export class LogIntake {
  readonly #received = createLru<string, ReceivedLog>(MAX_ATTEMPTS);
  readonly #uploads = createLru<string, true>(MAX_ATTEMPTS);
  readonly #locks = new KeyedLock(intakeKey);

  get(attempt: ReportedAttempt): ReceivedLog {
    const reading = attempt.format === 'framed' ? INITIAL_FRAMED_READING : INITIAL_LOG_READING;
    return this.#received.peek(intakeKey(attempt)) ?? { size: 0, crc: 0, reading, tail: '' };
  }

  /** Runs the work for the reports about one attempt in sequence, because a runner repeats a report that takes long. */
  async inTurn<Result>(attempt: JobAttempt, work: () => Promise<Result>): Promise<Result> {
    return await this.#locks.run(attempt, work);
  }

  add(attempt: ReportedAttempt, bytes: Uint8Array, reading: ReceivedLog['reading']): ReceivedLog {
    const { size, crc, tail: before } = this.get(attempt);
    const tail = (before + Buffer.from(bytes.subarray(-TAIL_CHARACTERS)).toString('latin1')).slice(-TAIL_CHARACTERS);
    const received = { size: size + bytes.length, crc: crc32(bytes, crc), reading, tail };
    this.#received.set(intakeKey(attempt), received);
    return received;
  }

  /**
   * Records that outputs have arrived, because the state shows an upload only if files were kept. The record remains
   * when the log is sent again.
   */
  noteUpload(attempt: JobAttempt): void {
    this.#uploads.set(intakeKey(attempt), true);
  }

  hasUpload(attempt: JobAttempt): boolean {
    return this.#uploads.has(intakeKey(attempt));
  }

  forget(attempt: JobAttempt): void {
    this.#received.delete(intakeKey(attempt));
  }
}

/** Returns whether the received log has the reported size and checksum. Runners before 13.6 report neither. */
export function isLogComplete(
  { size, crc }: ReceivedLog,
  output: { readonly checksum?: string | undefined; readonly bytesize?: number | undefined } | undefined,
): boolean {
  if (output?.bytesize !== undefined && output.bytesize !== size) return false;
  return output?.checksum === undefined || output.checksum === `crc32:${crc.toString(16).padStart(8, '0')}`;
}

function intakeKey({ id, attempt }: JobAttempt): string {
  return `${id}/${attempt}`;
}
