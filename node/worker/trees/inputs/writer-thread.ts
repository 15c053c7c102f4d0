import { connectToParent } from '../../../platform/threads/thread-calls.ts';
import { createFile } from './file-kinds.ts';
import type { WriterThread } from './file-writer.ts';

// The entry point of the thread of a `FileWriter`.

connectToParent().serve<WriterThread>({
  ping: async () => undefined,
  async create(files, buffer, sharing) {
    try {
      let at = 0;
      for (const [path, kind, size] of files) {
        createFile(path, new Uint8Array(buffer, at, size), kind, sharing);
        at += size;
      }
      return null;
    } catch (error) {
      const { message, code, path } = error as NodeJS.ErrnoException;
      return { message, code, path };
    } finally {
      buffer.transfer(0);
    }
  },
});
