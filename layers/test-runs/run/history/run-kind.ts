import { randomUUID } from 'node:crypto';
import type { JobView } from '../../../../src/api/views/views.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { TestRunSettings } from '../settings/settings.ts';
import { shortHash } from './segment-store.ts';
import type { HistoryRun } from './segment.ts';

// A run is compared with earlier runs of its command and filters, to find tests that are gone. Without lists of inputs,
// the latest run is enough, because it has either shown or accepted each loss before it. A run in a job with a list may
// see only some of the tests, so it replaces only the runs of that list. If it has passed a `--max-skipped`, it also
// replaces the runs with which it was compared, but none that ran beside it. A run with such a limit must have the tests
// of every run that is not replaced. Jobs that are meant to have different tests therefore need different suites.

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
 * Returns a new id, which has the rest of the run's kind and its times. Version 0.5 would drop further fields when it
 * compacts a history.
 * @param earlier the runs that the branch had when this one read its history
 */
export function newRunId(kind: RunKind | undefined, earlier: readonly HistoryRun[], endedAt: number): string {
  if (kind === undefined) return randomUUID();
  const compared = kind.hasLimit && kind.selection !== kind.selectionOfAll ? comparedRuns(earlier, kind) : [];
  const comparedUntil = compared.length > 0 ? [Math.max(...compared.map(endOf))] : [];
  return [randomUUID(), kind.selectionOfAll, endedAt, ...comparedUntil].join(' ');
}

function selectionOfAll({ id, selection }: HistoryRun): string | undefined {
  return id.split(' ')[1] ?? selection;
}

/** Returns when a run was recorded. Earlier versions have stored only its start. */
function endOf({ id, at }: HistoryRun): number {
  return Math.max(Number(id.split(' ')[2]) || at, at);
}

/** Returns the time by which the runs that this one replaces had ended, or null if it replaces only those of its list. */
function replacesUntil(run: HistoryRun): number | null {
  if (run.selection === selectionOfAll(run)) return run.at - 1;
  const comparedUntil = Number(run.id.split(' ')[3]);
  // A run must not replace itself, which it would after one from a machine whose clock is ahead.
  return Number.isNaN(comparedUntil) ? null : Math.min(comparedUntil, endOf(run) - 1);
}

/** Returns the runs with which one of this kind is compared. */
export function comparedRuns(runs: readonly HistoryRun[], kind: RunKind): readonly HistoryRun[] {
  if (!kind.hasLimit) return latestOf(runs.filter(({ selection }) => selection === kind.selection));
  const ofCommand = runs.filter((run) => selectionOfAll(run) === kind.selectionOfAll);
  const replacedUntil = ofCommand.reduce((last, run) => Math.max(last, replacesUntil(run) ?? last), -Infinity);
  const byList = Map.groupBy(ofCommand, ({ selection }) => selection);
  return [...byList.values()].flatMap(latestOf).filter((run) => endOf(run) > replacedUntil);
}

/** Returns the runs that later ones may be compared with. Runs of other kinds must not push out their samples. */
export function latestOfEachKind(runs: readonly HistoryRun[]): readonly HistoryRun[] {
  const comparable = runs.filter(({ selection }) => selection !== undefined);
  const kinds = Map.groupBy(comparable, (run) => `${run.selection} ${replacesUntil(run) === null}`);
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
