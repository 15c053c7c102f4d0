import type { ArtifactTime } from '../../rules/job/ci-job.ts';
import type { PipelineJobState, PipelineState } from './pipeline-state.ts';

// This module dates artifacts so that `make` does what it would do without reuse. Artifacts normally keep the whole
// seconds of their times. A reused job "has run" at the moment of its hit.

/** A job whose artifacts another one gets. Its times are in milliseconds. */
export interface ArtifactProducer {
  /** The place in the order of `startOrder`. */
  readonly position: number;
  /** What is equal for jobs that become due together: see `turnOf`. */
  readonly turn: string;
  readonly submittedAt: number;
  readonly endedAt: number;
  readonly isReused: boolean;
  /** Whether it has listed the modes of its artifacts apart from their times, as it does from level 6. */
  readonly listsModes: boolean;
}

/**
 * Returns the jobs of a pipeline in an order in which they could run one by one. The jobs of a child pipeline follow
 * their trigger job. The order does not depend on how long the jobs take.
 */
export function startOrder({ jobs }: PipelineState): readonly PipelineJobState[] {
  const named = new Map(jobs.map((job) => [job.planned.name, job]));
  const order = new Set<PipelineJobState>();
  const add = (job: PipelineJobState | undefined): void => {
    if (job === undefined || order.has(job)) return;
    for (const name of job.planned.needs ?? []) add(named.get(name));
    order.add(job);
  };
  for (const job of jobs) add(job);
  return [...order].flatMap((job) => [job, ...(job.child === null ? [] : startOrder(job.child))]);
}

/** Returns what is equal for the jobs of one pipeline and stage that wait for the same jobs. */
export function turnOf({ path, planned: { stage, needs } }: PipelineJobState): string {
  return JSON.stringify([path.slice(0, -1), stage, needs]);
}

/**
 * Returns times that keep only the order of the jobs, because the script of a reusable job must contain no time. Each
 * turn gets its own second, since many programs do not compare fractions.
 */
export function timesByPosition(producers: readonly ArtifactProducer[]): ReadonlyMap<ArtifactProducer, ArtifactTime> {
  const sorted = producers.toSorted((a, b) => a.position - b.position);
  const times = new Map<ArtifactProducer, ArtifactTime>();
  let seconds = 0;
  for (const [rank, producer] of [...sorted.entries()].toReversed()) {
    if (producer.turn !== (sorted[rank + 1] ?? producer).turn) seconds -= 1;
    times.set(producer, { seconds, nanoseconds: rank });
  }
  return times;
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
      times.set(producer, { seconds: seconds - 1, nanoseconds: 999_000_000 + (ms + 1) * 999 });
    else if (producer.isReused) times.set(producer, { seconds, nanoseconds: ms * 1_000_000 + 1 });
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
