import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import type { CommandContext } from '../terminal/command-context.ts';
import { readText } from '../../client/read-input.ts';

/** Reads a secret: one line without echo from a terminal, or else all of standard input. */
export async function readSecretValue({ stdin, stderr }: CommandContext, prompt: string): Promise<string> {
  if (stdin.isTTY !== true) return withoutLastNewline(await readText('-', stdin, 'bodyBytes'));
  await stderr.write(prompt);
  const hidden = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: stdin, output: hidden, terminal: true, historySize: 0 });
  const interrupted = new AbortController();
  terminal.on('SIGINT', () => interrupted.abort());
  try {
    return await terminal.question('', { signal: interrupted.signal });
  } finally {
    terminal.close();
    await stderr.line('');
  }
}

/**
 * Removes the newline that `echo` and editors add to a single line. A text of several lines, such as a key, keeps its
 * last newline.
 */
function withoutLastNewline(text: string): string {
  const line = text.replace(/\r?\n$/, '');
  return line.includes('\n') ? text : line;
}
