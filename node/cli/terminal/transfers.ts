import { makeFolderAtomically } from '../../client/write-whole.ts';
import { undoneByInterrupt } from './interrupt.ts';
import { ProgressMeter } from './progress-meter.ts';
import type { ActionContext } from './result.ts';

interface FolderSource {
  /** Returns the number of entries, or null if it is unknown. */
  readonly count: (signal: AbortSignal) => Promise<number | null>;
  readonly writeTo: (folder: string, signal: AbortSignal, onWritten: () => void) => Promise<void>;
}

/** Creates a new folder atomically, and shows the progress. An interrupt leaves nothing behind. */
export function downloadFolder(context: ActionContext, path: string, { count, writeTo }: FolderSource): Promise<void> {
  return undoneByInterrupt(context, `${path} was not created`, async (signal) => {
    using progress = new ProgressMeter(context, { what: 'files and folders written', total: await count(signal) });
    await makeFolderAtomically(path, (folder) => writeTo(folder, signal, () => progress.increment()));
  });
}

/**
 * Passes the chunks of a transfer through, and shows its progress.
 * @param size the total number of bytes
 */
export async function* withProgress(
  context: ActionContext,
  chunks: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<Uint8Array, void> {
  using progress = new ProgressMeter(context, { what: 'MiB', total: inMiB(size) });
  let transferred = 0;
  for await (const chunk of chunks) {
    transferred += chunk.length;
    progress.set(inMiB(transferred));
    yield chunk;
  }
}

export function inMiB(bytes: number): number {
  return Math.ceil(bytes / (1024 * 1024));
}
