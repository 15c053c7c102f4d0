import { createInterface } from 'node:readline';
import type { ActionContext } from './result.ts';

/** Returns whether a user is there to answer a question. A script is never asked. */
export function canAsk({ format, stdin, stdout, stderr }: ActionContext): boolean {
  return format !== 'json' && stdin.isTTY === true && stdout.isTerminal && stderr.isTerminal;
}

/** Asks a question in the terminal, and returns whether the answer is yes. */
export async function askUser({ stdin, stderr }: ActionContext, question: string): Promise<boolean> {
  await stderr.write(`${question} [y/N] `);
  using lines = createInterface({ input: stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  return !answer.done && /^y(?:es)?$/i.test(answer.value.trim());
}
