import type { Timestamp } from '../../../../src/base/time.ts';
import { type OutputFrame, readFrame } from './frames.ts';
import { type OutputPiece, PART_CHARACTERS, splitLine, withoutSectionMarks } from './log-lines.ts';

type Stream = OutputPiece['stream'];

/** The state of reading a log with frames, between two pieces of it. */
export interface FramedReading {
  readonly format: 'framed';
  /** The beginning of an unfinished line, as Latin-1. */
  readonly rest: string;
  /** The number of bytes of each stream so far. */
  readonly sizes: Readonly<Record<Stream, number>>;
  /** Whether each stream is still open, is complete, or has lost a frame. */
  readonly streams: Readonly<Record<Stream, StreamReading>>;
  readonly command:
    | { readonly kind: 'notStarted' }
    | Extract<OutputFrame, { kind: 'begin' }>
    | Extract<OutputFrame, { kind: 'exit' }>;
  /** The last messages of the runner itself. They are not masked. */
  readonly messages: readonly string[];
  /** Whether the runner has dropped the rest of the log. */
  readonly isOverLimit: boolean;
  /** Whether the runner said that it did not upload the files of the command. */
  readonly lacksFiles: boolean;
}

type StreamReading =
  /** `next` is the number of the expected frame. The bytes in `held` may be the beginning of the end mark. */
  | { readonly state: 'open'; readonly next: number; readonly held: Buffer }
  | { readonly state: 'complete' }
  /** A frame is missing. The rest of the stream is dropped, because a part of a secret could not be masked. */
  | { readonly state: 'broken' };

type Reading = { -readonly [Field in keyof FramedReading]: FramedReading[Field] };

const OPEN: StreamReading = { state: 'open', next: 0, held: Buffer.alloc(0) };

/** The state of reading before the first byte of a framed log. */
export const INITIAL_FRAMED_READING: FramedReading = {
  format: 'framed',
  rest: '',
  sizes: { stdout: 0, stderr: 0 },
  streams: { stdout: OPEN, stderr: OPEN },
  command: { kind: 'notStarted' },
  messages: [],
  isOverLimit: false,
  lacksFiles: false,
};

/** The length of the longest line that is read. Longer lines are ignored. */
const LINE_CHARACTERS = 2000;
const MESSAGES = 4;
const ESCAPE = '\u001B';
const COLOURS = new RegExp(`${ESCAPE}\\[[0-9;]*[mK]`, 'g');
const OVER_LIMIT = /^Job's log exceeded limit of \d+ bytes/;
const NO_UPLOAD = /^FATAL: |Uploading artifacts is (disabled|not supported)/;
/** Matches a message that the runner writes between a failure and its summary. */
const CLEANING_UP = /^Cleaning up /;

/**
 * Extracts the command's output from a piece of a log. The same bytes give the same output, however they are divided.
 */
export function readFramedLog(
  before: FramedReading,
  bytes: Uint8Array,
  now: Timestamp,
): { readonly pieces: readonly OutputPiece[]; readonly reading: FramedReading } {
  const lines = (before.rest + Buffer.from(bytes).toString('latin1')).split('\n');
  const reading: Reading = { ...before, rest: (lines.pop() ?? '').slice(0, LINE_CHARACTERS + 1) };
  const runs: { stream: Stream; at: string; offset: number; parts: Buffer[] }[] = [];
  for (const line of lines) {
    if (line.length > LINE_CHARACTERS) continue;
    const { at, written } = splitLine(line);
    const frame = readFrame(written.trimEnd());
    if (frame === null) noteMessage(reading, written);
    else if (frame.kind === 'begin' || frame.kind === 'exit') reading.command = frame;
    else {
      const { kind: stream } = frame;
      const offset = reading.sizes[stream];
      const data = advanceStream(reading, frame);
      if (data.length === 0) continue;
      reading.sizes = { ...reading.sizes, [stream]: offset + data.length };
      const last = runs.at(-1);
      if (last?.stream === stream && offset - last.offset < PART_CHARACTERS) last.parts.push(data);
      else runs.push({ stream, at: at ?? new Date(now).toISOString(), offset, parts: [data] });
    }
  }
  return { pieces: runs.map(({ parts, ...run }) => ({ ...run, data: Buffer.concat(parts) })), reading };
}

/** Advances a stream by one frame, and returns the bytes that are now known to be output. */
function advanceStream(reading: Reading, { kind, number, data }: Extract<OutputFrame, { data: Buffer }>): Buffer {
  const { command, streams } = reading;
  const stream = streams[kind];
  const advance = (next: StreamReading, output: Buffer): Buffer => {
    reading.streams = { ...streams, [kind]: next };
    return output;
  };
  // Ignore duplicate frames, which the Kubernetes executor may send after it has lost its connection to the pod.
  if (stream.state !== 'open' || number < stream.next) return Buffer.alloc(0);
  if (command.kind !== 'begin' || number > stream.next) return advance({ state: 'broken' }, Buffer.alloc(0));
  const { endMark } = command;
  const bytes = Buffer.concat([stream.held, data]);
  const end = bytes.indexOf(endMark);
  if (end !== -1) return advance({ state: 'complete' }, bytes.subarray(0, end));
  // The mark's first byte occurs in the mark only once, so a partial mark can begin only at that byte's last position.
  const start = bytes.lastIndexOf(endMark.subarray(0, 1));
  const isHeld = start !== -1 && bytes.subarray(start).equals(endMark.subarray(0, bytes.length - start));
  const known = isHeld ? start : bytes.length;
  return advance({ state: 'open', next: number + 1, held: bytes.subarray(known) }, bytes.subarray(0, known));
}

function noteMessage(reading: Reading, written: string): void {
  const text = Buffer.from(withoutSectionMarks(written), 'latin1').toString('utf8').replace(COLOURS, '').trim();
  if (text === '' || CLEANING_UP.test(text)) return;
  const { command } = reading;
  if (OVER_LIMIT.test(text)) reading.isOverLimit = true;
  if (command.kind === 'exit' && command.hasFiles && NO_UPLOAD.test(text)) reading.lacksFiles = true;
  // Among the frames only errors are kept. Any other line may be a part of a frame, in which secrets are not
  // recognised.
  if (command.kind !== 'begin' || text.startsWith('ERROR: ')) {
    reading.messages = [...reading.messages, text].slice(-MESSAGES);
  }
}
