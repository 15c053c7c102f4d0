import { z } from 'zod';
import { unreachable } from '../../base/errors.ts';
import type { Timestamp } from '../../base/time.ts';
import { largeSpecSchema } from '../../jobs/check-spec.ts';
import {
  type EndedAttempt,
  isFinal,
  type Job,
  JOB_STATES,
  type LiveAttempt,
  type RunnerNames,
  type Wait,
} from '../../jobs/job.ts';
import { raisedMemoryAfter } from '../../jobs/more-memory.ts';
import { time } from '../fields/fields.ts';
import type { Wire } from '../fields/wire.ts';
import { reuseField, reuseFieldOf } from './reuse-view.ts';

const usage = z.object({
  cpuUserMs: z.number(),
  cpuSystemMs: z.number(),
  maxRssBytes: z
    .number()
    .nullable()
    .describe('The peak resident set size in bytes; null if it stayed below the memory usage of the runner process.'),
  memoryPeakBytes: z
    .number()
    .optional()
    .describe(
      'The peak memory usage of all processes of the attempt together, in bytes, including the page cache. Absent if unknown.',
    ),
  readBytes: z.number().optional().describe('Bytes read from disk.'),
  writtenBytes: z.number().optional().describe('Bytes written to disk.'),
});

export const attemptView = z.object({
  attempt: z.int(),
  runner: z.string(),
  runnerName: z
    .exactOptional(z.string())
    .describe("The name of the attempt's machine, which is kept after the machine is gone. Absent if unknown."),
  pool: z
    .exactOptional(z.string())
    .describe("The label `pool` of the attempt's machine. Absent if it has none, or if unknown."),
  devices: z
    .exactOptional(z.array(z.object({ kind: z.string(), labels: z.record(z.string(), z.string()) })))
    .describe(
      'The devices that the attempt holds or held, by the name of their resource. Absent if there are none, or if unknown.',
    ),
  state: z.enum(['assigned', 'running', 'succeeded', 'failed', 'timedOut', 'cancelled', 'lost', 'preempted']),
  assignedAt: time,
  startedAt: time.nullable(),
  endedAt: time.nullable(),
  exitCode: z.int().nullable(),
  signal: z.string().nullable(),
  reason: z.string().nullable(),
  usage: usage.nullable(),
  raisedMemoryBytes: z
    .exactOptional(z.int())
    .describe('The memory that the attempt got instead of that of the spec, because an earlier one had too little.'),
  outputs: z
    .object({
      rootDigest: z.string().describe('The digest of the root of the tree, as `sha256:…`.'),
      entries: z.int().describe('The number of files, folders and symbolic links.'),
      bytes: z.int().describe('The total size of the files, in bytes.'),
      lost: z
        .exactOptional(z.literal(true))
        .describe('Present if the cluster was restored from a backup that lacked some or all of the files.'),
    })
    .nullable()
    .describe('The output files of the attempt; null if it has none or has not ended, or if they were not kept.'),
});
export type AttemptView = Wire<typeof attemptView>;

export const waitView = z.union([
  z.object({ why: z.literal('dependencies'), missing: z.array(z.string()) }),
  z.object({ why: z.enum(['notBefore', 'backoff']), until: time }),
  z.object({ why: z.enum(['resourceGroup', 'group']) }),
]);
export type WaitView = Wire<typeof waitView>;

export const jobView = z
  .object({
    id: z.string(),
    state: z.enum(JOB_STATES),
    spec: largeSpecSchema,
    project: z.string(),
    queue: z.string(),
    submittedBy: z.string(),
    submittedAt: time,
    finalAt: time.nullable(),
    exitCode: z.int().nullable().describe('The exit code of the last attempt, or null if there is none.'),
    signal: z.string().nullable(),
    reason: z.string().nullable(),
    cancelRequestedAt: z
      .exactOptional(time)
      .describe('When the job was asked to stop. Present only until its machine has stopped it.'),
    attempts: z.array(attemptView),
    parent: z.string().nullable(),
    awaitedBy: z
      .exactOptional(z.string())
      .describe('The id of a job that waits for this one. That job may also be its parent.'),
    deploymentAbove: z
      .exactOptional(z.string())
      .describe('The environment of the deployment that has started this job or its group, or that waits for it.'),
    group: z.string().nullable(),
    schedule: z
      .object({
        name: z.string(),
        due: time.nullable().describe('The scheduled time, or null if the schedule was triggered manually.'),
      })
      .nullable()
      .describe('The schedule that submitted the job, or null if no schedule did.'),
    waitsFor: waitView.nullable().describe('Why the job is not queued yet; null unless its state is `waiting`.'),
    reuse: reuseField,
    index: z.int(),
  })
  .meta({ id: 'Job' });
