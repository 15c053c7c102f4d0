import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { ChangeEvent } from '../../../src/state/tables/change-event.ts';
import { type ClusterState, isLive } from '../../../src/state/tables/state.ts';
import { BLOB_LIMITS } from '../../blobs/bytes/limits.ts';
import { reserveOf } from '../../blobs/bytes/space.ts';
import {
  attemptLayout,
  attemptName,
  type AttemptKey,
  FILE_MODE,
  OWN_FOLDER_MODE,
  parseAttemptName,
  runnerLayout,
  runnerRoot,
} from '../../platform/attempts/attempt-layout.ts';
import { roomNow } from '../../platform/fs/disk-room.ts';
import type { LogOffsets, LogPiece, LogReader } from '../../runner/protocol/ports.ts';
import { createLogReader } from '../../worker/logs/log-reader.ts';
import { CopiedLog } from '../logs/copied-log.ts';
import type { LogArchiver } from '../logs/log-archiver.ts';

/** How often the files of archived logs are removed. */
const SWEEP_MS = 10 * 60 * 1000;
/** How often a reader checks whether a runner has resent the output that another node had. */
const POLL_MS = 200;

/** Why the rest of an output was dropped, for users. */
export type Cuts = ReadonlyMap<keyof LogOffsets, string>;

const NO_CUTS: Cuts = new Map();

/**
 * The logs that hosted runners send to this node, in the files and folders of a runner, so that they are read and
 * archived like others. The state names the member that has the log of an attempt (`via`). A runner that continues at
 * another member sends its log again there.
 */
export class HostedLogs {
  readonly self: NodeId;
  readonly folder: string;
  readonly #state: () => ClusterState;
  readonly #logger: Logger;
  readonly #reader: LogReader;
  readonly #roomNow: typeof roomNow;
  readonly #logBytes: number;
  readonly #open = new Map<string, CopiedLog>();
  readonly #cuts = new Map<string, Map<keyof LogOffsets, string>>();
  /** Logs whose files are about to be removed or archived. */
  readonly #closing = new Map<string, Promise<void>>();
  #archiver: Pick<LogArchiver, 'start' | 'stop' | 'ended'> | null = null;
  #lacksLog: (key: AttemptKey) => Promise<boolean> = async () => true;
  #timer: NodeJS.Timeout | null = null;

  constructor(
    { self, state, logger }: { readonly self: NodeId; readonly state: () => ClusterState; readonly logger: Logger },
    options: { readonly dataDir: string; readonly roomNow?: typeof roomNow; readonly logBytes?: number },
  ) {
    const root = join(options.dataDir, 'hosted');
    this.#roomNow = options.roomNow ?? roomNow;
    this.#logBytes = options.logBytes ?? LIMITS.logBytes;
    this.self = self;
    this.folder = runnerLayout(runnerRoot(root)).attempts;
    this.#state = state;
    this.#logger = logger;
    this.#reader = createLogReader(root);
  }

  /** To be called before `start`. */
  archiveWith(
    archiver: Pick<LogArchiver, 'start' | 'stop' | 'ended'>,
    lacksLog: (key: AttemptKey) => Promise<boolean>,
  ): void {
    this.#archiver = archiver;
    this.#lacksLog = lacksLog;
  }

  start(): void {
    this.#archiver?.start();
    this.#timer = setInterval(() => void this.sweep(), SWEEP_MS);
  }

