/** When an attempt ran. `endedAt` is null while it runs. */
export interface AttemptTimes {
  readonly startedAt: string;
  readonly endedAt: string | null;
}

/**
 * Returns the times of the last attempt that has started, or null if none has. Wherever the duration of a job is shown,
 * it is the duration of this attempt.
 */
export function lastAttemptTimes(
  attempts: readonly { readonly startedAt: string | null; readonly endedAt: string | null }[],
): AttemptTimes | null {
  const { startedAt = null, endedAt = null } = attempts.findLast((attempt) => attempt.startedAt !== null) ?? {};
  return startedAt === null ? null : { startedAt, endedAt };
}
