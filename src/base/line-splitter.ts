export interface LineOptions {
  /** What ends a line. `lf`: only LF, and a CR before it is content. `crlf`: LF or CRLF. `any`: LF, CRLF or CR. */
  readonly endings: 'lf' | 'crlf' | 'any';
  /** The most UTF-16 code units of a line that are buffered between chunks. A line can be longer by one chunk. */
  readonly maxLength: number;
  /**
   * Receives the beginning of a line once it exceeds `maxLength`, and either throws or returns the text to keep in its
   * place. Keeping at most half of `maxLength` keeps the time linear. By default such a line is split into several.
   */
  readonly onOverflow?: (beginning: string) => string;
}

/**
 * Splits UTF-8 into lines without their endings, in linear time. Chunks may be cut anywhere. Invalid bytes become
 * U+FFFD, and a leading byte-order mark is dropped.
 */
export class LineSplitter {
  readonly #options: LineOptions;
  // We remove the byte-order mark ourselves. If the first character is split between chunks, Node's decoder would also
  // drop a U+FEFF that follows it.
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  #unfinished = '';
  /** The character to drop if the next text begins with it: the byte-order mark, or the LF of a CRLF that was split. */
  #skipped: '\uFEFF' | '\n' | null = '\uFEFF';

  constructor(options: LineOptions) {
    this.#options = options;
  }

  /** Yields the lines that this chunk completes. Consume all of them before the next call. */
  *push(chunk: Uint8Array): Generator<string, void> {
    const { endings, maxLength, onOverflow } = this.#options;
    const text = this.#decoder.decode(chunk, { stream: true });
    if (text === '') return;
    const lines = text.slice(text[0] === this.#skipped ? 1 : 0).split(endings === 'any' ? /\r\n?|\n/ : '\n');
    this.#skipped = endings === 'any' && text.endsWith('\r') ? '\n' : null;
    lines[0] = this.#unfinished + (lines[0] ?? '');
    this.#unfinished = lines.pop() ?? '';
    for (const line of lines) yield endings === 'crlf' && line.endsWith('\r') ? line.slice(0, -1) : line;
    if (this.#unfinished.length <= maxLength) return;
    if (onOverflow === undefined) yield this.#unfinished;
    this.#unfinished = onOverflow?.(this.#unfinished) ?? '';
  }

  /** Yields the last line if it has no ending. */
  *end(): Generator<string, void> {
    const last = this.#unfinished + this.#decoder.decode();
    if (last !== '') yield last;
  }
}

/** Yields the lines of a stream of UTF-8, including a last line without an ending. */
export async function* splitLines(
  chunks: AsyncIterable<Uint8Array>,
  options: LineOptions,
): AsyncGenerator<string, void> {
  const splitter = new LineSplitter(options);
  for await (const chunk of chunks) for (const line of splitter.push(chunk)) yield line;
  yield* splitter.end();
}
