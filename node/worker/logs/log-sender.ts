import type { Logger } from 'pino';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { OutputStream } from '../../platform/attempts/output-times.ts';
import type { LogOffsets, LogReader } from '../../runner/index.ts';
import type { Assignments, EndedEvent } from '../control/control.ts';
import type { Connection } from '../protocol/connection.ts';
import { appendLogs, LOG_CALL_LIMITS, type LogReceipt, type SentLog } from '../protocol/streams.ts';

/** How often the outputs of running jobs are checked, and the pause after a failed call. */
const SEND_EVERY_MS = 250;

const STREAMS = ['stdout', 'stderr'] as const;
const NOTHING: LogOffsets = { stdout: 0, stderr: 0 };

type Member = Pick<Connection, 'call'>;

export interface LogSenderDependencies {
  readonly link: { readonly current: Member | null };
  readonly assignments: Pick<Assignments, 'list'>;
  readonly reader: Pick<LogReader, 'read' | 'sizes'>;
  readonly logger: Logger;
}

/** What the member of the current connection has of a log. */
interface LogProgress {
  sizes: LogOffsets;
  /** The streams of which nothing more is sent. */
  full: readonly OutputStream[];
  /** The log's sizes when this member was first sent something. Earlier members have no more of the log than that. */
  readonly readableAt: LogOffsets;
  /** The result of the last call. `unconfirmed` means that it has failed or that none was made. */
  state: 'unconfirmed' | 'confirmed' | 'stale';
}

/** What still fits into a call. */
interface CallCapacity {
  bytes: number;
  pieces: number;
}

interface DueLog {
  readonly key: AttemptKey;
  readonly sizes: LogOffsets;
  readonly progress: LogProgress;
}

/**
 * Sends the output of this machine's attempts, which the runner has masked, to the member of the current connection.
 * One call is made at a time, so a slow member delays the logs but not the jobs. The files are the only buffer: a new
 * member is sent whatever it lacks, from the first byte if necessary.
 */
export class LogSender {
  readonly #dependencies: LogSenderDependencies;
  readonly #everyMs: number;
  readonly #stopped = new AbortController();
  /** Ended attempts whose logs are not delivered yet. */
  readonly #ending = new Map<string, { readonly key: AttemptKey; readonly done: PromiseWithResolvers<LogProgress> }>();
  /** Ended attempts whose logs were delivered, until their ends are reported. */
  readonly #delivered = new Set<string>();
  /** The progress of each log by attempt name, the least recently served first. */
  #progress = new Map<string, LogProgress>();
  #member: Member | null = null;
  #wake = new AbortController();

  constructor(dependencies: LogSenderDependencies, { everyMs = SEND_EVERY_MS }: { readonly everyMs?: number } = {}) {
    this.#dependencies = dependencies;
    this.#everyMs = everyMs;
  }

  start(): void {
    void this.#sendUntilStopped();
  }

  stop(): void {
    this.#stopped.abort();
    this.#wake.abort();
  }

  /**
   * Resolves once the member of the current connection has the whole log of an ended attempt, or all that can be sent.
   * It waits while there is no connection.
   * @returns the end, with the bytes that the member has
   */
  async deliver(event: EndedEvent): Promise<EndedEvent> {
    const { job, attempt, startedAt, end } = event;
    if (startedAt === null || end.silent === true) return event;
    const key = { job, attempt };
    const name = attemptName(key);
    const sizes = this.#readSizes(key);
    if (sizes.stdout + sizes.stderr === 0) return { ...event, end: { ...end, logBytes: 0 } };
    const known = this.#member === this.#dependencies.link.current ? this.#progress.get(name) : undefined;
    const held = known !== undefined && !isDue(known, sizes) ? known : await this.#whenDelivered(key);
    this.#delivered.add(name);
    // The member has no use for the log, because the end will be refused or repeats one that is committed.
    if (held.state === 'stale') return { ...event, end: { ...end, logBytes: sizes.stdout + sizes.stderr } };
    const missing = STREAMS.filter((stream) => held.sizes[stream] < sizes[stream]);
    const cut = [...new Set([...(end.cut ?? []), ...missing])];
    const logBytes = held.sizes.stdout + held.sizes.stderr;
    return { ...event, end: { ...end, logBytes, ...(cut.length > 0 && { cut }) } };
  }

