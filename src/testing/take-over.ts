/** The work that a running batch is expected to have left. */
export interface BatchRest {
  readonly ms: number;
  /** The duration of each unit that may not have started. */
  readonly waitingMs: readonly number[];
}

/** How often an idle worker looks for a batch that has become late. */
export const TAKE_OVER_CHECK_MS = 250;

/** Taking over must save this many start-up times. It is above 1 as a margin for wrong estimates. */
const MIN_STARTUPS = 1.25;

/** Returns how many units an idle worker should take from the end of a batch, so that both workers end together. */
export function unitsToTake({ ms: restMs, waitingMs }: BatchRest, startupMs: number): number {
  // Taking over helps only if the last unit would begin earlier on the idle worker than in its present batch.
  if (restMs - (waitingMs.at(-1) ?? 0) <= MIN_STARTUPS * startupMs) return 0;
  let leftMs = (restMs - startupMs) / 2;
  const fitting = waitingMs.toReversed().filter((ms) => {
    leftMs -= ms;
    return leftMs >= 0;
  }).length;
  return Math.min(Math.max(fitting, 1), waitingMs.length);
}
