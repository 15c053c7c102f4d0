import type { ArtifactTime } from '../../rules/job/ci-job.ts';
import { fullName, type PipelineJobState, type PipelineState } from './pipeline-state.ts';

// This module dates artifacts so that `make` or rsync does what it would do without reuse. Many programs compare only
// whole seconds, so the artifacts of jobs that follow each other, and the checkout, are each in their own second.
// A reused job "has run" at the moment of its hit.

/** A job that may have left artifacts or a cache for others. Its times are in milliseconds. */
export interface ArtifactProducer {
  /** See `depthsOf`. */
  readonly depth: number;
  readonly endedAt: number;
  /** When the job became due, if a user has decided that and not the jobs before it. Otherwise null. */
  readonly outOfTurnAt: number | null;
  readonly isReused: boolean;
  /** Whether it has listed the modes of its artifacts apart from their times, as it does from level 6. */
  readonly listsModes: boolean;
}

/**
 * Returns the depth of each job by its full name. A job is deeper than those that it waits for, and than the trigger
 * job above it. A delay adds its milliseconds. So the depths order the jobs, but do not depend on how long they take.
 */
export function depthsOf({ jobs }: PipelineState, above = 0): ReadonlyMap<string, number> {
  const named = new Map(jobs.map((job) => [job.planned.name, job]));
  const depths = new Map<string, number>();
  let deepest = above;
  for (const stage of Map.groupBy(jobs, ({ planned }) => planned.stage).values()) {
    const ofEarlierStages = deepest;
    const depthOf = (job: PipelineJobState): number =>
      depths.getOrInsertComputed(fullName(job), () => {
        const needed = job.planned.needs?.flatMap((name) => named.get(name) ?? []);
        const awaited = needed === undefined ? ofEarlierStages : Math.max(above, ...needed.map(depthOf));
        const own = awaited + 1 + job.planned.startInMs;
        // Later jobs may wait for the child of a trigger job, so that job is as deep as its child.
        const inner = job.child === null ? new Map<string, number>() : depthsOf(job.child, own);
        for (const [name, depth] of inner) depths.set(name, depth);
        return Math.max(own, ...inner.values());
      });
    for (const job of stage) deepest = Math.max(deepest, depthOf(job));
  }
  return depths;
}

/**
 * Returns times that keep only the order of the jobs, because the script of a reusable job must contain no time.
 */
export function timesByDepth(producers: readonly ArtifactProducer[]): ReadonlyMap<ArtifactProducer, ArtifactTime> {
  // A job that has run out of turn is newer than all that had ended before it, whatever their depths.
  const moments = producers.flatMap(({ outOfTurnAt }) => outOfTurnAt ?? []);
  const depths = 1 + Math.max(0, ...producers.map(({ depth }) => depth));
  const placeOf = ({ endedAt, depth }: ArtifactProducer): number =>
    moments.filter((moment) => moment <= endedAt).length * depths + depth;
  const lastFirst = [...new Set(producers.map(placeOf))].toSorted((a, b) => b - a);
  return new Map(producers.map((one) => [one, { kind: 'beforeStart', seconds: 1 + lastFirst.indexOf(placeOf(one)) }]));
}

/** Returns the times of the artifacts of reused jobs. The others keep their own. */
export function timesOfHits(producers: readonly ArtifactProducer[]): ReadonlyMap<ArtifactProducer, ArtifactTime> {
  const hits = producers.filter(({ isReused }) => isReused);
  return new Map(hits.map((hit) => [hit, { kind: 'at', seconds: Math.floor(hit.endedAt / 1000) }]));
}

/**
 * Returns the earliest start of a job, in milliseconds, at which no hit shares its second with a job before or after it.
 * @param ended the jobs that have ended with artifacts or caches
 * @param mayBeHit whether the job has artifacts and asks for reuse
 */
export function earliestStart(ended: readonly ArtifactProducer[], mayBeHit: boolean): number {
  const relevant = ended.filter(({ isReused }) => isReused || mayBeHit);
  return Math.max(0, ...relevant.map(({ endedAt }) => (Math.floor(endedAt / 1000) + 1) * 1000));
}
