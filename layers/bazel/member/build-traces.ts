import { createLru } from '../../../node/platform/lru.ts';
import type { LayerTraces, TraceSpan, TraceContext } from '../../../node/server/index.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { BUILD_LABEL } from '../../../src/jobs/action-labels.ts';
import { type FinalJob, isFinal, type Job } from '../../../src/jobs/job.ts';
import type { SpanContext } from '../../../src/jobs/traceparent.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { BazelTables } from '../state/tables.ts';

/** A build that reports no end counts as ended when no action has ended and no event has arrived for this long. */
export const BUILD_IDLE_MS = 10 * 60_000;
/** The maximum number of builds that are followed. Beyond it, the oldest builds get no span. */
const BUILDS_MAX = 1000;

interface BuildName {
  readonly project: string;
  readonly name: string;
}

interface Build extends BuildName {
  readonly start: Timestamp;
  readonly end: Timestamp;
  hasEnded: boolean;
}

export function followTraces(context: TraceContext): LayerTraces {
  return new BuildTraces(context);
}

/** Gives each build a span, with its actions below it. */
class BuildTraces implements LayerTraces {
  readonly membership = 'label';
  readonly #context: TraceContext;
  /** The followed builds, by the id of their trace. */
  readonly #builds = createLru<string, Build>(BUILDS_MAX);

  constructor(context: TraceContext) {
    this.#context = context;
  }

  wholeOf(job: Job): SpanContext | null {
    const name = buildNameOf(job);
    return name === null ? null : this.#contextOf(name);
  }

  /** Records the end of an action. Only `review` returns spans, because the log has no event for the end of a build. */
  changed(change: ChangeEvent): null {
    if (change.kind === 'job' && isFinal(change.job)) this.#noteAction(change.job);
    return null;
  }

  review(now: Timestamp): readonly TraceSpan[] {
    const { invocations } = this.#context.replica.state.of(BazelTables);
    const spans: TraceSpan[] = [];
    for (const build of this.#builds.values()) {
      if (build.hasEnded) continue;
      const reported = invocations.find(build);
      const { startedAt = build.start, finishedAt, changedAt = 0, exitCode = 0 } = reported ?? {};
      if (finishedAt === undefined && now - Math.max(build.end, changedAt) < BUILD_IDLE_MS) continue;
      build.hasEnded = true;
      spans.push({
        ...this.#contextOf(build),
        parentSpanId: null,
        name: 'build',
        start: Math.min(startedAt, build.start),
        end: Math.max(finishedAt ?? 0, build.end),
        attributes: {
          'quorate.build.id': build.name,
          'quorate.build.command': reported?.command,
          'quorate.project': build.project,
          'process.exit.code': reported?.exitCode,
        },
        ...(exitCode !== 0 && { error: `exit code ${exitCode}` }),
      });
    }
    return spans;
  }

  #noteAction(job: FinalJob): void {
    const name = buildNameOf(job);
    if (name === null) return;
    const { traceId, isSampled } = this.#contextOf(name);
    if (!isSampled) return;
    const { start = Infinity, end = 0, hasEnded = false } = this.#builds.get(traceId) ?? {};
    const times = { start: Math.min(start, job.submittedAt), end: Math.max(end, job.finalAt) };
    this.#builds.set(traceId, { ...name, ...times, hasEnded });
  }

  #contextOf({ project, name }: BuildName): SpanContext {
    return this.#context.rootOf(`build ${project} ${name}`);
  }
}

function buildNameOf({ spec, plan }: Job): BuildName | null {
  const name = spec.labels?.[BUILD_LABEL];
  return name === undefined ? null : { project: plan.project, name };
}
