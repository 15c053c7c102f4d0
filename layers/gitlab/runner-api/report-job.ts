import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import type { JobAttempt } from '../../../src/access/auth.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { shortText } from '../../../src/base/fields.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { cancelGraceMsOf } from '../../../src/jobs/plan.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type RouteAnswer, type CoreServices, type Headers, readBytes } from '../../../node/server/index.ts';
import { RunnerAnswer } from './gitlab-protocol.ts';
import { isLogComplete, type LogIntake, type ReceivedLog } from './log-intake.ts';
import { currentJob, hasEndedAsReported, type ReportedAttempt, toHostedAttempt } from './runner-access.ts';
import { truncatedStreamsOf, type ReportedEnd, toAttemptEnd, toFramedEnd } from './translation/attempt-end.ts';
import { readFramedLog } from './translation/framed-log.ts';
import { readLog, readLogEnd } from './translation/log-lines.ts';

export const reportBody = z.object({
  token: shortText.optional(),
  state: shortText.optional(),
  exit_code: z.int().optional(),
  failure_reason: shortText.optional(),
  output: z.object({ checksum: shortText.optional(), bytesize: z.int().optional() }).optional(),
});
type Report = z.output<typeof reportBody>;

export interface ReportContext {
  readonly core: CoreServices;
  readonly intake: LogIntake;
  readonly now: () => number;
}

/** The interval in seconds at which a runner sends new output. It accepts only whole seconds. */
const UPDATE_SECONDS = '1';
/** How long a cancelled job may take to end, in addition to its `cancelGracePeriod`. Then the runner kills it. */
const CANCEL_MS = 60_000;
const RANGE = /^(\d{1,15})-(\d{1,15})$/;

/** Handles a runner's report that a job runs, or of how it ended. */
export async function reportState(
  context: ReportContext,
  attempt: ReportedAttempt,
  number: number,
  report: Report,
): Promise<RouteAnswer<object>> {
  const { core, intake } = context;
  const { state, output } = report;
  return await intake.inTurn(attempt, async () => {
    const isEnd = state === 'success' || state === 'failed';
    // A runner repeats its final report if the response was lost, so a duplicate succeeds without any effect.
    if (isEnd && (await hasEndedAsReported(core, attempt))) return { kind: 'json', status: 200, body: {} };
    const job = await recordHeartbeat(context, attempt, number);
    const status = await statusOf(context, job);
    const key = toHostedAttempt(job);
    if (!isEnd) {
      expectLease(core, job);
      if (status['job-status'] !== 'canceled') await core.hosted.started(key);
      return { kind: 'json', status: 200, body: {}, headers: status };
    }
    const received = intake.get(attempt);
    const { reading } = received;
    const isStored = async (): Promise<boolean> => {
      await core.hosted.started(key);
      const pieces = reading.format === 'framed' ? [] : readLogEnd(reading, context.now()).pieces;
      return (await core.hosted.appendLog(key, pieces, reading.sizes)) === 'stored';
    };
    if (!isLogComplete(received, output) || !(await isStored())) {
      // The status 412 makes the runner send the whole log again.
      intake.forget(attempt);
      throw new RunnerAnswer(412, 'Precondition Failed: this node does not have the whole log', status);
    }
    await endAttempt(context, job, { ...report, state }, received);
    intake.forget(attempt);
    return { kind: 'json', status: 200, body: {}, headers: status };
  });
}

async function endAttempt(
  { core, intake }: ReportContext,
  job: LiveJob,
  report: ReportedEnd,
  { reading, tail }: ReceivedLog,
): Promise<void> {
  const key = toHostedAttempt(job);
  if (reading.format === 'plain') return await core.hosted.ended(key, toAttemptEnd(report, tail));
  const messages = await core.hosted.maskText(key, reading.messages.join('\n'));
  const { current } = job;
  const hasUploaded =
    (current.state === 'running' && current.outputs !== undefined) ||
    intake.hasUpload({ id: job.id, attempt: current.attempt });
  const end = toFramedEnd(report, reading, { lastOutput: tail, messages, hasUploaded });
  await core.hosted.ended(key, end, truncatedStreamsOf(reading, end));
}

