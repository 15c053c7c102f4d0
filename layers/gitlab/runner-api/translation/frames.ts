/**
 * This file defines the format in which the output of a command passes through the log of a gitlab-runner. The runner
 * adds its own messages to a log, merges the streams, holds back unfinished lines, and replaces invalid UTF-8 and
 * whatever looks like a token. It leaves short lines of base64 as they are, so the output is sent in such lines, which
 * are called frames.
 */
import { FRAME_FUNCTIONS } from '../../shell/shell-functions.ts';

/** How a runner's log is read. With `plain`, the whole log is taken as the output of the job. */
export type LogFormat = 'framed' | 'plain';

export type OutputFrame =
  /** The command is about to start. */
  | { readonly kind: 'begin'; readonly endMark: Buffer }
  /** The frames of a stream are numbered from 0. */
  | { readonly kind: 'stdout' | 'stderr'; readonly number: number; readonly data: Buffer }
  /** The command has ended, and all of its output has been written. */
  | { readonly kind: 'exit'; readonly code: number; readonly hasFiles: boolean };

/**
 * How the runner stops a script. With `group`, it sends SIGTERM to all processes at once. With `each`, as in
 * containers, it signals one process after another, and waits some seconds for each.
 */
export type Stopping = 'group' | 'each';

const BEGIN = /^quorate:begin:([0-9a-f]{12});$/;
const DATA = /^quorate:(stdout|stderr):(\d{1,15}):([A-Za-z0-9+/=]+);$/;
const EXIT = /^quorate:exit:(\d{1,3}):(files|);$/;
/**
 * How often the end mark is written. The mark has 13 bytes, so two of six copies begin at a multiple of three, where
 * their base64 is known. At most one of those two is divided between frames.
 */
const MARK_COPIES = 6;

const FRAMED_TOKEN_PREFIX = 'framed_';

/** Parses a line of a log, or returns null if it is not a frame. */
export function readFrame(line: string): OutputFrame | null {
  const [, stream, number, data] = DATA.exec(line) ?? [];
  if (data !== undefined) {
    return { kind: stream as 'stdout' | 'stderr', number: Number(number), data: Buffer.from(data, 'base64') };
  }
  const [, name] = BEGIN.exec(line) ?? [];
  if (name !== undefined) return { kind: 'begin', endMark: endMarkOf(name) };
  const [, code, files] = EXIT.exec(line) ?? [];
  return code === undefined ? null : { kind: 'exit', code: Number(code), hasFiles: files !== '' };
}

/**
 * Returns the byte sequence that marks the end of a stream. It begins with 0xff, which never occurs in UTF-8, so the
 * reader never has to hold back text as a possible partial mark.
 */
function endMarkOf(name: string): Buffer {
  return Buffer.from(`\xff${name}`, 'latin1');
}

/**
 * Returns a script for a POSIX shell that runs a command, writes its output as frames, and ends with its exit code.
 *
 * @param command A subshell, to which redirections are appended. A second one around it would not outlive SIGTERM.
 * @param before The lines that run before the command. Their failure ends the script.
 * @param after The lines that run after the command, even if it was stopped. They set `quorate_files=files` if there
 * are files to upload. `$quorate_long` is not empty if the output was so long that the runner may drop the end of the
 * log.
 * @param name Twelve hexadecimal digits that differ between jobs.
 */
export function framedScript(
  { before, command, after }: Readonly<Record<'before' | 'command' | 'after', string>>,
  { name, stopping }: { readonly name: string; readonly stopping: Stopping },
): string {
  const mark = `\\377${name}`.repeat(MARK_COPIES);
  const encodedMark = endMarkOf(name).subarray(0, -1).toString('base64');
  const onTerm = stopping === 'group' ? "''" : ':';
  return [
    '(',
    'set +x',
    'exec 2>&1 3>&1',
    FRAME_FUNCTIONS,
    `quorate_command() { ${command} 2>&1 >&4 3>&- 4>&- 5>&-; }`,
    'quorate_require_programs',
    before,
    `quorate_run ${name} ${onTerm} '${mark}' ${encodedMark}`,
    after,
    'quorate_exit',
    ')',
  ].join('\n');
}

/**
 * Returns the token with which a runner reports on a job. It includes the format of the log, so that any node can read
 * it.
 */
export function reportToken(jobToken: string, format: LogFormat): string {
  return format === 'framed' ? FRAMED_TOKEN_PREFIX + jobToken : jobToken;
}

/** Splits a token from `reportToken` into its parts. Any other text is returned unchanged, with the format `plain`. */
export function splitReportToken(text: string): { readonly token: string; readonly format: LogFormat } {
  return text.startsWith(FRAMED_TOKEN_PREFIX)
    ? { token: text.slice(FRAMED_TOKEN_PREFIX.length), format: 'framed' }
    : { token: text, format: 'plain' };
}