export type JobView = Wire<typeof jobView>;

export function toJobView(job: Job): JobView {
  const views = job.past.map(endedView);
  if (job.state === 'assigned' || job.state === 'running') views.push(liveView(job.current));
  const attempts = views.map((view, before) => withRaisedMemory(view, job.past.slice(0, before)));
  const last = attempts.at(-1);
  return {
    id: job.id,
    state: job.state,
    spec: job.spec,
    project: job.plan.project,
    queue: job.plan.queue,
    submittedBy: job.submittedBy,
    submittedAt: toTime(job.submittedAt),
    finalAt: isFinal(job) ? toTime(job.finalAt) : null,
    exitCode: last?.exitCode ?? null,
    signal: last?.signal ?? null,
    reason: isFinal(job) ? job.reason : null,
    ...('cancel' in job && job.cancel !== null && { cancelRequestedAt: toTime(job.cancel.at) }),
    attempts,
    parent: job.plan.parent,
    ...(job.plan.awaitedBy !== undefined && { awaitedBy: job.plan.awaitedBy }),
    ...(job.deploymentAbove !== undefined && { deploymentAbove: job.deploymentAbove }),
    group: job.plan.group,
    schedule: scheduleView(job),
    waitsFor: job.state === 'waiting' ? toWaitView(job) : null,
    ...reuseFieldOf(job),
    index: job.index,
  };
}

function withRaisedMemory(view: AttemptView, earlier: readonly EndedAttempt[]): AttemptView {
  const raisedMemoryBytes = raisedMemoryAfter(earlier);
  return raisedMemoryBytes === undefined ? view : { ...view, raisedMemoryBytes };
}

function scheduleView({ schedule }: Job): JobView['schedule'] {
  if (schedule === undefined) return null;
  return { name: schedule.name, due: schedule.due === null ? null : toTime(schedule.due) };
}

/** Converts what a job waits for to the form in which the API shows it. */
export function toWaitView(wait: Wait): WaitView {
  switch (wait.why) {
    case 'dependencies':
      return { why: wait.why, missing: wait.missing };
    // Released clients fail on a reason that they do not know. The field `reuse` has the details.
    case 'reuse':
      return { why: 'dependencies', missing: [] };
    case 'notBefore':
    case 'backoff':
      return { why: wait.why, until: toTime(wait.until) };
    case 'resourceGroup':
    case 'group':
      return { why: wait.why };
    default:
      return unreachable(wait);
  }
}

function namesOf({ runnerName, pool }: RunnerNames): RunnerNames {
  return { ...(runnerName && { runnerName }), ...(pool && { pool }) };
}

function liveView(attempt: LiveAttempt): AttemptView {
  return {
    attempt: attempt.attempt,
    runner: attempt.runner,
    ...namesOf(attempt),
    ...(attempt.devices && { devices: [...attempt.devices] }),
    state: attempt.state,
    assignedAt: toTime(attempt.assignedAt),
    startedAt: attempt.state === 'running' ? toTime(attempt.startedAt) : null,
    endedAt: null,
    exitCode: null,
    signal: null,
    reason: null,
    usage: null,
    outputs: null,
  };
}

function endedView(attempt: EndedAttempt): AttemptView {
  const { outputs = null, outputsLost } = attempt;
  return {
    attempt: attempt.attempt,
    runner: attempt.runner,
    ...namesOf(attempt),
    ...(attempt.devices && { devices: [...attempt.devices] }),
    state: attempt.outcome,
    assignedAt: toTime(attempt.assignedAt),
    startedAt: attempt.startedAt === null ? null : toTime(attempt.startedAt),
    endedAt: toTime(attempt.endedAt),
    exitCode: attempt.exitCode,
    signal: attempt.signal,
    reason: attempt.reason,
    usage: attempt.usage,
    outputs: outputs !== null && outputsLost ? { ...outputs, lost: true } : outputs,
  };
}

/** Formats a timestamp as RFC 3339 in UTC. */
export function toTime(at: Timestamp): string {
  return new Date(at).toISOString();
}
