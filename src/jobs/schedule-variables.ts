import type { Job } from './job.ts';

/** Returns the environment variables that describe the schedule that submitted the job. */
export function scheduleVariables({ schedule }: Pick<Job, 'schedule'>): Readonly<Record<string, string>> {
  if (schedule === undefined) return {};
  const { name, due } = schedule;
  return { QUORATE_SCHEDULE: name, ...(due === null ? {} : { QUORATE_SCHEDULE_DUE: new Date(due).toISOString() }) };
}
