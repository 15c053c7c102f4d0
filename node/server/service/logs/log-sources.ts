import { sleepOrAbort } from '../../../../src/async/sleep.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { JobId, NodeId } from '../../../../src/base/ids.ts';
import type { LogLocationRecord } from '../../../../src/state/member.ts';
import { isBucketFault } from '../../../platform/object-storage/await-bucket.ts';
import type { LogOffsets, LogPiece, LogReader } from '../../../runner/index.ts';
import type { ArchivedLogs } from '../../logs/archived-logs.ts';
import type { Member } from '../../member/member.ts';
import { decodeLogPieces, OPEN } from '../../p2p/open-messages.ts';
import type { LogName } from './shared-logs.ts';

export interface LogSourcesDependencies {
  readonly reader: LogReader;
  readonly archive: Pick<ArchivedLogs, 'read' | 'tail'>;
  /** Returns the record of an attempt's archived log, or null while there is none. */
  readonly findLog: (job: JobId, attempt: number) => Promise<LogLocationRecord | null>;
  /** For a log with `canMove`, returns the member that currently stores it, according to this replica. */
  readonly holderOf: (name: LogName) => Promise<NodeId | undefined>;
  /** Whether the cluster has given up the machine with this log: it lost the attempt, or was removed. */
  readonly isGivenUp: (name: LogName) => Promise<boolean>;
}

interface LogRange {
  readonly from: LogOffsets;
  /** The most bytes to read. Null reads the whole log or, when not following, as much as exists. */
  readonly maxBytes: number | null;
}

/**
 * How long a following reader waits for an unreachable machine. This is longer than it takes until the machine counts
 * as lost and the copied part of its logs is archived.
 */
const UNREACHABLE_WAIT_MS = 30_000;
const RETRY_MS = 500;

/** Where a log is read: on the machine that ran the attempt or received its output, or from its archived blobs. */
type Source = 'machine' | 'archive';

/** Finds a log, and continues at another source when one fails. */
export class LogSources {
  readonly #member: Member;
  readonly #dependencies: LogSourcesDependencies;

