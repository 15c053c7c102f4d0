import { formatShortDuration } from '../../../src/api/wording/format.ts';
import { RUNNER_LABEL } from '../../../src/resources/constraint.ts';
import { JOB_STATES, type JobState } from '../../../src/jobs/job.ts';

export function formatLabels(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}

/** Formats counts by state, as in "3 running, 2 succeeded". The result is empty if there are no jobs. */
export function formatCounts(counts: Readonly<Partial<Record<JobState, number>>>): string {
  return JOB_STATES.filter((state) => (counts[state] ?? 0) > 0)
    .map((state) => `${counts[state]} ${state}`)
    .join(', ');
}

/** Formats an age as "now" or "5s ago". The age may be slightly negative, because the clocks of machines differ. */
export function formatAge(ms: number): string {
  return ms < 1000 ? 'now' : `${formatShortDuration(ms)} ago`;
}

/** Formats the labels of a runner without the one for its id, which has a column of its own. */
export function formatRunnerLabels({ [RUNNER_LABEL]: _id, ...labels }: Readonly<Record<string, string>>): string {
  return formatLabels(labels);
}
