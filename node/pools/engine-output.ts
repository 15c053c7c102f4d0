import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { MaskedTexts, SecretMask } from '../platform/secret-mask.ts';

const LINES = 3;
const LENGTH = 600;

/** The number of bytes at the end of a worker's output that are read for `lastError`. */
export const OUTPUT_END_BYTES = 4096;

const UNTIL_READY = /^[^]*^The worker \S+ is up\n.*/m;
/** Matches a record of the worker's log, even if its beginning or end was cut off. */
const LOG_RECORD = /^\{"level":.*|^.*"\}$/gm;
const JOB_ID = /\b[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[\da-f]{4}-[\da-f]{12}\b/g;

/**
 * Extracts the error with which a worker or its set-up has ended. All projects of a pool can read the result, so the
 * worker's log and the ids of jobs are left out.
 */
export function lastError(output: string): string {
  return lastLines(output.replace(UNTIL_READY, '').replaceAll(LOG_RECORD, '').replaceAll(JOB_ID, 'JOB'));
}

/** Returns the last lines of a program's output, joined into one line. */
export function lastLines(output: string): string {
  const lines = output.split('\n').map((line) => line.replaceAll(/\p{Cc}/gu, ' ').trim());
  return lines
    .filter((line) => line !== '')
    .slice(-LINES)
    .join(' | ')
    .slice(-LENGTH)
    .toWellFormed();
}

/**
 * Applies `lastError` to the end of a file. Jobs can replace the file, so a symlink or a pipe is not read.
 * @throws a system error
 */
export async function lastErrorInFile(path: string): Promise<string> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const position = Math.max(0, (await file.stat()).size - OUTPUT_END_BYTES);
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(OUTPUT_END_BYTES), position });
  return lastError(buffer.toString('utf8', 0, bytesRead));
}

/** Masks secrets in a message of an engine, because such messages reach logs and the owners of jobs. */
export function hideSecrets(text: string, secrets: readonly string[]): string {
  const mask = new SecretMask(new MaskedTexts(secrets));
  return Buffer.concat([mask.push(Buffer.from(text)), mask.end()]).toString();
}