  constructor(member: Member, dependencies: LogSourcesDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /**
   * Yields the pieces of a log. With `follow`, an unreachable machine is retried for `UNREACHABLE_WAIT_MS`; meanwhile a
   * partial copy may reach the archive.
   * @throws as `#errorFor`
   */
  async *open(wanted: LogName, range: LogRange, signal: AbortSignal): AsyncGenerator<LogPiece, void> {
    let { from, maxBytes } = range;
    let giveUpAt = performance.now() + UNREACHABLE_WAIT_MS;
    for (;;) {
      let failure: unknown = null;
      const name = await this.#locate(wanted);
      for (const source of await this.#sourcesOf(name)) {
        try {
          for await (const piece of this.#openAt(source, name, { from, maxBytes }, signal)) {
            from = { ...from, [piece.stream]: piece.offset + piece.data.length };
            if (maxBytes !== null) maxBytes = Math.max(0, maxBytes - piece.data.length);
            giveUpAt = performance.now() + UNREACHABLE_WAIT_MS;
            yield piece;
          }
          return;
        } catch (error) {
          if (signal.aborted || maxBytes === 0) return;
          failure = moreSpecific(failure, error, source);
        }
      }
      if (await this.#hasMoved(name)) continue;
      if (!name.follow || !isUnreachable(failure) || performance.now() > giveUpAt)
        throw await this.#errorFor(name, failure);
      await sleepOrAbort(RETRY_MS, { signal });
    }
  }

  /**
   * Returns the offsets at which the last lines of each output begin.
   * @throws as `#errorFor`
   */
  async tail(name: LogName, lines: number, signal: AbortSignal): Promise<LogOffsets> {
    let failure: unknown = null;
    for (const source of await this.#sourcesOf(name)) {
      try {
        return await this.#tailAt(source, name, lines, signal);
      } catch (error) {
        signal.throwIfAborted();
        failure = moreSpecific(failure, error, source);
      }
    }
    if (await this.#hasMoved(name)) return await this.tail(await this.#locate(name), lines, signal);
    throw await this.#errorFor(name, failure);
  }

  /**
   * Returns the Fault `logUnavailable` for a log that is gone, and `peerUnreachable` for one that this node cannot
   * reach now.
   */
  async #errorFor(name: LogName, cause: unknown): Promise<Error> {
    if (isUnreachable(cause)) {
      const { findLog, isGivenUp } = this.#dependencies;
      const isGone = (await findLog(name.job, name.attempt)) === null && (await isGivenUp(name));
      const why = 'the machine that holds this log cannot be reached';
      return new Fault(isGone ? 'logUnavailable' : 'peerUnreachable', why, { cause });
    }
    if (cause instanceof Error && !isMissing(cause)) return cause;
    return new Fault('logUnavailable', 'no machine has this log any longer', { cause });
  }

  async #locate(name: LogName): Promise<LogName> {
    return name.canMove === true ? { ...name, runner: (await this.#dependencies.holderOf(name)) ?? name.runner } : name;
  }

  /**
   * Whether the log has moved to another member. We catch up first, because the previous holder may learn of the move,
   * and remove its files, before this replica does.
   */
  async #hasMoved(name: LogName): Promise<boolean> {
    if (name.canMove !== true) return false;
    // If the barrier fails, this replica's present state decides, and the caller still has the error of its read.
    await this.#member.replica.barrier().catch(() => {});
    return (await this.#locate(name)).runner !== name.runner;
  }

  /**
   * Returns the sources in the order in which they are tried. The local disk comes first. The archive comes before
   * another machine, which may be gone and should be spared the load.
   */
  async #sourcesOf({ runner, job, attempt }: LogName): Promise<readonly Source[]> {
    if (runner === this.#member.self) return ['machine', 'archive'];
    const isArchived = (await this.#dependencies.findLog(job, attempt)) !== null;
    return isArchived ? ['archive', 'machine'] : ['machine', 'archive'];
  }

  async *#openAt(source: Source, name: LogName, range: LogRange, signal: AbortSignal): AsyncIterable<LogPiece> {
    const { self, network } = this.#member;
    const { reader, archive } = this.#dependencies;
    const { runner, job, attempt, stream, follow } = name;
    const { from, maxBytes } = range;
    if (source === 'archive') {
      yield* archive.read(await this.#find(name), { stream, from, maxBytes }, signal);
    } else if (runner === self) {
      yield* reader.read({ job, attempt }, { stream, follow, tail: null, from }, signal);
    } else {
      const request = OPEN.encode({ kind: 'log', job, attempt, stream, follow, from: offsetsOf(from), maxBytes });
      yield* decodeLogPieces(network.open(runner, request, signal));
    }
  }

  async #tailAt(source: Source, name: LogName, lines: number, signal: AbortSignal): Promise<LogOffsets> {
    const { self, network } = this.#member;
    const { reader, archive } = this.#dependencies;
    const { runner, job, attempt } = name;
    if (source === 'archive') return await archive.tail(await this.#find(name), lines);
    if (runner === self) return await reader.tail({ job, attempt }, lines);
    const chunks = network.open(runner, OPEN.encode({ kind: 'logTail', job, attempt, lines }), signal);
    return OPEN.decodeAnswer('logTail', Buffer.concat(await Array.fromAsync(chunks)));
  }

  async #find({ job, attempt }: LogName): Promise<LogLocationRecord> {
    const log = await this.#dependencies.findLog(job, attempt);
    if (log === null) throw new NotArchived();
    return log;
  }
}

class NotArchived extends Error {}

function offsetsOf({ stdout, stderr }: LogOffsets): LogOffsets {
  return { stdout, stderr };
}

/**
 * Returns the more useful of two errors. An unreachable archive comes first, because the log may still exist there.
 * Otherwise the earlier error is kept, unless it is `NotArchived`.
 */
function moreSpecific(before: unknown, error: unknown, source: Source): unknown {
  const mayBeArchived = source === 'archive' && (isUnreachable(error) || isBucketFault(error));
  return before === null || before instanceof NotArchived || mayBeArchived ? error : before;
}

function isUnreachable(error: unknown): boolean {
  return error instanceof Fault && (error.code === 'peerUnreachable' || error.code === 'blobUnavailable');
}

function isMissing(error: unknown): boolean {
  return error instanceof Rejection && error.code === 'notFound';
}
