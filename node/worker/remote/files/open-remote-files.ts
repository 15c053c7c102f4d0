import type { Control } from '../../control/control.ts';
import type { WorkerDependencies } from '../../open-worker.ts';
import { FilesThread, type FilesThreadDependencies, type FilesThreadOptions } from './files-thread.ts';

/** What `openWorker` and its `Control` need for files and images. */
export interface RemoteFiles
  extends Pick<WorkerDependencies, 'blobs' | 'findJob'>, Pick<Control, 'caches' | 'images' | 'mirror'> {
  /** The member's proof that it has stored these outputs, for the report of the end. */
  sealOf(job: string, rootDigest: string): string | undefined;
}

/** Gives a worker the files and images of its jobs. It uses HTTP requests of its own, and not the session. */
export function openRemoteFiles(
  dependencies: FilesThreadDependencies,
  options: FilesThreadOptions,
  shutdown: AsyncDisposableStack,
): RemoteFiles {
  return shutdown.adopt(new FilesThread(dependencies, options), (thread) => thread.close());
}
