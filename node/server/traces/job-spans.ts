import type { Timestamp } from '../../../src/base/time.ts';
import type { EndedAttempt, FinalJob, Job } from '../../../src/jobs/job.ts';
import type { SpanContext } from '../../../src/jobs/traceparent.ts';
import type { SpanAttributes, TraceSpan } from './span.ts';
import { type AttemptPart, type JobSpanContext, partSpanId } from './trace-ids.ts';

/** Facts about a job that its record does not keep. A member knows them only if it was running when they happened. */
export interface ObservedJob {
  /** When a client retried the job. */
  readonly retriedAt?: Timestamp;
  /** For a successor, when its predecessor ended and freed the resources. */
  readonly roomAt?: Timestamp;
  /** How many attempts had ended when the job was last assigned to wait at a runner. */
  readonly attemptsBefore?: number;
}

/** Returns the span from a job's submission to its final state. It contains neither the command nor the environment. */
export function jobSpan(
  job: FinalJob,
  context: JobSpanContext,
  seen: ObservedJob,
  links: readonly SpanContext[],
): TraceSpan {
  const { id, spec, plan, state, reason, past, finalAt } = job;
  const labels = Object.entries(spec.labels ?? {}).map(([name, value]) => [`quorate.label.${name}`, value] as const);
  return {
    ...context,
    name: spec.name ?? 'job',
    start: seen.retriedAt ?? job.submittedAt,
    end: finalAt,
    attributes: {
      'quorate.job.id': id,
      'quorate.job.state': state,
      'quorate.job.attempts': past.length,
      'quorate.job.parent': plan.parent,
      'quorate.project': plan.project,
      'quorate.queue': plan.queue,
      'quorate.group': plan.group,
      'quorate.schedule': job.schedule?.name,
      ...Object.fromEntries(labels),
    },
    links,
    ...spanError(state, reason),
  };
}

/** Returns the span of the last wait of a job that became final while it waited for an attempt. */
export function lastWaitSpan(job: FinalJob, context: JobSpanContext, seen: ObservedJob): TraceSpan {
  const attempt = job.past.length + 1;
  return partSpan(job, context, attempt, 'waiting', [waitingSince(job, attempt, seen), job.finalAt]);
}

/**
 * Returns the spans of the parts of an attempt, without gaps. The attempt's start and end come from the clock of its
 * runner, and the other times from that of the cluster. If these disagree, the parts around `running` become shorter.
 * @param now when the cluster learned of the end, which a runner reports after it has stored the outputs
 */
export function attemptSpans(
  job: Job,
  attempt: EndedAttempt,
  context: JobSpanContext,
  seen: ObservedJob,
  now: Timestamp,
): readonly TraceSpan[] {
  const { assignedAt, startedAt, endedAt, runner, outcome, reason, usage, outputs } = attempt;
  const { inputs, caches, image } = job.spec;
  const part = (name: AttemptPart, start: Timestamp, end: Timestamp, attributes: SpanAttributes = {}): TraceSpan =>
    partSpan(job, context, attempt.attempt, name, [start, end], { 'quorate.runner': runner, ...attributes });
  const result = { 'quorate.attempt.outcome': outcome };
  const preparedAt = startedAt ?? endedAt;
  const fetches = (inputs ?? caches ?? image) !== undefined;
  const waitedUntil = fetches ? Math.min(preparedAt, Math.max(assignedAt, seen.roomAt ?? 0)) : preparedAt;
  const before = [
    part('waiting', waitingSince(job, attempt.attempt, seen), waitedUntil),
    ...(fetches ? [part('fetching inputs', waitedUntil, preparedAt)] : []),
  ];
  if (startedAt === null) {
    const last = before.pop() as TraceSpan;
    return [...before, { ...last, attributes: { ...last.attributes, ...result }, ...spanError(outcome, reason) }];
  }
  const running = part('running', startedAt, endedAt, {
    ...result,
    'process.exit.code': attempt.exitCode,
    'quorate.attempt.signal': attempt.signal,
    'quorate.attempt.cpu_ms': usage && usage.cpuUserMs + usage.cpuSystemMs,
    'quorate.attempt.memory_bytes': usage?.memoryPeakBytes ?? usage?.maxRssBytes,
  });
  const stores = attempt.lostWith === undefined && (outputs ?? job.spec.outputs ?? caches) !== undefined;
  const stored = { 'quorate.outputs.bytes': outputs?.bytes, 'quorate.outputs.entries': outputs?.entries };
  return [
    ...before,
    { ...running, ...spanError(outcome, reason) },
    ...(stores ? [part('storing outputs', endedAt, Math.max(endedAt, now), stored)] : []),
  ];
}

function waitingSince({ past, submittedAt }: Job, attempt: number, { retriedAt = 0 }: ObservedJob): Timestamp {
  return Math.max(past[attempt - 2]?.endedAt ?? submittedAt, retriedAt);
}

function partSpan(
  job: Job,
  { traceId, spanId: parentSpanId }: JobSpanContext,
  attempt: number,
  name: AttemptPart,
  [start, end]: readonly [Timestamp, Timestamp],
  more: SpanAttributes = {},
): TraceSpan {
  const attributes = { 'quorate.job.id': job.id, 'quorate.attempt': attempt, ...more };
  return { traceId, spanId: partSpanId(job, attempt, name), parentSpanId, name, start, end, attributes };
}

/** Returns the error of a span with this outcome. Cancelling and preempting are decisions, not errors. */
function spanError(
  outcome: FinalJob['state'] | EndedAttempt['outcome'],
  reason: string | null,
): Pick<TraceSpan, 'error'> {
  const isError = outcome !== 'succeeded' && outcome !== 'cancelled' && outcome !== 'preempted';
  return isError ? { error: reason ?? outcome } : {};
}
