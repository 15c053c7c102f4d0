import { randomUUID } from 'node:crypto';
import type { JobView } from '../../../../src/api/views/views.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { TestRunSettings } from '../settings/settings.ts';
import { shortHash } from './segment-store.ts';
import type { HistoryRun } from './segment.ts';

// A run is compared with earlier runs of its command and filters, to find tests that are gone. Without lists of inputs,
// the latest run is enough, because it has either shown or accepted each loss before it. A run in a job with a list may
// see only some of the tests, so it replaces only the runs of that list, unless it has passed a `--max-skipped` itself.
// A run with such a limit therefore looks back to the last run that had a limit or no list, and must have the tests of
// the latest run of each list since then. Jobs that are meant to have different tests need different suites.

/** What decides with which earlier runs a run is compared. */
export interface RunKind {
  /** A hash of the command, its filters and the list of inputs of the run's job. */
  readonly selection: string;
  /** The `selection` that the run would have without a list. */
  readonly selectionOfAll: string;
  /** Whether the run has `--max-skipped`. */
  readonly hasLimit: boolean;
}

/** One run of `quorate test`. The history stores each of its pools as a run of its own, with the same time. */
type Pools = readonly HistoryRun[];

const WITH_LIMIT = 'limit';

export function kindOf({
  settings,
  job,
}: {
  readonly settings: TestRunSettings;
  readonly job: JobView | null;
}): RunKind {
  const { command, list, patterns, marathonFilters, poolBy, android } = settings;
  const chosen = [command, list, patterns, marathonFilters, poolBy, android?.outputs, android?.listingArgs];
  return {
    selection: shortHash(JSON.stringify([...chosen, ...(job?.spec.inputs?.only ?? [])])),
    // This must stay the hash that earlier versions have stored in the history.
    selectionOfAll: shortHash(JSON.stringify(chosen)),
    hasLimit: settings.maxSkipped !== undefined,
  };
}

/**
 * Returns a new id, which for a run with a list also has the rest of its kind. Version 0.5 would drop further fields when
 * it compacts a history.
 */
export function newRunId(kind: RunKind | undefined): string {
  if (kind === undefined || kind.selection === kind.selectionOfAll) return randomUUID();
  return [randomUUID(), kind.selectionOfAll, ...(kind.hasLimit ? [WITH_LIMIT] : [])].join(' ');
}

function selectionOfAll({ id, selection }: HistoryRun): string | undefined {
  return id.split(' ')[1] ?? selection;
}

/** Whether a run has seen all tests, or has been compared with the runs of all lists that had ended before it. */
function coversAllLists(run: HistoryRun): boolean {
  return run.selection === selectionOfAll(run) || run.id.endsWith(` ${WITH_LIMIT}`);
}

/** Returns the runs with which one of this kind is compared. */
export function comparedRuns(runs: readonly HistoryRun[], kind: RunKind): readonly HistoryRun[] {
  if (!kind.hasLimit) return latestOf(runs.filter(({ selection }) => selection === kind.selection));
  const ofCommand = runs.filter((run) => selectionOfAll(run) === kind.selectionOfAll);
  const since = timeOf(ofCommand.filter(coversAllLists));
  const byList = Map.groupBy(
    ofCommand.filter(({ at }) => at >= since),
    ({ selection }) => selection,
  );
  return [...byList.values()].flatMap(latestOf);
}

/** Returns the runs that later ones may be compared with. Runs of other kinds must not push out their samples. */
export function latestOfEachKind(runs: readonly HistoryRun[]): readonly HistoryRun[] {
  const comparable = runs.filter(({ selection }) => selection !== undefined);
  const kinds = Map.groupBy(comparable, (run) => `${run.selection} ${coversAllLists(run)}`);
  const newestFirst = Array.from(kinds.values(), latestOf).sort((a, b) => timeOf(b) - timeOf(a));
  return newestFirst.slice(0, LIMITS.testHistoryBaselines).flat();
}

function latestOf(runs: readonly HistoryRun[]): Pools {
  const latest = timeOf(runs);
  return runs.filter(({ at }) => at === latest);
}

/** Returns the time of the latest of these runs. */
function timeOf(runs: readonly HistoryRun[]): number {
  return runs.reduce((last, { at }) => Math.max(last, at), -Infinity);
}
