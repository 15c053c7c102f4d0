import { Fault } from '../../../src/base/errors.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { LogOffsets, LogPiece } from '../../runner/index.ts';
import type { LogReceipt, SentLog } from '../../worker/protocol/index.ts';
import { type PushedLogs, withCuts } from '../logs/pushed-logs.ts';
import type { Member } from '../member/member.ts';
import { AttemptReports, type EndedReport, proposeDirectly, type StartedReport } from '../replica/attempt-reports.ts';
import { currentJob, type Reporter } from './worker-reports.ts';

/** The session of a worker. */
type Sender = Pick<Reporter, 'id'>;

/**
 * Stores the logs that workers send. An attempt's `via`, the member that has its log, is set at the first output, so a
 * silent attempt costs neither a file nor a command. After a worker switches members, `via` names the previous member
 * until the new one has at least as much of the log.
 */
export class WorkerLogs {
  readonly #member: Member;
  readonly #logs: Pick<PushedLogs, 'self' | 'append' | 'sizes' | 'cuts'>;
  readonly #reports: AttemptReports;
  readonly #busy = new WeakSet<Sender>();

  constructor(member: Member, logs: Pick<PushedLogs, 'self' | 'append' | 'sizes' | 'cuts'>) {
    const { replica } = member;
    this.#member = member;
    this.#logs = logs;
    this.#reports = new AttemptReports({ replica, propose: proposeDirectly(replica) });
  }

  /**
   * Stores the output that a worker has sent, and returns a receipt for each log.
   * @throws Fault `overloaded` while the previous call of this session is handled; other faults without a leader
   */
  async append(session: Sender, sent: readonly SentLog[]): Promise<LogReceipt[]> {
    if (this.#busy.has(session)) throw new Fault('overloaded', 'the previous logs of this worker are not stored yet');
    this.#busy.add(session);
    try {
      const receipts: LogReceipt[] = [];
      for (const log of sent) receipts.push(await this.#store(session, log));
      const starts = sent.flatMap((log) => this.#announcement(session, log));
      if (starts.length > 0) await this.#reports.started(starts);
      return receipts;
    } finally {
      this.#busy.delete(session);
    }
  }

  /**
   * Completes the end report of a current attempt with the size, truncations and location of its log.
   * @throws Fault `logUnavailable` if this member has less than the worker has delivered; the worker then sends the
   *   rest
   */
  complete({ current }: LiveJob, report: EndedReport): EndedReport {
    const { silent, logBytes: delivered = 0, ...end } = report.end;
    if (report.startedAt === null) return { ...report, end };
    if (silent === true && current.via === undefined) return { ...report, end: { ...end, silent } };
    const { stdout, stderr } = this.#logs.sizes(report);
    const logBytes = stdout + stderr;
    if (logBytes < delivered) throw new Fault('logUnavailable', 'this member does not have the whole log yet');
    const cuts = this.#logs.cuts(report);
    if (logBytes === 0 && cuts.size === 0 && end.cut === undefined)
      return { ...report, end: current.via === undefined ? { ...end, silent: true } : end };
    const keepsHolder = current.via === this.#logs.self || (current.via !== undefined && delivered === 0);
    return { ...report, end: { ...withCuts(end, cuts), logBytes }, ...(!keepsHolder && { via: this.#logs.self }) };
  }

  async #store(session: Sender, log: SentLog): Promise<LogReceipt> {
    const { replica, logger, now } = this.#member;
    const key = { job: log.job, attempt: log.attempt };
    // An unknown attempt is stale, not new: this replica caught up when the session began, so it knows every assignment
    // that the worker has.
    if (currentJob(replica.state, session.id, key) === null) return { kind: 'stale' };
    try {
      await this.#logs.append(key, toLogPieces(log, now()), log.from);
      return { kind: 'held', sizes: this.#logs.sizes(key), full: [...this.#logs.cuts(key).keys()] };
    } catch (err) {
      // The error is not passed on, because the job could then not end, and would run again.
      logger.warn({ err, ...key }, 'could not store the log of a job on a worker; the rest of it is dropped');
      return { kind: 'held', sizes: this.#logs.sizes(key), full: ['stdout', 'stderr'] };
    }
  }

  #announcement(session: Sender, { job, attempt, readableAt }: SentLog): readonly StartedReport[] {
    const { replica } = this.#member;
    const current = currentJob(replica.state, session.id, { job, attempt })?.current;
    if (readableAt === undefined || current?.state !== 'running' || current.via === this.#logs.self) return [];
    const sizes = this.#logs.sizes({ job, attempt });
    const isReadable = current.via === undefined ? sizes.stdout + sizes.stderr > 0 : covers(sizes, readableAt);
    const { runner, incarnation, startedAt: at } = current;
    return isReadable ? [{ job, attempt, runner, incarnation, at, via: this.#logs.self }] : [];
  }
}

function covers(sizes: LogOffsets, wanted: LogOffsets): boolean {
  return sizes.stdout >= wanted.stdout && sizes.stderr >= wanted.stderr;
}

function toLogPieces({ from, pieces }: SentLog, now: number): readonly LogPiece[] {
  const next = { ...from };
  return pieces.map(({ stream, ageMs, data }) => {
    const offset = next[stream];
    next[stream] += data.length;
    return { stream, at: new Date(Math.max(0, now - ageMs)).toISOString(), data, offset };
  });
}
