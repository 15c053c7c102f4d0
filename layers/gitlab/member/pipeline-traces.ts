import type { LayerTraces, TraceSpan, TraceContext } from '../../../node/server/index.ts';
import type { GroupId } from '../../../src/base/ids.ts';
import type { Job } from '../../../src/jobs/job.ts';
import type { SpanContext } from '../../../src/jobs/traceparent.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import { GitlabTables } from '../state/tables.ts';

/** Returns the tracker that creates a tracing span for each pipeline. */
export function followTraces(context: TraceContext): LayerTraces {
  return new PipelineTraces(context);
}

/** Gives each pipeline a span, with its jobs below it. */
class PipelineTraces implements LayerTraces {
  readonly membership = 'group';
  readonly #context: TraceContext;
  /** For each pipeline, the span of the job that started it, or `ended` once the pipeline's own span has ended. */
  readonly #starters = new Map<GroupId, readonly SpanContext[] | 'ended'>();

  constructor(context: TraceContext) {
    this.#context = context;
  }

  wholeOf({ plan: { group } }: Job): SpanContext | null {
    const { pipelines } = this.#context.replica.state.of(GitlabTables);
    return group !== null && pipelines.has(group) ? this.#contextOf(group) : null;
  }

  changed(change: ChangeEvent): TraceSpan | null {
    if (change.kind !== 'pipeline') return null;
    if (change.pipeline !== null) return this.#follow(change.pipeline);
    this.#starters.delete(change.id);
    return null;
  }

  restored(): void {
    this.#starters.clear();
    for (const pipeline of this.#context.replica.state.of(GitlabTables).pipelines.values()) this.#follow(pipeline);
  }

  /** Returns the span when the pipeline first stops running. A span cannot be continued when a client resumes it. */
  #follow(pipeline: Pipeline): TraceSpan | null {
    const { replica, within } = this.#context;
    const { id } = pipeline;
    const links = this.#starters.getOrInsertComputed(id, () => within(pipeline.job));
    if (links === 'ended' || pipeline.status === 'running') return null;
    this.#starters.set(id, 'ended');
    const context = this.#contextOf(id);
    if (!context.isSampled) return null;
    return {
      ...context,
      parentSpanId: null,
      name: pipeline.name ?? 'pipeline',
      start: pipeline.createdAt,
      end: pipeline.finishedAt ?? replica.state.cluster?.clock ?? 0,
      attributes: {
        'quorate.pipeline.id': id,
        'quorate.pipeline.status': pipeline.status,
        'quorate.project': pipeline.project,
        'vcs.ref.head.name': pipeline.ref,
        'vcs.ref.head.revision': pipeline.commit,
      },
      links,
      ...(pipeline.status === 'failed' && { error: 'failed' }),
    };
  }

  #contextOf(id: GroupId): SpanContext {
    return this.#context.rootOf(`pipeline ${id}`);
  }
}
