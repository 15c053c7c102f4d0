import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { ArchivedLog } from '../../../src/state/proposal.ts';

/** Archives logs of this machine into blobs, in the blob thread. */
export interface LogArchives {
  /**
   * Archives as many logs as fit into one blob, in the given order. A larger log is archived only when it is requested
   * alone.
   * @param folder the folder in which the runner keeps its attempts
   * @param project that of all attempts, if it is known
   * @throws Fault `diskFull`, `diskFailed`; Rejection `hashMismatch` when a log is still being written; an Error when
   *   one cannot be read
   */
  storeLogs(folder: string, attempts: readonly AttemptKey[], project?: string): Promise<LogArchive>;
}

export interface LogArchive {
  /** The blob as `sha256:…`; null when none of the attempts has output on this node. */
  readonly blob: string | null;
  /** In the order in which they are stored in the blob. */
  readonly logs: readonly ArchivedLog[];
  /** Not archived yet; request them again. */
  readonly left: readonly AttemptKey[];
  /** Too large to share an archive; request each of them alone. */
  readonly large: readonly AttemptKey[];
}