  stop(): void {
    this.#archiver?.stop();
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** Makes the log of an attempt readable, before this node is named as the one that has it. */
  async begin(key: AttemptKey): Promise<void> {
    // The runner may return to this node before its earlier files here are removed.
    await this.#closing.get(attemptName(key));
    if (this.#open.has(attemptName(key))) return;
    const layout = attemptLayout(this.folder, key);
    await mkdir(layout.root, { recursive: true, mode: OWN_FOLDER_MODE });
    const log = new CopiedLog(key, layout);
    await log.find();
    this.#open.set(attemptName(key), log);
  }

  /**
   * Stores pieces in their order. Bytes that were stored before a restart of this node are skipped, and so are those
   * beyond `logBytes`. An output is cut when the disk has only the space that is reserved for the consensus log:
   * otherwise the runner could not report the end of the job, which would run again.
   * @param before the size of each output before these pieces
   * @returns `gap`: this node no longer has what came before, because the runner was at another one meanwhile
   */
  async append(key: AttemptKey, pieces: readonly LogPiece[], before: LogOffsets): Promise<'stored' | 'gap'> {
    await this.begin(key);
    const name = attemptName(key);
    const log = this.#open.get(name);
    if (log === undefined) return 'gap';
    // The runner sends the whole log again, for which there may be space now.
    if (before.stdout + before.stderr === 0) this.#cuts.delete(name);
    const cuts = this.#cuts.get(name) ?? new Map<keyof LogOffsets, string>();
    const isMissing = (stream: keyof LogOffsets): boolean =>
      !cuts.has(stream) && log.from[stream] < Math.min(before[stream], this.#logBytes);
    if (isMissing('stdout') || isMissing('stderr')) return 'gap';
    const room = this.#roomNow(dirname(this.folder));
    const isFull = room.free < reserveOf(room, BLOB_LIMITS);
    for (const piece of pieces) {
      const missing = piece.data.subarray(
        Math.max(0, log.from[piece.stream] - piece.offset),
        Math.max(0, this.#logBytes - piece.offset),
      );
      if (cuts.has(piece.stream)) continue;
      if (missing.length > 0 && isFull) {
        cuts.set(piece.stream, 'because the disk of its node was nearly full');
        continue;
      }
      if (missing.length > 0) await log.add({ ...piece, data: missing, offset: log.from[piece.stream] });
      if (piece.offset + piece.data.length > this.#logBytes) cuts.set(piece.stream, `at ${this.#logBytes} bytes`);
    }
    if (cuts.size > 0) this.#cuts.set(name, cuts);
    return 'stored';
  }

  /** The bytes that are stored of each output. */
  sizes(key: AttemptKey): LogOffsets {
    return this.#open.get(attemptName(key))?.from ?? this.#reader.sizes(key);
  }

  /** The outputs of a running attempt that are not complete. */
  cuts(key: AttemptKey): Cuts {
    return this.#cuts.get(attemptName(key)) ?? NO_CUTS;
  }

  /** To be called with everything that this node applies. */
  changed(events: readonly ChangeEvent[]): void {
    if (this.#open.size === 0) return;
    for (const event of events) {
      if (event.kind !== 'job') continue;
      const { job } = event;
      for (const [name, log] of this.#open) {
        if (log.job !== job.id) continue;
        const isCurrent = isLive(job) && job.current.attempt === log.attempt;
        if (isCurrent && (job.current.via === undefined || job.current.via === this.self)) continue;
        this.#open.delete(name);
        this.#cuts.delete(name);
        const past = job.past.find(({ attempt }) => attempt === log.attempt);
        const closing = this.#close(log, past?.via === this.self ? 'ended' : 'moved');
        this.#closing.set(name, closing);
        void closing.then(() => this.#closing.delete(name));
      }
    }
  }

  /** Removes the files of logs that are archived, or that another member has. */
  async sweep(): Promise<void> {
    try {
      for (const name of await readdir(this.folder).catch(() => [])) {
        const key = parseAttemptName(name);
        if (key === null || this.#open.has(name)) continue;
        const job = this.#state().jobs.get(key.job);
        if (job !== undefined && isLive(job) && job.current.attempt === key.attempt) continue;
        if (!(await this.#lacksLog(key))) await rm(attemptLayout(this.folder, key).root, { recursive: true });
      }
    } catch (error) {
      this.#logger.warn({ err: error }, 'could not remove archived logs of hosted runners');
    }
  }

  /** A reader that finds these logs and those of this machine's own runner. */
  readerWith(own: LogReader): LogReader {
    const readerOf = (key: AttemptKey): LogReader => (this.#has(key) ? this.#reader : own);
    return {
      read: (key, query, signal) => {
        if (!this.#has(key)) return own.read(key, query, signal);
        return this.#readFrom(key, query, signal);
      },
      sizes: (key) => readerOf(key).sizes(key),
      tail: (key, lines) => readerOf(key).tail(key, lines),
    };
  }

  /** Waits until the runner has sent again what the reader got from another member. */
  async *#readFrom(key: AttemptKey, query: Parameters<LogReader['read']>[1], signal: AbortSignal) {
    const { stdout = 0, stderr = 0 } = query.from ?? {};
    const isBehind = (): boolean => {
      const sizes = this.sizes(key);
      return sizes.stdout < stdout || sizes.stderr < stderr;
    };
    while (query.follow && isBehind() && this.#open.has(attemptName(key)) && !signal.aborted) {
      await sleepOrAbort(POLL_MS, { signal });
    }
    if (isBehind()) return;
    yield* this.#reader.read(key, query, signal);
    if (!this.#has(key)) throw new Fault('peerUnreachable', 'another member has this log now');
  }

  #has(key: AttemptKey): boolean {
    return existsSync(attemptLayout(this.folder, key).root);
  }

  async #close(log: CopiedLog, how: 'ended' | 'moved'): Promise<void> {
    try {
      if (how === 'moved') return await log.remove();
      // Readers that follow end when they see it.
      await writeFile(attemptLayout(this.folder, log).forgotten, '', { mode: FILE_MODE });
      this.#archiver?.ended(log);
    } catch (error) {
      this.#logger.warn({ err: error, job: log.job }, 'could not close the log of a hosted runner');
    }
  }
}
