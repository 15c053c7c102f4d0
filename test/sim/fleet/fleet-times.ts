/** Shorter than in production, so that leases expire during a run. The margin covers a leader that was replaced. */
export const FLEET_TIMES = { leaseMs: 1_500, lostAfterMs: 4_000, renewMs: 300, callMs: 1_200 } as const;
