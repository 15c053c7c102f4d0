import type { Batch } from '../../../src/testing/scheduler.ts';
import { withPool } from '../run/results/describe-case.ts';
import { plain } from '../../../node/cli/index.ts';

/** A line with more characters than this is printed before it has ended. */
const UNFINISHED_LENGTH = 16_384;
/** How many characters of an unfinished line are shown beside the progress. */
const TAIL_LENGTH = 50;

/** Divides the output of a running command into lines, so that those of several commands do not mix. */
export class BatchLiveOutput {
  readonly #label: string;
  #unfinished = '';

  /** @param company with `withOthers`, each line begins with the name of its test or worker */
  constructor({ tests, worker }: Batch, company: 'alone' | 'withOthers') {
    const name = tests.length === 1 ? withPool(tests[0]?.id ?? '', worker.pool) : `worker ${worker.id}`;
    this.#label = company === 'alone' ? '' : `${plain(name)} | `;
  }

  /** The end of the line that is being written, such as a row of dots. */
  get tail(): string {
    return printableLine(this.#unfinished).slice(-TAIL_LENGTH).toWellFormed().trim();
  }

  /** Adds a piece of output, and returns the lines that it completes. */
  push(text: string): readonly string[] {
    const lines = (this.#unfinished + text).split('\n');
    const mustFlush = (lines.at(-1)?.length ?? 0) > UNFINISHED_LENGTH;
    this.#unfinished = mustFlush ? '' : (lines.pop() ?? '');
    return lines.map((line) => this.#label + printableLine(line));
  }

  /** Ends the output, and returns its last line if that has no line break. */
  end(): readonly string[] {
    return this.#unfinished === '' ? [] : this.push('\n');
  }
}

/**
 * Returns a line without control characters, but with its indentation. If the line overwrites itself, as a progress bar
 * does, only its last state is kept.
 */
export function printableLine(line: string): string {
  const states = line.split('\r').map((state) => plain(state.replaceAll('\t', '    ')).trimEnd());
  return states.findLast((state) => state !== '') ?? '';
}
