import type { JobId } from '../../../../../src/base/ids.ts';
import type { OutputStream } from '../../../../platform/attempts/output-times.ts';
import type { LogOffsets, LogPiece } from '../../../../runner/protocol/ports.ts';

/** The log of one attempt at the time of a request, wherever it is stored. */
export interface AttemptLog {
  readonly job: JobId;
  readonly attempt: number;
  readonly hasEnded: boolean;
  /** Its machine has archived it. Until then, only the part that was copied from a lost machine may be readable. */
  readonly isArchived: boolean;
  /** Without output, `read` must not be called. */
  readonly hasOutput: boolean;
  readonly truncated: readonly OutputStream[];
  /** May return more than `maxBytes`. Ends early when the request is aborted. @throws Fault `logUnavailable` */
  read(
    stream: OutputStream | 'both',
    range: { readonly from: LogOffsets; readonly maxBytes: number | null },
  ): AsyncIterable<LogPiece>;
}
