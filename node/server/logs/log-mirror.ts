import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { z } from 'zod';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { rankHolders } from '../../../src/content/cas/placement.ts';
import type { Job } from '../../../src/jobs/job.ts';
import type { LogLocationRecord } from '../../../src/state/member.ts';
import { BLOB_LIMITS, type Disk } from '../../blobs/bytes/index.ts';
import { reservedDiskBytes } from '../../blobs/index.ts';
import {
  type AttemptKey,
  attemptLayout,
  attemptName,
  parseAttemptName,
} from '../../platform/attempts/attempt-layout.ts';
import { alignedDelayMs } from '../../platform/every.ts';
import { count } from '../../platform/messages/declarations.ts';
import type { LogOffsets, LogPiece, LogReader } from '../../runner/index.ts';
import type { Member } from '../member/member.ts';
import { decodeLogFrames, encodeLogFrame, OPEN } from '../p2p/open-messages.ts';
import { CopiedLog } from './copied-log.ts';
import { LOG_ARCHIVE_LIMITS, type LogArchiveLimits } from './limits.ts';
import type { LogArchiver } from './log-archiver.ts';

export interface LogMirrorDependencies {
  readonly jobs: {
    find(id: JobId): Promise<Job | null>;
    findLog(id: JobId, attempt: number): Promise<LogLocationRecord | null>;
  };
  /** The archiver for the copies on this node. */
  readonly archiver: Pick<LogArchiver, 'ended' | 'stop'>;
  readonly disk: Pick<Disk, 'room'>;
}

export interface LogMirrorOptions {
  /** A folder that contains only copies. */
  readonly folder: string;
  readonly limits?: Partial<LogArchiveLimits>;
}

type RemoteAttempt = AttemptKey & { readonly runner: NodeId };

/**
 * Copies the logs of jobs that run on other members, so that they can be read if such a member fails. `chooseKeeper`
 * decides which logs this node copies. About once a second it asks the members for new output. A copy is deleted once
 * the log is archived; if the job's machine is lost, the copy is archived instead. Members do not push their logs as
 * workers do, because versions up to 0.3 only pull.
 */
export class LogMirror {
  readonly #member: Member;
  readonly #dependencies: LogMirrorDependencies;
  readonly #folder: string;
  readonly #limits: LogArchiveLimits;
  readonly #copies = new Map<string, CopiedLog>();
  readonly #stopped = new AbortController();
  #timer: NodeJS.Timeout | null = null;

  constructor(member: Member, dependencies: LogMirrorDependencies, { folder, limits }: LogMirrorOptions) {
    this.#member = member;
    this.#dependencies = dependencies;
    this.#folder = folder;
    this.#limits = { ...LOG_ARCHIVE_LIMITS, ...limits };
  }

  start(): void {
    void this.#work(() => this.#findCopies());
  }

  stop(): void {
    this.#stopped.abort(new Error('this node is stopping'));
    this.#dependencies.archiver.stop();
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  async #work(task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      if (!this.#stopped.signal.aborted)
        this.#member.logger.warn({ err: error }, 'could not copy the logs of running jobs');
    }
    if (this.#stopped.signal.aborted) return;
    this.#timer = setTimeout(() => void this.#work(() => this.#round()), alignedDelayMs(this.#limits.copyEveryMs));
  }

  /** Finds the copies of an earlier process of this node. */
  async #findCopies(): Promise<void> {
    // The folder may not exist yet, and then there are no copies.
    const names = await readdir(this.#folder).catch(() => []);
    for (const key of names.flatMap((name) => parseAttemptName(name) ?? [])) await this.#openCopy(key).find();
  }