/** Handles the next piece of a job's log from its runner. */
export async function receiveLog(
  context: ReportContext,
  attempt: ReportedAttempt,
  number: number,
  raw: IncomingMessage,
): Promise<RouteAnswer<never>> {
  const { core, intake } = context;
  return await intake.inTurn(attempt, async () => {
    const job = await recordHeartbeat(context, attempt, number);
    expectLease(core, job);
    const status = await statusOf(context, job);
    const [, first = '', last = ''] = RANGE.exec(raw.headers['content-range'] ?? '') ?? [];
    if (last === '')
      throw new Rejection('invalidRequest', 'Content-Range must be FIRST-LAST', { field: 'Content-Range' });
    const { size, reading } = intake.get(attempt);
    if (Number(first) !== size) {
      throw new RunnerAnswer(416, 'Range Not Satisfiable', { ...status, range: `0-${size}` });
    }
    const bytes = await readBytes(raw, { name: 'hostedLogPieceBytes', value: LIMITS.hostedLogPieceBytes });
    const length = Number(last) - Number(first) + 1;
    // Some runners send an exclusive end of the range, so one byte less is accepted too.
    if (bytes.length !== length && bytes.length !== length - 1) {
      throw new Rejection('invalidRequest', 'the length of the body does not match Content-Range', {
        field: 'Content-Range',
      });
    }
    if (status['job-status'] !== 'canceled') {
      await core.hosted.started(toHostedAttempt(job));
      const now = context.now();
      const read = reading.format === 'framed' ? readFramedLog(reading, bytes, now) : readLog(reading, bytes, now);
      if ((await core.hosted.appendLog(toHostedAttempt(job), read.pieces, reading.sizes)) === 'gap') {
        intake.forget(attempt);
        throw new RunnerAnswer(416, 'Range Not Satisfiable', { ...status, range: '0-0' });
      }
      intake.add(attempt, bytes, read.reading);
    }
    return { kind: 'empty', status: 202, headers: { ...status, range: `0-${size + bytes.length}` } };
  });
}

async function recordHeartbeat({ core }: ReportContext, attempt: JobAttempt, number: number): Promise<LiveJob> {
  const job = await currentJob(core, attempt, number);
  core.hosted.heard(job.current, [job.id]);
  return job;
}

/**
 * Checks that the job may still run under this node's lease.
 * @throws RunnerAnswer 403, at which the runner stops the job.
 */
function expectLease(core: CoreServices, { id }: LiveJob): void {
  if (!core.hosted.isEnding(id)) return;
  throw new RunnerAnswer(403, 'Forbidden: this node is cut off from the cluster, which runs the job again elsewhere');
}

/**
 * Returns the headers that report the status of a job to its runner. With `canceling`, the runner kills the script and
 * reports the end. With `canceled`, it kills everything and makes no further call, so the attempt is ended here. Older
 * runners know only `canceled`.
 */
async function statusOf({ core, now }: ReportContext, job: LiveJob): Promise<Headers> {
  const { cancel } = job;
  const isOverdue = cancel !== null && now() - cancel.at > CANCEL_MS + (cancelGraceMsOf(job.spec) ?? 0);
  if (isOverdue) {
    const reason = 'its runner was asked to kill it';
    await core.hosted.ended(toHostedAttempt(job), {
      outcome: 'cancelled',
      exitCode: null,
      signal: null,
      reason,
      usage: null,
    });
  }
  let status = 'running';
  if (cancel !== null) status = isOverdue ? 'canceled' : 'canceling';
  return { 'job-status': status, 'x-gitlab-trace-update-interval': UPDATE_SECONDS };
}
