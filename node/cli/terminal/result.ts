import type { CommandContext } from './command-context.ts';

/**
 * The exit codes of the program. `quorate run` returns the exit code of its job instead. `none` means that something
 * that may be absent, such as a cache, was not found.
 */
export const EXIT = { done: 0, failed: 1, usage: 2, unreachable: 3, refused: 4, none: 5 } as const;

export type OutputFormat = 'text' | 'json';

/** Something that a command prints, in both formats. A part that is absent prints nothing. */
export interface Result {
  /** The value that `--json` prints as one line. */
  readonly value?: unknown;
  /** The values that `--json` prints one per line, if there is no `value`. */
  readonly items?: readonly unknown[];
  /**
   * The text that is printed without `--json`, followed by a newline. A function receives the width of the terminal, or
   * null if there is none.
   */
  readonly text?: string | ((columns: number | null) => string) | undefined;
  /** The text that is printed to standard error after `text`, and never with `--json`. */
  readonly note?: string | undefined;
  /** The exit code, by default 0. It counts only in the result that an action returns. */
  readonly exitCode?: number;
}

/** The context of a running action, which adds the chosen output format and a way to print in it. */
export interface ActionContext extends CommandContext {
  readonly format: OutputFormat;
  /** Prints a result before the action ends, such as an item of a stream. */
  readonly print: (result: Result) => Promise<void>;
}

export function actionContext(context: CommandContext, format: OutputFormat): ActionContext {
  const { env, stdout, stderr } = context;
  async function printJson({ value, items = [] }: Result): Promise<void> {
    for (const item of value === undefined ? items : [value]) await stdout.line(JSON.stringify(item));
  }
  async function printText({ text, note }: Result): Promise<void> {
    if (text !== undefined) await stdout.line(typeof text === 'string' ? text : text(stdout.columns));
    if (note !== undefined) await stderr.line(note);
  }
  return {
    env,
    stdout,
    stderr,
    get stdin() {
      return context.stdin;
    },
    onSignal: (listener) => context.onSignal(listener),
    program: context.program,
    onExit: (listener) => context.onExit(listener),
    format,
    print: format === 'json' ? printJson : printText,
  };
}
