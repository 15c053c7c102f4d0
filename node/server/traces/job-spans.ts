import { hash } from 'node:crypto';
import type { GroupId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { EndedAttempt, FinalJob, Job } from '../../../src/jobs/job.ts';
import { parseTraceparent, type SpanContext } from '../../../src/jobs/traceparent.ts';
import type { Attributes, Span } from './span.ts';
import type { Sampler } from './trace-settings.ts';

/** What the record of a job does not keep. A member knows it if it was running then. */
export interface Seen {
  /** When a client retried it. */
  readonly retriedAt?: Timestamp;
  /** When the attempt before it on its runner ended, for which it had waited there. */
  readonly roomAt?: Timestamp;
  /** How many attempts had ended when it was last assigned to wait at a runner. */
  readonly attemptsBefore?: number;
}

/** The span from the submission to the final state. It has neither the command nor the environment. */
export function jobSpan(job: FinalJob, context: JobContext, seen: Seen, links: readonly SpanContext[]): Span {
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

/** The span of a job that became final while it waited for an attempt. */
export function lastWaitSpan(job: FinalJob, context: JobContext, seen: Seen): Span {
  const attempt = job.past.length + 1;
  return partSpan(job, context, attempt, 'waiting', [waitingSince(job, attempt, seen), job.finalAt]);
}

/**
 * The parts of an attempt, without gaps. Its start and end are by the clock of its runner, and the other times by that
 * of the cluster. If these disagree, the parts around `running` become shorter.
 * @param now when the cluster learned of the end, which a runner reports after it has stored the outputs
 */
export function attemptSpans(
  job: Job,
  attempt: EndedAttempt,
  context: JobContext,
  seen: Seen,
  now: Timestamp,
): readonly Span[] {
  const { assignedAt, startedAt, endedAt, runner, outcome, reason, usage, outputs } = attempt;
  const { inputs, caches, image } = job.spec;
  const part = (name: AttemptPart, start: Timestamp, end: Timestamp, attributes: Attributes = {}): Span =>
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
    const last = before.pop() as Span;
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

function waitingSince({ past, submittedAt }: Job, attempt: number, { retriedAt = 0 }: Seen): Timestamp {
  return Math.max(past[attempt - 2]?.endedAt ?? submittedAt, retriedAt);
}

function partSpan(
  job: Job,
  { traceId, spanId: parentSpanId }: JobContext,
  attempt: number,
  name: AttemptPart,
  [start, end]: readonly [Timestamp, Timestamp],
  more: Attributes = {},
): Span {
  const attributes = { 'quorate.job.id': job.id, 'quorate.attempt': attempt, ...more };
  return { traceId, spanId: partSpanId(job, attempt, name), parentSpanId, name, start, end, attributes };
}

/** Cancelling and preempting are decisions, not errors. */
function spanError(outcome: FinalJob['state'] | EndedAttempt['outcome'], reason: string | null): Pick<Span, 'error'> {
  const isError = outcome !== 'succeeded' && outcome !== 'cancelled' && outcome !== 'preempted';
  return isError ? { error: reason ?? outcome } : {};
}

export interface BuildName {
  readonly project: string;
  readonly name: string;
}

/** The span of a job itself. */
interface JobContext extends SpanContext {
  readonly parentSpanId: string | null;
}

type AttemptPart = 'waiting' | 'fetching inputs' | 'running' | 'storing outputs';

/** The last hexadecimal digits of a trace id, which decide whether it is sampled. A number holds them exactly. */
const SAMPLED_DIGITS = 13;

/**
 * Derives the ids of traces and spans from those of jobs, pipelines and builds, so that all members arrive at the same
 * ones. Members of different versions must agree too: docs/adr/0101-traces.md.
 */
export class TraceIds {
  readonly #sampler: Sampler;
  readonly #isPipeline: (group: GroupId) => boolean;

  constructor({ isPipeline }: { readonly isPipeline: (group: GroupId) => boolean }, sampler: Sampler) {
    this.#isPipeline = isPipeline;
    this.#sampler = sampler;
  }

  /** Each retry by a client has a span of its own in the same trace. */
  ofJob(job: Job): JobContext {
    const submitter = parseTraceparent(job.traceparent);
    const parent = submitter ?? this.wholesOf(job)[0];
    const traceId = parent?.traceId ?? this.#rootOf(`job ${job.id}`).traceId;
    return {
      traceId,
      spanId: deriveSpanId(`job ${job.id} ${job.revivals ?? 0}`),
      parentSpanId: parent?.spanId ?? null,
      isSampled: submitter !== null && this.#sampler.followsParent ? submitter.isSampled : this.#samples(traceId),
    };
  }

  /** The span in which the program of a job runs now; that of the job itself if it has no attempt. */
  within(job: Job): SpanContext {
    const context = this.ofJob(job);
    return 'current' in job ? { ...context, spanId: partSpanId(job, job.current.attempt, 'running') } : context;
  }

  /** The spans of the pipeline and of the build that a job belongs to. */
  wholesOf(job: Job): readonly SpanContext[] {
    const pipeline = this.pipelineOf(job);
    const build = buildName(job);
    return [
      ...(pipeline === null ? [] : [this.ofPipeline(pipeline)]),
      ...(build === null ? [] : [this.ofBuild(build)]),
    ];
  }

  pipelineOf({ plan: { group } }: Job): GroupId | null {
    return group !== null && this.#isPipeline(group) ? group : null;
  }

  ofPipeline(id: GroupId): SpanContext {
    return this.#rootOf(`pipeline ${id}`);
  }

  ofBuild({ project, name }: BuildName): SpanContext {
    return this.#rootOf(`build ${project} ${name}`);
  }

  #rootOf(subject: string): SpanContext {
    const digest = hash('sha256', subject);
    const traceId = digest.slice(0, 32);
    return { traceId, spanId: digest.slice(32, 48), isSampled: this.#samples(traceId) };
  }

  #samples(traceId: string): boolean {
    return Number.parseInt(traceId.slice(-SAMPLED_DIGITS), 16) < this.#sampler.ratio * 16 ** SAMPLED_DIGITS;
  }
}

export function buildName({ spec, plan }: Job): BuildName | null {
  const name = spec.labels?.['invocation'];
  return name === undefined ? null : { project: plan.project, name };
}

function partSpanId({ id, revivals = 0 }: Job, attempt: number, part: AttemptPart): string {
  return deriveSpanId(`job ${id} ${revivals} ${attempt} ${part}`);
}

function deriveSpanId(subject: string): string {
  return hash('sha256', subject).slice(0, 16);
}
