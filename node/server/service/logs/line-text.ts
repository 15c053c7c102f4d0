/**
 * The most bytes of a line. A longer line continues in the next one, so that the work for each line is bounded and
 * nothing is left out.
 */
export const LINE_BYTES = 8192;

const NEWLINE = 0x0a;
const UTF8_CONTINUATIONS_MAX = 3;

/* oxlint-disable no-control-regex -- Terminal codes consist of control characters. */
/**
 * Matches control sequences, terminal commands such as titles, other escapes, and controls except tab and line ends.
 */
const INVISIBLE =
  /\x1b(?:\[[0-?]{0,64}[ -/]{0,4}[@-~]|\][^\x07\x1b\n]{0,2048}(?:\x07|\x1b\\)|[ -/]{0,4}[0-~])|[\0-\x08\v\f\x0e-\x1f\x7f]/g;
const COLOUR = /^\x1b\[[\d;:]*m$/;
/* oxlint-enable no-control-regex */
/** Matches a section marker of GitLab, and captures its kind, Unix time, name and options. */
export const SECTION_MARKER = /section_(start|end):(\d{1,12}):([\w.-]{1,200})(\[[^\]\r]{0,200}\])?(?:\r|$)/g;

/** Returns the offset at which each finished line ends, after its line feed. The bytes must begin with a line. */
export function lineEnds(bytes: Uint8Array): number[] {
  const ends: number[] = [];
  for (let start = 0; ;) {
    const newline = bytes.indexOf(NEWLINE, start);
    while ((newline === -1 ? bytes.length : newline) - start > LINE_BYTES) {
      ends.push((start = characterStart(bytes, start + LINE_BYTES)));
    }
    if (newline === -1) return ends;
    ends.push((start = newline + 1));
  }
}

/** Whether a line was split because it reached `LINE_BYTES`. */
export function isCut(line: string): boolean {
  return !line.endsWith('\n') && Buffer.byteLength(line) >= LINE_BYTES - UTF8_CONTINUATIONS_MAX;
}

function characterStart(bytes: Uint8Array, at: number): number {
  let start = at;
  while (at - start < UTF8_CONTINUATIONS_MAX && ((bytes[start] ?? 0) & 0xc0) === 0x80) start -= 1;
  return start;
}

export function withoutEscapes(text: string): string {
  return text.replaceAll(INVISIBLE, '');
}

/**
 * Returns what a line finally shows, with its colours: the last text after a carriage return, without section markers.
 */
export function shownText(line: string): string {
  const last = statesOf(line).at(-1) ?? '';
  return last.replaceAll(INVISIBLE, (sequence) => (COLOUR.test(sequence) ? sequence : ''));
}

/** Returns what comes before the shown text of a line. The colour codes in that part still apply. */
export function overwrittenText(line: string): string {
  return statesOf(line).slice(0, -1).join('\r');
}

/** Returns the parts of a line between carriage returns, up to the last visible one. */
function statesOf(line: string): string[] {
  const states = line.replace('\n', '').replaceAll(SECTION_MARKER, '\r').split('\r');
  return states.slice(0, states.findLastIndex((state) => withoutEscapes(state) !== '') + 1);
}

/** Returns what a line finally shows, without colours or other terminal codes. */
export function plainText(line: string): string {
  return withoutEscapes(shownText(line));
}
