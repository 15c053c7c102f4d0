import type { ArtifactTime } from '../../rules/job/ci-job.ts';
import { fullName, type PipelineJobState, type PipelineState } from './pipeline-state.ts';

// This module dates artifacts so that `make` does what it would do without reuse. Artifacts normally keep the whole
// seconds of their times. A reused job "has run" at the moment of its hit.

/** A job whose artifacts another one gets. Its times are in milliseconds. */
export interface ArtifactProducer {
  /** See `depthsOf`. */
  readonly depth: number;
  readonly submittedAt: number;
  readonly endedAt: number;
  readonly isReused: boolean;
  /** Whether it has listed the modes of its artifacts apart from their times, as it does from level 6. */
  readonly listsModes: boolean;
}

/**
 * Returns the depth of each job by its full name. A job is deeper than those of earlier stages, those that it needs, and
 * the trigger job above it. So the depths order the jobs, but do not depend on how long they take.
 */
export function depthsOf({ jobs }: PipelineState, above = 0): ReadonlyMap<string, number> {
  const named = new Map(jobs.map((job) => [job.planned.name, job]));
  const depths = new Map<string, number>();
  let deepest = above;
  for (const stage of Map.groupBy(jobs, ({ planned }) => planned.stage).values()) {
    const ofEarlierStages = deepest;
    const depthOf = (job: PipelineJobState): number =>
      depths.getOrInsertComputed(fullName(job), () => {
        const needed = (job.planned.needs ?? []).flatMap((name) => named.get(name) ?? []);
        return 1 + Math.max(ofEarlierStages, ...needed.map(depthOf));
      });
    for (const job of stage) {
      deepest = Math.max(deepest, depthOf(job));
      if (job.child !== null) for (const [name, depth] of depthsOf(job.child, depthOf(job))) depths.set(name, depth);
    }
  }
  return depths;
}

/**
 * Returns times that keep only the order of the jobs, because the script of a reusable job must contain no time. Each
 * depth gets its own second, since many programs do not compare fractions.
 */
export function timesByDepth(producers: readonly ArtifactProducer[]): ReadonlyMap<ArtifactProducer, ArtifactTime> {
  const deepestFirst = [...new Set(producers.map(({ depth }) => depth))].toSorted((a, b) => b - a);
  return new Map(producers.map((one) => [one, { kind: 'beforeStart', seconds: deepestFirst.indexOf(one.depth) }]));
}

/**
 * Returns the times of the artifacts that do not keep their own. A job that runs after a hit can write its artifacts in
 * the same second, and their times are rounded down. All jobs that have ended in that second before it are therefore
 * dated in the last millisecond of the previous second, in their order.
 */
export function timesOfHits(producers: readonly ArtifactProducer[]): ReadonlyMap<ArtifactProducer, ArtifactTime> {
  const hits = producers.filter(({ isReused }) => isReused);
  const followers = producers.filter((one) => !one.isReused && hits.some((hit) => endsJustBefore(hit, one)));
  const times = new Map<ArtifactProducer, ArtifactTime>();
  for (const producer of producers) {
    const seconds = secondOf(producer.endedAt);
    const ms = producer.endedAt % 1000;
    if (followers.some((follower) => endsJustBefore(producer, follower)))
      times.set(producer, { kind: 'at', seconds: seconds - 1, nanoseconds: 999_000_000 + (ms + 1) * 999 });
    else if (producer.isReused) times.set(producer, { kind: 'at', seconds, nanoseconds: ms * 1_000_000 + 1 });
  }
  return times;
}

/** Returns whether a job has ended before the submission of another one, but in the same second. */
function endsJustBefore(earlier: ArtifactProducer, later: ArtifactProducer): boolean {
  if (earlier === later) return false;
  return earlier.endedAt <= later.submittedAt && secondOf(earlier.endedAt) === secondOf(later.submittedAt);
}

function secondOf(ms: number): number {
  return Math.floor(ms / 1000);
}
