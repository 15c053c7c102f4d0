import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { Fault } from '../../../src/base/errors.ts';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { AttemptEnd, Job } from '../../../src/jobs/job.ts';
import { type ChangeEvent, isLive } from '../../../src/state/index.ts';
import { BLOB_LIMITS } from '../../blobs/bytes/index.ts';
import { reservedDiskBytes } from '../../blobs/index.ts';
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
import type { LogOffsets, LogPiece, LogReader } from '../../runner/index.ts';
import { createLogReader } from '../../worker/index.ts';
import type { Member } from '../member/member.ts';
import { CopiedLog } from './copied-log.ts';
import type { LogArchiver, LogArchiverDependencies } from './log-archiver.ts';
import { KeyedLock } from '../../../src/async/keyed-lock.ts';

/** How often the files of archived logs are removed. */
const SWEEP_MS = 10 * 60 * 1000;
/** How often a reader checks whether a runner has resent the output that another node had. */
const POLL_MS = 200;

/** Maps each truncated output to the reason that users see. */
export type TruncatedOutputs = ReadonlyMap<keyof LogOffsets, string>;

const NO_CUTS: TruncatedOutputs = new Map();
const WAS_LIVE: ReadonlySet<Job['state'] | null> = new Set(['assigned', 'running']);

export interface PushedLogsDependencies extends Pick<LogArchiverDependencies, 'lacksLog'> {
  readonly findJob: (id: JobId) => Promise<Job | null>;
  readonly archiver: Pick<LogArchiver, 'start' | 'stop' | 'ended'>;
}

/**
 * The logs that workers and hosted runners send to this node, in the files and folders of a runner, so that they are
 * read and archived like others. The state names the member that has the log of an attempt (`via`). A runner that
 * continues at another member sends its log again there.
 */
export class PushedLogs {
  readonly self: NodeId;
  readonly folder: string;
  readonly #member: Member;
  readonly #dependencies: PushedLogsDependencies;
  readonly #reader: LogReader;
  readonly #roomNow: typeof roomNow;
  readonly #logBytes: number;
  readonly #open = new Map<string, CopiedLog>();
  readonly #cuts = new Map<string, Map<keyof LogOffsets, string>>();
  /** Changes of one log must not overlap. */
  readonly #changes = new KeyedLock(attemptName);
  /** The controllers that end the reads of each log when its files are removed because another member has it. */
  readonly #moves = new Map<string, Set<AbortController>>();
  #timer: NodeJS.Timeout | null = null;

