import { type BatchReport, lowerBoundMs, type Report } from '../../src/testing/report.ts';

/** That of the pool which needs longest. */
export function lowerBoundOf({ tests, batches }: Report): number {
  const bounds = Array.from(
    Map.groupBy(tests, ({ pool }) => pool),
    ([pool, own]) => {
      const durations = own.flatMap(({ runs }) => runs.map(({ ms }) => ms));
      return lowerBoundMs(durations, mostAtOnce(batches.filter((batch) => batch.pool === pool)));
    },
  );
  return Math.max(0, ...bounds);
}

function mostAtOnce(batches: readonly BatchReport[]): number {
  const changes = batches.flatMap(({ startMs, endMs }) => [
    { at: startMs, by: 1 },
    { at: endMs, by: -1 },
  ]);
  let running = 0;
  return changes
    .sort((a, b) => a.at - b.at || a.by - b.by)
    .reduce((most, { by }) => Math.max(most, (running += by)), 0);
}
