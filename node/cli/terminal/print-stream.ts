import { type ActionContext, EXIT, type Result } from './result.ts';

/** Prints each item of a stream until the user interrupts it or the output is closed. Returns the exit code. */
export async function printStream<Item>(
  { stdout, onSignal, print }: ActionContext,
  follow: (signal: AbortSignal) => AsyncIterable<Item>,
  resultOf: (item: Item) => Result,
): Promise<number> {
  const stopped = new AbortController();
  const offSignal = onSignal(() => stopped.abort());
  const offClosed = stdout.onClosed(() => stopped.abort());
  try {
    for await (const item of follow(stopped.signal)) {
      await print(resultOf(item));
      if (stdout.closed) break;
    }
  } catch (error) {
    if (!stopped.signal.aborted) throw error;
  } finally {
    offSignal();
    offClosed();
  }
  return EXIT.done;
}
