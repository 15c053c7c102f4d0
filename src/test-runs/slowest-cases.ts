interface Timed {
  readonly attempts: readonly { readonly ms: number }[];
}

/** The duration of its longest attempt. */
export function longestMsOf({ attempts }: Timed): number {
  return attempts.reduce((longest, { ms }) => Math.max(longest, ms), 0);
}

/** Slowest first. */
export function slowestCases<Case extends Timed>(cases: readonly Case[], limit: number): Case[] {
  return cases.toSorted((a, b) => longestMsOf(b) - longestMsOf(a)).slice(0, limit);
}
