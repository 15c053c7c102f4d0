import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { AttemptEnd, LiveJob } from '../../../src/jobs/job.ts';
import type { EndedCommand } from '../../../src/state/commands/ended.ts';
import type { StartedCommand } from '../../../src/state/commands/started.ts';
import type { Command } from '../../../src/state/proposal.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { LogOffsets, LogPiece } from '../../runner/protocol/ports.ts';
import type { LogReceipt, SentLog } from '../../worker/protocol/streams.ts';
import { type HostedLogs, withCuts } from '../hosted/hosted-logs.ts';
import type { DurableEnds } from '../logs/durable-ends.ts';
import type { Replica } from '../replica/replica.ts';
import type { EndLogs, WorkerSession } from './worker-session.ts';

export interface WorkerLogsDependencies {
  readonly replica: Pick<Replica, 'propose'>;
  readonly logs: Pick<HostedLogs, 'self' | 'append' | 'sizes' | 'cuts'>;
  readonly ends: Pick<DurableEnds, 'withLogs'>;
  readonly logger: Logger;
  readonly now: () => number;
}

type Sender = Pick<WorkerSession, 'jobOf'>;

/**
 * Stores the logs that workers send. An attempt gets `via` with its first output, so one without output costs neither a
 * file nor a command. After a move, `via` names the previous member until this one has at least as much.
 */
export class WorkerLogs implements EndLogs {
  readonly #parts: WorkerLogsDependencies;
  readonly #busy = new WeakSet<Sender>();

  constructor(dependencies: WorkerLogsDependencies) {
    this.#parts = dependencies;
  }

  /** @throws Fault `overloaded` while the previous call of this session is handled; others without a leader */
  async append(session: Sender, sent: readonly SentLog[]): Promise<LogReceipt[]> {
    if (this.#busy.has(session)) throw new Fault('overloaded', 'the previous logs of this worker are not stored yet');
    this.#busy.add(session);
    try {
      const receipts: LogReceipt[] = [];
      for (const log of sent) receipts.push(await this.#store(session, log));
      const commands = sent.flatMap((log) => this.#announcement(session, log));
      if (commands.length > 0) await this.#parts.replica.propose(SYSTEM, commands);
      return receipts;
    } finally {
      this.#busy.delete(session);
    }
  }

  /**
   * Returns the commands for the end of a current attempt. The last is that end, with what this member has of its log.
   * @throws Fault `logUnavailable` if this member has less than the worker has delivered, which then sends the rest
   */
  complete({ current }: LiveJob, command: EndedCommand): readonly (StartedCommand | EndedCommand)[] {
    const { logs } = this.#parts;
    const { job, attempt, incarnation, startedAt } = command;
    const { silent, logBytes: delivered = 0, ...end } = command.end;
    const ending = (reported: AttemptEnd, ...before: StartedCommand[]) => [...before, { ...command, end: reported }];
    if (startedAt === null) return ending(end);
    if (silent === true && current.via === undefined) return ending({ ...end, silent });
    const { stdout, stderr } = logs.sizes(command);
    const logBytes = stdout + stderr;
    if (logBytes < delivered) throw new Fault('logUnavailable', 'this member does not have the whole log yet');
    const cuts = logs.cuts(command);
    if (logBytes === 0 && cuts.size === 0 && end.cut === undefined)
      return ending(current.via === undefined ? { ...end, silent: true } : end);
    const { runner } = current;
    const reported = { ...withCuts(end, cuts), logBytes };
    if (current.via === logs.self || (current.via !== undefined && delivered === 0)) return ending(reported);
    return ending(reported, { kind: 'started', job, attempt, runner, incarnation, at: startedAt, via: logs.self });
  }

  withLogs(commands: readonly Command[]): Promise<readonly Command[]> {
    return this.#parts.ends.withLogs(commands);
  }

  async #store(session: Sender, log: SentLog): Promise<LogReceipt> {
    const { logs, logger, now } = this.#parts;
    const key = { job: log.job, attempt: log.attempt };
    // The worker has no assignment that this replica lacks: it is not older than those of earlier members.
    if (jobOf(session, key) === null) return { kind: 'stale' };
    try {
      await logs.append(key, piecesOf(log, now()), log.from);
      return { kind: 'held', sizes: logs.sizes(key), full: [...logs.cuts(key).keys()] };
    } catch (err) {
      // Otherwise the job could not end, and would run again.
      logger.warn({ err, ...key }, 'could not store the log of a job on a worker; the rest of it is dropped');
      return { kind: 'held', sizes: logs.sizes(key), full: ['stdout', 'stderr'] };
    }
  }

  #announcement(session: Sender, { job, attempt, readableAt }: SentLog): readonly StartedCommand[] {
    const { logs } = this.#parts;
    const current = jobOf(session, { job, attempt })?.current;
    if (readableAt === undefined || current?.state !== 'running' || current.via === logs.self) return [];
    const sizes = logs.sizes({ job, attempt });
    const isReadable = current.via === undefined ? sizes.stdout + sizes.stderr > 0 : covers(sizes, readableAt);
    const { runner, incarnation, startedAt: at } = current;
    return isReadable ? [{ kind: 'started', job, attempt, runner, incarnation, at, via: logs.self }] : [];
  }
}

function jobOf(session: Sender, attempt: AttemptKey): LiveJob | null {
  try {
    return session.jobOf(attempt);
  } catch (error) {
    if (error instanceof Rejection) return null;
    throw error;
  }
}

function covers(sizes: LogOffsets, wanted: LogOffsets): boolean {
  return sizes.stdout >= wanted.stdout && sizes.stderr >= wanted.stderr;
}

function piecesOf({ from, pieces }: SentLog, now: number): readonly LogPiece[] {
  const next = { ...from };
  return pieces.map(({ stream, ageMs, data }) => {
    const offset = next[stream];
    next[stream] += data.length;
    return { stream, at: new Date(Math.max(0, now - ageMs)).toISOString(), data, offset };
  });
}
