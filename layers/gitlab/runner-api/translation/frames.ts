/**
 * This file defines the format in which the output of a command passes through the log of a gitlab-runner. The runner
 * adds its own messages to a log, merges the streams, holds back unfinished lines, and replaces invalid UTF-8 and
 * whatever looks like a token. It leaves short lines of base64 as they are, so the output is sent in such lines, which
 * are called frames.
 */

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
 * The length of the data in a frame. A frame then has less than 512 bytes, which every system writes to a pipe without
 * mixing them with others.
 */
const FRAME_CHARACTERS = 468;
const READ_BYTES = 64 * 1024;
/**
 * How often the end mark is written. The mark has 13 bytes, so two of six copies begin at a multiple of three, where
 * their base64 is known. At most one of those two is divided between frames.
 */
const MARK_COPIES = 6;
/**
 * The number of frames from which a stream counts as long. Two streams with fewer frames, and the messages of the
 * runner, fit into half of its default `output_limit`.
 */
const MANY_FRAMES = 1500;
/** How often the script looks for processes to kill, because they may start others while they are killed. */
const KILL_ROUNDS = 10;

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
 * Each stream ends with a mark, because a process that the command leaves behind keeps the pipe open. The encoders
 * outlive SIGTERM, so that the command can still write while it stops. The processes of the command share their group
 * with the runner's shell, so those that it leaves behind are found by a variable in their environment. That search
 * avoids `grep -F`, with which BusyBox would see only the first variable.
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
  return `(
set +x
exec 2>&1 3>&1
quorate_read() { dd bs=${READ_BYTES} count=1 2>/dev/null | base64 | tr -d '\\n' | fold -w ${FRAME_CHARACTERS}; }
quorate_frames() {
  trap ${stopping === 'group' ? "''" : ':'} TERM
  quorate_number=0
  while :; do
    quorate_text=$(quorate_read) || [ $? != 143 ] || continue
    for quorate_part in $quorate_text; do
      echo "quorate:$1:$quorate_number:$quorate_part;"
      quorate_number=$((quorate_number + 1))
    done
    case $quorate_text in '' | *${encodedMark}*) break ;; esac
  done >&3
  [ $quorate_number -lt ${MANY_FRAMES} ] || printf + >&5
}
quorate_kill() {
  quorate_round=0
  while [ $((quorate_round += 1)) -le ${KILL_ROUNDS} ]; do
    quorate_left=$(grep -l "QUORATE_PROCESSES=${name}:$$:" /proc/[0-9]*/environ | tr -cd '0-9\\n')
    [ -n "$quorate_left" ] || break
    kill -KILL $quorate_left
  done 2>/dev/null
}
[ "$(echo | quorate_read)" = Cg== ] || { echo 'the commands dd, base64, tr and fold are required'; exit 1; }
${before}
set +e
trap : TERM
printf '\\nquorate:begin:${name};\\n'
quorate_code=$({ { {
  trap : TERM
  export QUORATE_PROCESSES=${name}:$$:
  ${command} 2>&1 >&4 3>&- 4>&- 5>&-
  echo $? >&5
  printf '${mark}' >&4
  printf '${mark}'
} | quorate_frames stderr; } 4>&1 | quorate_frames stdout; } 5>&1)
quorate_kill
set -e
case $quorate_code in *+*) quorate_long=yes ;; *) quorate_long= ;; esac
quorate_code=$(printf %s "$quorate_code" | tr -cd 0-9)
quorate_files=
${after}
echo "quorate:exit:\${quorate_code:=137}:$quorate_files;"
exit "$quorate_code"
)`;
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
