import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { isFinal, isFinalState, type Job, type JobState, type LiveJob } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { formatTraceparent, parseTraceparent, type SpanContext } from '../../../src/jobs/traceparent.ts';
import { type ChangeEvent, type ClusterState, isLive } from '../../../src/state/index.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import { createLru } from '../../platform/lru.ts';
import { attemptSpans, jobSpan, lastWaitSpan, type ObservedJob } from './job-spans.ts';
import type { LayerTraces, TraceContext, TracesOfLayer } from './layer-traces.ts';
import type { TraceSpan } from './span.ts';
import { TraceIds } from './trace-ids.ts';
import type { Sampler } from './trace-settings.ts';

/** The most jobs whose observations are remembered. Beyond this number, the spans of the oldest jobs are less exact. */
const SEEN_JOBS_MAX = 100_000;

export interface TracerDependencies {
  readonly replica: { readonly state: ClusterState; readonly isLeader: boolean };
  /** Whether this member appended the entry as the leader. That is true at one member, and only until it restarts. */
  readonly isOwn: (index: number) => boolean;
  readonly add: (span: TraceSpan) => void;
  readonly layers: readonly TracesOfLayer[];
}

/** Turns the changes of jobs and of layers into spans. Every member follows them, because it may lead next. */
export class Tracer {
  readonly #dependencies: TracerDependencies;
  readonly #ids: TraceIds;
  readonly #seen = createLru<JobId, ObservedJob>(SEEN_JOBS_MAX);
  /** For each job, the job that waits at its runner to take over from it. */
  readonly #successors = createLru<JobId, JobId>(SEEN_JOBS_MAX);
  readonly #ofLayers: readonly LayerTraces[];

  constructor(dependencies: TracerDependencies, sampler: Sampler) {
    this.#dependencies = dependencies;
    this.#ids = new TraceIds((job) => this.#wholesOf(job), sampler);
    const context: TraceContext = {
      replica: dependencies.replica,
      rootOf: (subject) => this.#ids.rootOf(subject),
      within: (job) => this.#within(job),
    };
    this.#ofLayers = dependencies.layers
      .map((layer) => layer.followTraces(context))
      .toSorted((a, b) => Number(b.membership === 'group') - Number(a.membership === 'group'));
    this.restored();
  }

  get #state(): ClusterState {
    return this.#dependencies.replica.state;
  }

  /**
   * Returns what a new job keeps as its `traceparent`: the span that the request names, or else that of its parent.
   * @param header the request's header `traceparent`
   */
  originOf({ parent, awaitedBy }: JobSpec, header: unknown): Pick<Job, 'traceparent'> {
    const origin = parseTraceparent(header) ?? this.#within(parent ?? awaitedBy)[0];
    if (origin === undefined || !clusterHas(this.#state, 'traces')) return {};
    return { traceparent: formatTraceparent(origin) };
  }

  /** Returns the TRACEPARENT of the current attempt. */
  traceparentOf(job: LiveJob): string {
    return formatTraceparent(this.#ids.within(job));
  }

  changed(events: readonly ChangeEvent[], index: number): void {
    const isOwn = this.#dependencies.isOwn(index);
    for (const event of events) {
      if (event.kind === 'job') {
        if (isOwn) this.#exportJob(event.job, event.before);
        this.#followJob(event.job, event.before);
      }
      for (const layer of this.#ofLayers) {
        const span = layer.changed(event);
        if (isOwn && span !== null) this.#dependencies.add(span);
      }
    }
  }

  restored(): void {
    this.#seen.clear();
    this.#successors.clear();
    for (const job of this.#state.jobs.values()) if (isLive(job)) this.#followJob(job, null);
    for (const layer of this.#ofLayers) layer.restored?.();
  }

  /**
   * Collects the spans of layers that have ended without a log entry, which the leader exports. It must be called
   * regularly.
   */
  review(now: Timestamp): void {
    const { replica, add } = this.#dependencies;
    const spans = this.#ofLayers.flatMap((layer) => layer.review?.(now) ?? []);
    if (replica.isLeader) for (const span of spans) add(span);
  }

  #wholesOf(job: Job): readonly SpanContext[] {
    return this.#ofLayers.flatMap((layer) => layer.wholeOf(job) ?? []);
  }

  #within(id: JobId | null | undefined): readonly SpanContext[] {
    const job = id === null || id === undefined ? undefined : this.#state.jobs.get(id);
    return job === undefined ? [] : [this.#ids.within(job)];
  }

  #exportJob(job: Job, before: JobState | null): void {
    const hasLeft = (before === 'assigned' || before === 'running') && !isLive(job);
    const hasEnded = isFinal(job) && (before === null || !isFinalState(before));
    if (!hasLeft && !hasEnded) return;
    const context = this.#ids.ofJob(job);
    if (!context.isSampled) return;
    const { add } = this.#dependencies;
    const seen = this.#seen.get(job.id) ?? {};
    // A job that its runner hands back has no new attempt, so no attempt spans are exported for it.
    const attempt = hasLeft && job.past.length > (seen.attemptsBefore ?? -1) ? job.past.at(-1) : undefined;
    const now = this.#state.cluster?.clock ?? 0;
    if (attempt !== undefined) for (const span of attemptSpans(job, attempt, context, seen, now)) add(span);
    if (!hasEnded) return;
    if (attempt === undefined) add(lastWaitSpan(job, context, seen));
    const related = [...this.#within(job.plan.parent), ...this.#wholesOf(job)];
    const links = related.filter(({ traceId }) => traceId !== context.traceId);
    add(jobSpan(job, context, seen, links));
  }

  #followJob(job: Job, before: JobState | null): void {
    const { id } = job;
    if (isLive(job)) {
      const predecessor = job.current.takesOverFrom?.job;
      if (predecessor === undefined) return;
      this.#successors.set(predecessor, id);
      this.#note(id, { attemptsBefore: job.past.length });
      return;
    }
    const successor = this.#successors.get(id);
    const roomAt = job.past.at(-1)?.endedAt;
    if (successor !== undefined && roomAt !== undefined) this.#note(successor, { roomAt });
    this.#successors.delete(id);
    if (isFinal(job)) this.#seen.delete(id);
    else if (before !== null && isFinalState(before)) this.#note(id, { retriedAt: this.#state.cluster?.clock ?? 0 });
  }

  #note(id: JobId, seen: ObservedJob): void {
    this.#seen.set(id, { ...this.#seen.get(id), ...seen });
  }
}
