import { hash } from 'node:crypto';
import type { Job } from '../../../src/jobs/job.ts';
import { parseTraceparent, type SpanContext } from '../../../src/jobs/traceparent.ts';
import { isLive } from '../../../src/state/index.ts';
import type { Sampler } from './trace-settings.ts';

/** The span of a job itself. */
export interface JobSpanContext extends SpanContext {
  readonly parentSpanId: string | null;
}

export type AttemptPart = 'waiting' | 'fetching inputs' | 'running' | 'storing outputs';

/** The last hexadecimal digits of a trace id, which decide whether it is sampled. A number holds them exactly. */
const SAMPLED_DIGITS = 13;

/**
 * Derives the ids of traces and spans from those of jobs and of the work of layers, so that all members arrive at the
 * same ids. Members of different versions must agree too; see docs/internals/formats.md#trace-ids.
 */
export class TraceIds {
  readonly #sampler: Sampler;
  readonly #wholesOf: (job: Job) => readonly SpanContext[];

  /** @param wholesOf returns the spans of the work that a job belongs to, its parent first */
  constructor(wholesOf: (job: Job) => readonly SpanContext[], sampler: Sampler) {
    this.#wholesOf = wholesOf;
    this.#sampler = sampler;
  }

  /** Returns the span of a job. Each retry by a client has a span of its own in the same trace. */
  ofJob(job: Job): JobSpanContext {
    const submitter = parseTraceparent(job.traceparent);
    const parent = submitter ?? this.#wholesOf(job)[0];
    const traceId = parent?.traceId ?? this.rootOf(`job ${job.id}`).traceId;
    return {
      traceId,
      spanId: deriveSpanId(`job ${job.id} ${job.revivals ?? 0}`),
      parentSpanId: parent?.spanId ?? null,
      isSampled: submitter !== null && this.#sampler.followsParent ? submitter.isSampled : this.#samples(traceId),
    };
  }

  /** Returns the span in which the program of a job runs now, or that of the job itself if it has no attempt. */
  within(job: Job): SpanContext {
    const context = this.ofJob(job);
    return isLive(job) ? { ...context, spanId: partSpanId(job, job.current.attempt, 'running') } : context;
  }

  rootOf(subject: string): SpanContext {
    const digest = hash('sha256', subject);
    const traceId = digest.slice(0, 32);
    return { traceId, spanId: digest.slice(32, 48), isSampled: this.#samples(traceId) };
  }

  #samples(traceId: string): boolean {
    return Number.parseInt(traceId.slice(-SAMPLED_DIGITS), 16) < this.#sampler.ratio * 16 ** SAMPLED_DIGITS;
  }
}

export function partSpanId({ id, revivals = 0 }: Job, attempt: number, part: AttemptPart): string {
  return deriveSpanId(`job ${id} ${revivals} ${attempt} ${part}`);
}

function deriveSpanId(subject: string): string {
  return hash('sha256', subject).slice(0, 16);
}