  /** @param options `root` has the layout of a data folder */
  constructor(
    member: Member,
    dependencies: PushedLogsDependencies,
    options: { readonly root: string; readonly roomNow?: typeof roomNow; readonly logBytes?: number },
  ) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#roomNow = options.roomNow ?? roomNow;
    this.#logBytes = options.logBytes ?? LIMITS.logBytes;
    this.self = member.self;
    this.folder = runnerLayout(runnerRoot(options.root)).attempts;
    this.#reader = createLogReader(options.root);
  }

  start(): void {
    this.#dependencies.archiver.start();
    this.#timer = setInterval(() => void this.sweep(), SWEEP_MS);
  }

  stop(): void {
    this.#dependencies.archiver.stop();
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** Makes the log of an attempt readable, before this node is named as the one that has it. */
  async begin(key: AttemptKey): Promise<void> {
    await this.#changes.run(key, () => this.#begin(key));
  }

  async #begin(key: AttemptKey): Promise<CopiedLog> {
    const known = this.#open.get(attemptName(key));
    if (known !== undefined) return known;
    const layout = attemptLayout(this.folder, key);
    await mkdir(layout.root, { recursive: true, mode: OWN_FOLDER_MODE });
    const log = new CopiedLog(key, layout);
    await log.find();
    this.#open.set(attemptName(key), log);
    return log;
  }

  /**
   * Stores pieces in their order. Bytes that were stored before a restart of this node are skipped, and so are those
   * beyond `logBytes`. An output is cut when the disk has only the space that is reserved for the consensus log:
   * otherwise the runner could not report the end of the job, which would run again.
   * @param before the size of each output before these pieces
   * @returns `gap`: this node no longer has what came before, because the runner was at another one meanwhile
   */
  append(key: AttemptKey, pieces: readonly LogPiece[], before: LogOffsets): Promise<'stored' | 'gap'> {
    return this.#changes.run(key, async () => this.#append(await this.#begin(key), pieces, before));
  }

  async #append(log: CopiedLog, pieces: readonly LogPiece[], before: LogOffsets): Promise<'stored' | 'gap'> {
    const name = attemptName(log);
    // The runner is resending the log from the start, and there may be space now, so we forget earlier truncations.
    if (before.stdout + before.stderr === 0) this.#cuts.delete(name);
    const cuts = this.#cuts.get(name) ?? new Map<keyof LogOffsets, string>();
    const isMissing = (stream: keyof LogOffsets): boolean =>
      !cuts.has(stream) && log.from[stream] < Math.min(before[stream], this.#logBytes);
    if (isMissing('stdout') || isMissing('stderr')) return 'gap';
    const room = this.#roomNow(dirname(this.folder));
    const isFull = room.free < reservedDiskBytes(room, BLOB_LIMITS);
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

  /** Returns the number of bytes that are stored of each output. */
  sizes(key: AttemptKey): LogOffsets {
    return this.#open.get(attemptName(key))?.from ?? this.#reader.sizes(key);
  }

  /** Returns the outputs of a running attempt that were cut, with the reasons. */
  cuts(key: AttemptKey): TruncatedOutputs {
    return this.#cuts.get(attemptName(key)) ?? NO_CUTS;
  }

  /**
   * Closes the logs of attempts that have ended or moved. It must be called with every event that this node applies.
   */
  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind !== 'job') continue;
      const { job } = event;
      if (isLive(job) && job.current.via !== undefined && job.current.via !== this.self)
        this.#release({ job: job.id, attempt: job.current.attempt }, 'moved');
      if (event.before === 'assigned' && !isLive(job)) {
        // A job that was handed back reuses its attempt number, so we remove the log before the next runner finds it.
        const key = { job: job.id, attempt: job.past.length + 1 };
        if (job.state === 'queued' || this.#isInUse(key)) this.#release(key, 'moved');
      }
      for (const { attempt, via } of job.past) {
        const key = { job: job.id, attempt };
        // A log from before a restart of this node is not open, so `#isInUse` alone would miss its end.
        const hasJustEnded = via !== undefined && attempt === job.past.length && WAS_LIVE.has(event.before);
        if (hasJustEnded || this.#isInUse(key)) this.#release(key, via === this.self ? 'ended' : 'moved');
      }
    }
  }

  /**
   * Checks all open logs after a snapshot has replaced the state, because no event reports the attempts that have ended
   * or moved meanwhile.
   */
  restored(): void {
    const names = new Set([...this.#open.keys(), ...this.#changes.locked.keys(), ...this.#moves.keys()]);
    for (const key of [...names].flatMap((name) => parseAttemptName(name) ?? [])) {
      this.#changes
        .run(key, () => this.#closeIfOver(key))
        .catch((err: unknown) =>
          this.#member.logger.warn({ err, job: key.job }, 'could not close the log of a hosted runner'),
        );
    }
  }

  async #closeIfOver(key: AttemptKey): Promise<void> {
    const job = await this.#dependencies.findJob(key.job);
    const isCurrent = job !== null && isLive(job) && job.current.attempt === key.attempt;
    if (isCurrent && (job.current.via ?? this.self) === this.self) return;
    await this.#close(key, job?.past[key.attempt - 1]?.via === this.self ? 'ended' : 'moved');
  }

  #isInUse(key: AttemptKey): boolean {
    if (this.#open.size + this.#changes.locked.size === 0) return false;
    return this.#open.has(attemptName(key)) || this.#changes.locked.has(attemptName(key));
  }

  #release(key: AttemptKey, how: 'ended' | 'moved'): void {
    if (this.#isInUse(key) || this.#has(key)) void this.#changes.run(key, () => this.#close(key, how));
  }

  /** Removes the files of logs that are archived, or that another member has. */
  async sweep(): Promise<void> {
    try {
      // The folder may not exist yet, and then there is nothing to remove.
      for (const name of await readdir(this.folder).catch(() => [])) {
        const key = parseAttemptName(name);
        if (key === null || this.#open.has(name)) continue;
        const job = this.#member.replica.state.jobs.get(key.job);
        if (job !== undefined && isLive(job) && job.current.attempt === key.attempt) continue;
        if (!(await this.#dependencies.lacksLog(key)))
          await rm(attemptLayout(this.folder, key).root, { recursive: true });
      }
    } catch (error) {
      this.#member.logger.warn({ err: error }, 'could not remove archived logs of hosted runners');
    }
  }

  /** Returns a reader that finds both the pushed logs and those of this machine's own runner. */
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

  /**
   * Reads a pushed log. A following reader first waits until the runner has resent the bytes that the reader already
   * got from another member.
   */
  async *#readFrom(key: AttemptKey, query: Parameters<LogReader['read']>[1], signal: AbortSignal) {
    const name = attemptName(key);
    const { stdout = 0, stderr = 0 } = query.from ?? {};
    const isBehind = (): boolean => {
      const sizes = this.sizes(key);
      return sizes.stdout < stdout || sizes.stderr < stderr;
    };
    const move = new AbortController();
    const moves = this.#moves.get(name) ?? new Set();
    this.#moves.set(name, moves.add(move));
    const stop = AbortSignal.any([signal, move.signal]);
    try {
      while (query.follow && isBehind() && this.#open.has(name) && !stop.aborted) {
        await sleepOrAbort(POLL_MS, { signal: stop });
      }
      if (!stop.aborted && !isBehind()) yield* this.#reader.read(key, query, stop);
    } finally {
      moves.delete(move);
      if (moves.size === 0) this.#moves.delete(name);
    }
    if (move.signal.aborted || !this.#has(key)) throw new Fault('peerUnreachable', 'another member has this log now');
  }

  #has(key: AttemptKey): boolean {
    return existsSync(attemptLayout(this.folder, key).root);
  }

  async #close(key: AttemptKey, how: 'ended' | 'moved'): Promise<void> {
    const name = attemptName(key);
    const layout = attemptLayout(this.folder, key);
    this.#open.delete(name);
    this.#cuts.delete(name);
    try {
      if (how === 'moved') {
        for (const move of this.#moves.get(name) ?? []) move.abort();
        return await rm(layout.root, { recursive: true, force: true });
      }
      if (!this.#has(key) || existsSync(layout.forgotten)) return;
      // Readers that follow the log stop when they see this marker file.
      await writeFile(layout.forgotten, '', { mode: FILE_MODE });
      this.#dependencies.archiver.ended(key);
    } catch (error) {
      this.#member.logger.warn({ err: error, job: key.job }, 'could not close the log of a hosted runner');
    }
  }
}

/** Returns the end with the truncated outputs and the reasons for their truncation added. */
export function withCuts(end: AttemptEnd, cuts: TruncatedOutputs): AttemptEnd {
  if (cuts.size === 0) return end;
  const reasons = [...cuts].map(([stream, why]) => `${stream} cut ${why}`);
  const cut = [...new Set([...(end.cut ?? []), ...cuts.keys()])];
  return { ...end, cut, reason: [end.reason, ...reasons].filter((one) => one !== null).join('; ') };
}