  async #round(): Promise<void> {
    const live = await this.#liveElsewhere(Date.now());
    const byRunner = Map.groupBy(live, ({ runner }) => runner);
    const connected = new Set(this.#member.network.connected());
    const reachable = [...byRunner].filter(([runner]) => connected.has(runner));
    if (await this.#hasRoom(reachable.length * this.#limits.copyBytes))
      await Promise.all(reachable.map(([runner, attempts]) => this.#copyFrom(runner, attempts)));
    const running = new Set(live.map(attemptName));
    for (const [name, copy] of this.#copies) if (!running.has(name)) await this.#settle(name, copy);
  }

  /** Whether there is disk space for copies. The space that blobs leave free is reserved for the consensus log. */
  async #hasRoom(bytes: number): Promise<boolean> {
    const room = await this.#dependencies.disk.room(dirname(this.#folder));
    return room.free - bytes >= reservedDiskBytes(room, BLOB_LIMITS);
  }

  /**
   * Returns the running jobs of other machines whose logs this node copies. Jobs that started only recently are left
   * out.
   */
  async #liveElsewhere(now: Timestamp): Promise<readonly RemoteAttempt[]> {
    const { self, replica } = this.#member;
    const { allocationList, jobs, runners, nodes } = replica.state;
    const live: RemoteAttempt[] = [];
    let scanned = 0;
    const candidates = [...nodes.keys()].filter((id) => id === self || runners.get(id)?.state !== 'lost');
    for (const { record, jobs: ids } of allocationList) {
      // Workers are skipped too, because they push their logs to a member themselves.
      if (record.id === self || record.state === 'lost' || record.worker !== undefined) continue;
      const others = candidates.filter((id) => id !== record.id);
      for (const id of ids) {
        if ((scanned += 1) % this.#limits.jobsPerTurn === 0) await nextTurn();
        const job = jobs.get(id);
        if (job?.state !== 'running' || job.current.state !== 'running') continue;
        if (now - job.current.startedAt < this.#limits.copyAfterMs || chooseKeeper(id, others) !== self) continue;
        live.push({ job: id, attempt: job.current.attempt, runner: record.id });
        if (live.length >= this.#limits.copies) return live;
      }
    }
    return live;
  }

  async #copyFrom(runner: NodeId, attempts: readonly AttemptKey[]): Promise<void> {
    const { network, logger } = this.#member;
    const { copyBytes, copiedLogBytes, copiedBytes, copiesPerRequest, copyMs } = this.#limits;
    const held = [...this.#copies.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    if (held >= copiedBytes) return;
    const copies = attempts.map((key) => this.#openCopy(key)).filter(({ bytes }) => bytes < copiedLogBytes);
    if (copies.length === 0) return;
    // A random start lets every log be copied, even if one log uses up a whole round.
    const first = Math.floor(Math.random() * copies.length);
    const turn = [...copies.slice(first), ...copies.slice(0, first)].slice(0, copiesPerRequest);
    const logs = turn.map(({ job, attempt, from }) => ({ job, attempt, from }));
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(copyMs)]);
    try {
      const chunks = network.open(runner, OPEN.encode({ kind: 'logGrowth', logs, maxBytes: copyBytes }), signal);
      for await (const { position, piece } of decodeGrowth(chunks)) await turn[position]?.add(piece);
    } catch (error) {
      logger.debug({ err: error, runner }, 'could not copy new output from a machine');
    }
  }

  /** Handles a copy whose attempt no longer runs or is no longer copied here. */
  async #settle(name: string, copy: CopiedLog): Promise<void> {
    const { jobs, archiver } = this.#dependencies;
    const job = await jobs.find(copy.job);
    const attempt = job?.past.find((past) => past.attempt === copy.attempt);
    // Keep the copy while the attempt runs, even if another node copies the log now or its machine is unreachable.
    if (job !== null && attempt === undefined) return;
    if (attempt === undefined || copy.bytes === 0 || (await jobs.findLog(copy.job, copy.attempt)) !== null) {
      this.#copies.delete(name);
      return await copy.remove();
    }
    const runner = this.#member.replica.state.runners.get(attempt.runner);
    const isLost = runner === undefined || runner.state === 'lost' || runner.incarnation !== attempt.incarnation;
    if (isLost || Date.now() - attempt.endedAt > this.#limits.ownMachineMs) archiver.ended(copy);
  }

  #openCopy(key: AttemptKey): CopiedLog {
    const name = attemptName(key);
    const copy = this.#copies.get(name) ?? new CopiedLog(key, attemptLayout(this.#folder, key));
    this.#copies.set(name, copy);
    return copy;
  }
}

/**
 * Returns the member that copies a job's logs. Every node computes the same result. The end of a job ID is random, so
 * it can serve as the hash.
 */
function chooseKeeper(job: JobId, members: readonly NodeId[]): NodeId | undefined {
  return rankHolders({ function: 'sha256', hash: job.replaceAll('-', '').slice(16) }, members)[0];
}

/** A log that another member copies, and how much of it that member has. */
export interface GrowingLog extends AttemptKey {
  readonly from: LogOffsets;
}

/** The most bytes of one log in a response, so that a fast log leaves room for others. */
const LOG_BYTES = 1024 * 1024;

/** Answers the mirror of another member with the new output of these logs. Each frame names its log by position. */
export async function* readGrowth(
  reader: LogReader,
  logs: readonly GrowingLog[],
  maxBytes: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  let bytesLeft = maxBytes;
  for (const [position, { job, attempt, from }] of logs.entries()) {
    // Even a log that has not grown costs a synchronous disk access, so we yield to the event loop regularly.
    if ((position + 1) % LOG_ARCHIVE_LIMITS.jobsPerTurn === 0) await nextTurn();
    const sizes = reader.sizes({ job, attempt });
    if (sizes.stdout === from.stdout && sizes.stderr === from.stderr) continue;
    const query = { stream: 'both', follow: false, tail: null, from } as const;
    let logBytes = 0;
    for await (const piece of reader.read({ job, attempt }, query, signal)) {
      yield encodeGrowth(position, piece);
      logBytes += piece.data.length;
      if (logBytes >= LOG_BYTES) break;
    }
    bytesLeft -= logBytes;
    if (bytesLeft <= 0) return;
  }
}

function encodeGrowth(position: number, { stream, at, data, offset }: LogPiece): Uint8Array {
  return encodeLogFrame([position, stream, at, data, offset]);
}

const growth = z.tuple([count, z.enum(['stdout', 'stderr']), z.string(), z.instanceof(Uint8Array), count]);

/**
 * Decodes the frames of `readGrowth`.
 * @throws as `decodeLogFrames`
 */
export async function* decodeGrowth(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ readonly position: number; readonly piece: LogPiece }, void> {
  for await (const [position, stream, at, data, offset] of decodeLogFrames(growth, chunks)) {
    yield { position, piece: { stream, at, data, offset } };
  }
}
