import type { JobEventView } from '../../src/api/views/event-view.ts';
import type { JobTimesView } from '../../src/api/views/job-times-view.ts';
import { isFinalState } from '../../src/jobs/job.ts';
import type { BarSpan } from '../pictures/bar.ts';

/**
 * Returns the job after an event. If the job continues, the event does not say how its previous attempt ended, so that
 * attempt counts as failed.
 */
export function jobAfterEvent(
  job: JobTimesView,
  { state, attempt }: Pick<JobEventView, 'state' | 'attempt'>,
  at: string,
): JobTimesView {
  const isLive = state === 'assigned' || state === 'running';
  const attempts = Array.from({ length: attempt }, (_, index): JobTimesView['attempts'][number] => {
    const known = job.attempts[index] ?? { state: 'assigned', startedAt: null, endedAt: null };
    if (known.endedAt !== null) return known;
    const isLast = index === attempt - 1;
    if (isLast && isLive) return { ...known, state, startedAt: known.startedAt ?? (state === 'running' ? at : null) };
    return { ...known, state: isLast && isFinalState(state) && state !== 'expired' ? state : 'failed', endedAt: at };
  });
  return { ...job, state, attempts, finalAt: isFinalState(state) ? (job.finalAt ?? at) : null };
}

/** Returns when the dependencies of a job ended, or Infinity while one has not. Ignores unknown dependencies. */
export function readyTime(dependencies: readonly (Pick<JobTimesView, 'finalAt'> | undefined)[]): number {
  const ends = dependencies.flatMap((job) => (job === undefined ? [] : [job.finalAt]));
  return Math.max(0, ...ends.map((end) => (end === null ? Infinity : Date.parse(end))));
}

/**
 * Returns the periods in which a job waited and ran.
 * @param readyAt The `readyTime` of the job's dependencies.
 */
export function jobSpans(
  job: Pick<JobTimesView, 'state' | 'submittedAt' | 'finalAt' | 'attempts'>,
  readyAt = 0,
): readonly BarSpan[] {
  const { submittedAt, finalAt, attempts } = job;
  const spans: BarSpan[] = [];
  let from = Math.max(Date.parse(submittedAt), readyAt);
  for (const [at, { state, startedAt, endedAt }] of attempts.entries()) {
    if (startedAt === null) continue;
    const start = Date.parse(startedAt);
    const to = endedAt === null ? null : Date.parse(endedAt);
    if (from < start) spans.push({ kind: 'waiting', from, to: start });
    spans.push({ kind: 'running', from: start, to, state });
    // The time after the final attempt is spent storing the job's files, so it gets no `waiting` span.
    if (at === attempts.length - 1 && state === job.state) return spans;
    from = to ?? Infinity;
  }
  const to = finalAt === null ? null : Date.parse(finalAt);
  if (from < (to ?? Infinity)) spans.push({ kind: 'waiting', from, to });
  return spans;
}
