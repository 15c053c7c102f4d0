import type { CommandContext } from '../../terminal/command-context.ts';
import type { FrameLine } from './frame.ts';

/** The xterm control sequences for the alternate screen, the cursor and synchronized updates. */
const ENTER = '\u001b[?1049h\u001b[?25l\u001b[2J';
const LEAVE = '\u001b[?25h\u001b[?1049l';
const BEGIN_FRAME = '\u001b[?2026h';
const END_FRAME = '\u001b[?2026l';
const CLEAR_BELOW = '\u001b[J';
const CLEAR_REST = '\u001b[K';

/** The alternate screen of a terminal. Closing it, or the exit of the process, restores the terminal. */
export class Screen {
  readonly #context: CommandContext;
  readonly #undo: (() => void)[] = [];
  #shown: string[] = [];
  #isOpen = false;

  constructor(context: CommandContext) {
    this.#context = context;
  }

  /**
   * Switches to the alternate screen and starts reading keys.
   * @param onKey receives the characters that each key sends
   */
  async open({ onKey, onResize }: { onKey: (key: string) => void; onResize: () => void }): Promise<void> {
    const { stdin, stdout, onExit } = this.#context;
    this.#isOpen = true;
    this.#undo.push(onExit(() => this.#restore()));
    this.#undo.push(
      stdout.onResize(() => {
        this.#shown = [];
        onResize();
      }),
    );
    if (stdin.isTTY === true) {
      const listener = (data: Buffer | string): void => onKey(String(data));
      stdin.setRawMode?.(true);
      stdin.on('data', listener);
      this.#undo.push(() => {
        stdin.off('data', listener);
        stdin.pause();
      });
    }
    await stdout.write(ENTER);
  }

  /** Writes only the lines that changed. */
  async draw(lines: readonly FrameLine[]): Promise<void> {
    if (!this.#isOpen) return;
    const { stdout } = this.#context;
    const painted = lines.map(({ style, text }) => stdout.paint(style, text));
    const changed = painted.flatMap((text, row) =>
      text === this.#shown[row] ? [] : [`${moveToRow(row)}${text}${CLEAR_REST}`],
    );
    const isShorter = this.#shown.length > painted.length || this.#shown.length === 0;
    const below = isShorter ? `${moveToRow(painted.length)}${CLEAR_BELOW}` : '';
    this.#shown = painted;
    if (changed.length > 0 || isShorter) await stdout.write(BEGIN_FRAME + changed.join('') + below + END_FRAME);
  }

  async close(): Promise<void> {
    for (const undo of this.#undo.splice(0).toReversed()) undo();
    this.#restore();
    await this.#context.stdout.flush();
  }

  /** Restores the terminal. It does not wait for the write, because the process may be exiting. */
  #restore(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    const { stdin, stdout } = this.#context;
    if (stdin.isTTY === true) stdin.setRawMode?.(false);
    // A terminal that cannot be written to cannot be restored either.
    void stdout.write(LEAVE).catch(() => undefined);
  }
}

function moveToRow(row: number): string {
  return `\u001b[${row + 1};1H`;
}