  /** Calls `report` once the member that will get these ends has their logs. */
  async reportAfterLogs<Result>(
    ends: readonly EndedEvent[],
    report: (delivered: readonly EndedEvent[]) => Promise<Result>,
  ): Promise<Result> {
    try {
      const result = await report(await Promise.all(ends.map((end) => this.deliver(end))));
      for (const end of ends) this.#delivered.delete(attemptName(end));
      return result;
    } catch (error) {
      // The member may have refused the ends because it has lost a log, so the logs must be confirmed again.
      for (const progress of ends.flatMap((end) => this.#progress.get(attemptName(end)) ?? []))
        progress.state = 'unconfirmed';
      throw error;
    }
  }

  #whenDelivered(key: AttemptKey): Promise<LogProgress> {
    const ending = this.#ending.get(attemptName(key)) ?? { key, done: Promise.withResolvers<LogProgress>() };
    this.#ending.set(attemptName(key), ending);
    this.#wake.abort();
    return ending.done.promise;
  }

  async #sendUntilStopped(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      if (this.#wake.signal.aborted) this.#wake = new AbortController();
      try {
        if ((await this.#sendDue()) === 'done') await sleepOrAbort(this.#everyMs, { signal: this.#wake.signal });
      } catch (err) {
        this.#dependencies.logger.debug({ err }, 'logs could not be sent; trying again');
        await sleepOrAbort(this.#everyMs, { signal });
      }
    }
  }

  async #sendDue(): Promise<'more' | 'done'> {
    const member = this.#dependencies.link.current;
    if (member === null) return 'done';
    if (member !== this.#member) this.#progress = new Map();
    this.#member = member;
    const due = this.#findDue();
    const sent = await this.#read(due);
    if (sent.length === 0) return 'done';
    for (const { progress } of due.slice(0, sent.length)) progress.state = 'unconfirmed';
    const receipts = await member.call(appendLogs, sent);
    for (const [at, receipt] of receipts.entries()) if (due[at] !== undefined) this.#accept(due[at], receipt);
    return due.some(({ progress, sizes }) => isDue(progress, sizes)) ? 'more' : 'done';
  }

  /** Returns the logs that need a call. Logs are served in turn, so that a fast one leaves room for the others. */
  #findDue(): readonly DueLog[] {
    const running = this.#dependencies.assignments.list().filter(({ current }) => current.state === 'running');
    const keys = new Map<string, AttemptKey>();
    for (const { id: job, current } of running) {
      const key = { job, attempt: current.attempt };
      if (!this.#delivered.has(attemptName(key))) keys.set(attemptName(key), key);
    }
    for (const [name, { key }] of this.#ending) keys.set(name, key);
    for (const name of this.#progress.keys())
      if (!keys.has(name) && !this.#delivered.has(name)) this.#progress.delete(name);
    const due: DueLog[] = [];
    const inTurn = [...keys.keys().filter((name) => !this.#progress.has(name)), ...this.#progress.keys()];
    for (const name of inTurn) {
      const key = keys.get(name);
      if (key === undefined) continue;
      const sizes = this.#readSizes(key);
      if (sizes.stdout + sizes.stderr === 0 && !this.#ending.has(name)) continue;
      const progress = this.#progress.get(name) ?? {
        sizes: NOTHING,
        full: [],
        readableAt: sizes,
        state: 'unconfirmed',
      };
      this.#progress.set(name, progress);
      if (isDue(progress, sizes)) due.push({ key, sizes, progress });
      else this.#settle(name, progress);
    }
    return due;
  }

  /** Reads the unsent output of the due logs in order, until a call is full. */
  async #read(due: readonly DueLog[]): Promise<SentLog[]> {
    const room: CallCapacity = { ...LOG_CALL_LIMITS };
    const logs: SentLog[] = [];
    for (const log of due.slice(0, LOG_CALL_LIMITS.logs)) {
      if (room.bytes <= 0 || room.pieces <= 0) break;
      const { key, progress } = log;
      const readable = this.#ending.has(attemptName(key)) ? {} : { readableAt: progress.readableAt };
      logs.push({ ...key, from: progress.sizes, pieces: await this.#readPieces(log, room), ...readable });
    }
    return logs;
  }

  async #readPieces({ key, sizes, progress }: DueLog, room: CallCapacity): Promise<SentLog['pieces']> {
    const [first, second] = unsent(progress, sizes);
    if (first === undefined) return [];
    const query = { stream: second === undefined ? first : 'both', follow: false, tail: null } as const;
    const pieces: SentLog['pieces'] = [];
    try {
      const read = this.#dependencies.reader.read(key, { ...query, from: progress.sizes }, this.#stopped.signal);
      for await (const { stream, at, data, offset } of read) {
        // The job has truncated the file.
        if (offset < progress.sizes[stream]) break;
        pieces.push({ stream, ageMs: Math.max(0, Date.now() - Date.parse(at)), data });
        room.bytes -= data.length;
        room.pieces -= 1;
        if (room.bytes <= 0 || room.pieces <= 0) break;
      }
    } catch (err) {
      this.#dependencies.logger.warn({ err, ...key }, 'the output of a job could not be read');
    }
    if (pieces.length > 0) return pieces;
    // A running attempt is tried again later. The end of an attempt must not wait for a broken disk.
    if (!this.#ending.has(attemptName(key))) await sleepOrAbort(this.#everyMs, { signal: this.#stopped.signal });
    else progress.full = STREAMS;
    return pieces;
  }

  #accept({ key, progress }: DueLog, receipt: LogReceipt): void {
    const name = attemptName(key);
    progress.state = receipt.kind === 'stale' ? 'stale' : 'confirmed';
    if (receipt.kind === 'held') {
      progress.sizes = receipt.sizes;
      progress.full = [...new Set([...progress.full, ...receipt.full])];
    }
    this.#progress.delete(name);
    this.#progress.set(name, progress);
    if (this.#ending.has(name) && !isDue(progress, this.#readSizes(key))) this.#settle(name, progress);
  }

  #settle(name: string, progress: LogProgress): void {
    const ending = this.#ending.get(name);
    if (ending === undefined) return;
    this.#ending.delete(name);
    this.#delivered.add(name);
    ending.done.resolve(progress);
  }

  #readSizes(key: AttemptKey): LogOffsets {
    try {
      return this.#dependencies.reader.sizes(key);
    } catch (err) {
      this.#dependencies.logger.debug({ err, ...key }, 'the size of the output of a job is unknown');
      return NOTHING;
    }
  }
}

function unsent({ sizes: held, full }: LogProgress, sizes: LogOffsets): readonly OutputStream[] {
  return STREAMS.filter((stream) => !full.includes(stream) && held[stream] < sizes[stream]);
}

function isDue(progress: LogProgress, sizes: LogOffsets): boolean {
  return progress.state === 'unconfirmed' || (progress.state === 'confirmed' && unsent(progress, sizes).length > 0);
}
