import type { CommandContext } from './command-context.ts';

/** Prints each item of a stream until the user interrupts it or nobody reads the output any more. */
export async function followUntilStopped<Item>(
  { stdout, onSignal }: Pick<CommandContext, 'stdout' | 'onSignal'>,
  follow: (signal: AbortSignal) => AsyncIterable<Item>,
  print: (item: Item) => Promise<void>,
): Promise<void> {
  const stopped = new AbortController();
  const offSignal = onSignal(() => stopped.abort());
  const offClosed = stdout.onClosed(() => stopped.abort());
  try {
    for await (const item of follow(stopped.signal)) {
      await print(item);
      if (stdout.closed) break;
    }
  } catch (error) {
    if (!stopped.signal.aborted) throw error;
  } finally {
    offSignal();
    offClosed();
  }
}
