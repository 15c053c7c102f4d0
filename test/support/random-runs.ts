/**
 * The seed of all tests with random inputs. It is fixed, so that a rare case cannot fail an unrelated change;
 * `scripts/test search` sets a random one.
 */
export const SEED = Number(process.env['TEST_SEED'] ?? 1);

/** The number of random cases of a property: the usual number, or `TEST_RUNS` times as many for a long search. */
export function randomRuns(usual: number): number {
  return usual * Number(process.env['TEST_RUNS'] ?? 1);
}
