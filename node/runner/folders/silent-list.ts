import { closeSync, existsSync, openSync, readFileSync, renameSync, writeSync } from 'node:fs';
import type { Timestamp } from '../../../src/base/time.ts';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { attemptName, FILE_MODE, parseAttemptName, type AttemptKey } from '../../platform/attempts/attempt-layout.ts';

/**
 * A file that lists the attempts that ended without any output. Their folders are reused, so each has a line with its
 * name and end time instead. The file is rotated at the maximum number of lines, and one older file is kept.
 */
export interface SilentList {
  /** @throws a system error; Fault `diskFull` */
  add(attempt: { readonly name: string; readonly endedAt: Timestamp }): void;
}

export interface SilentAttempt {
  readonly name: string;
  readonly endedAt: Timestamp;
}

export function openSilentList(path: string, { linesMax }: { readonly linesMax: number }): SilentList {
  let lines = readLines(path).length;
  let fd = openSync(path, 'a', FILE_MODE);
  /** Whether the last line may be incomplete, because a process died while writing or the disk was full. */
  let isCut = lines > 0;

  function startNewFile(): void {
    if (existsSync(path)) renameSync(path, olderPath(path));
    const next = openSync(path, 'a', FILE_MODE);
    closeSync(fd);
    fd = next;
    lines = 0;
    isCut = false;
  }

  return {
    add({ name, endedAt }) {
      if (lines >= linesMax) startNewFile();
      const line = `${isCut ? '\n' : ''}${name} ${endedAt}\n`;
      lines += 1;
      isCut = true;
      if (writeSync(fd, line) < line.length)
        throw new Fault('diskFull', 'only part of a line could be written to the list of silent attempts');
      isCut = false;
    },
  };
}

/** Returns the attempts in both files of the list, the oldest first. */
export function readSilentList(path: string): readonly SilentAttempt[] {
  return [...readLines(olderPath(path)), ...readLines(path)].flatMap((line) => parseLine(line) ?? []);
}

export function isInSilentList(path: string, key: AttemptKey): boolean {
  const begin = `${attemptName(key)} `;
  return [path, olderPath(path)].some((file) => readLines(file).some((line) => line.startsWith(begin)));
}

function olderPath(path: string): string {
  return `${path}.1`;
}

function readLines(path: string): readonly string[] {
  try {
    return readFileSync(path, 'latin1').split('\n').filter(Boolean);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}

function parseLine(line: string): SilentAttempt | null {
  const [name = '', time = ''] = line.split(' ');
  const endedAt = Number(time);
  return parseAttemptName(name) === null || !Number.isSafeInteger(endedAt) || endedAt <= 0 ? null : { name, endedAt };
}
