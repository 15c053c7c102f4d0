import type { JobView } from '../../../../src/api/views/views.ts';
import type { FinalState, JobState } from '../../../../src/jobs/job.ts';

/** An action of a build that ran on a machine of the cluster, as its last attempt. Times are milliseconds. */
export interface TimelineEntry {
  readonly job: string;
  readonly what: string;
  readonly state: JobState | FinalState;
  readonly runner: string;
  /** Its start, relative to the start of the build. */
  readonly atMs: number;
  /** The wait for a runner. */
  readonly queuedMs: number;
  /** The wait for its input files on that runner. */
  readonly preparedMs: number;
  readonly ranMs: number;
}

export interface Timeline {
  readonly jobs: number;
  readonly runners: number;
  /** The sum over all jobs. */
  readonly ranMs: number;
  /** The slowest jobs, in the order of their start. */
  readonly longest: readonly TimelineEntry[];
}

/** @param startedAt of the build, and `now` for what still runs: milliseconds of the epoch */
export async function timelineOf(
  jobs: AsyncIterable<JobView>,
  { startedAt, now, limit }: { readonly startedAt: number; readonly now: number; readonly limit: number },
): Promise<Timeline> {
  const runners = new Set<string>();
  const entries: TimelineEntry[] = [];
  let count = 0;
  let ranMs = 0;
  for await (const job of jobs) {
    count += 1;
    const entry = entryOf(job, startedAt, now);
    if (entry === null) continue;
    runners.add(entry.runner);
    ranMs += entry.ranMs;
    entries.push(entry);
  }
  const longest = entries.toSorted((a, b) => totalMs(b) - totalMs(a)).slice(0, limit);
  return { jobs: count, runners: runners.size, ranMs, longest: longest.toSorted((a, b) => a.atMs - b.atMs) };
}

function totalMs({ queuedMs, preparedMs, ranMs }: TimelineEntry): number {
  return queuedMs + preparedMs + ranMs;
}

/** Null for a job that has not started. */
function entryOf(job: JobView, startedAt: number, now: number): TimelineEntry | null {
  const attempt = job.attempts.at(-1);
  if (attempt?.startedAt === undefined || attempt.startedAt === null) return null;
  const [submitted, assigned, began] = [job.submittedAt, attempt.assignedAt, attempt.startedAt].map(Date.parse);
  if (submitted === undefined || assigned === undefined || began === undefined) return null;
  const ended = attempt.endedAt === null ? now : Date.parse(attempt.endedAt);
  return {
    job: job.id,
    what: job.spec.name ?? job.spec.command.join(' '),
    state: job.state,
    runner: attempt.runner,
    atMs: Math.max(0, began - startedAt),
    queuedMs: Math.max(0, assigned - submitted),
    preparedMs: Math.max(0, began - assigned),
    ranMs: Math.max(0, ended - began),
  };
}
