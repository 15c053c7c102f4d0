import { randomUUID } from 'node:crypto';
import type { JobView } from '../../../../src/api/views/views.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { TestRunSettings } from '../settings/settings.ts';
import { shortHash } from './segment-store.ts';
import type { HistoryRun } from './segment.ts';

/**
 * The hashes by which a run finds the earlier ones that should have had the same tests. Each covers the command and its
 * filters.
 */
export interface RunKind {
  /** Also covers the list of inputs of the run's job, because another list is meant to have other tests. */
  readonly selection: string;
  /** The `selection` that the run would have without a list. */
  readonly selectionOfAll: string;
  /** Also covers the name of the run's job, so that a change of its list hides no test that is gone. */
  readonly selectionInJob: string | undefined;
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
  const hashWith = (more: readonly string[]): string => shortHash(JSON.stringify([...chosen, ...more]));
  const name = job?.spec.name;
  return {
    selection: hashWith(job?.spec.inputs?.only ?? []),
    // This must stay the hash that earlier versions have stored in the history.
    selectionOfAll: hashWith([]),
    selectionInJob: name === undefined ? undefined : hashWith([name]),
  };
}

/** Returns a new id that includes `selectionInJob`. Version 0.5 would drop another field when it compacts a history. */
export function newRunId(kind: Pick<RunKind, 'selectionInJob'> | undefined): string {
  return kind?.selectionInJob === undefined ? randomUUID() : `${randomUUID()} ${kind.selectionInJob}`;
}

function selectionInJobOf({ id }: HistoryRun): string | undefined {
  return id.split(' ')[1];
}

/**
 * Returns the latest run with the same selection, and the last run of the same job if that had another list. Neither
 * can replace the other: the first may be that of another job, and the second may have lacked some of the tests.
 */
export function comparedRuns(runs: readonly HistoryRun[], kind: RunKind): readonly Pools[] {
  const latestWith = (wanted: string): Pools => latestOf(runs.filter(({ selection }) => selection === wanted));
  const equal = latestWith(kind.selection);
  const isOfJob = (run: HistoryRun): boolean =>
    kind.selectionInJob !== undefined && selectionInJobOf(run) === kind.selectionInJob;
  const ofJob = latestOf(runs.filter(isOfJob));
  const withOtherList = ofJob.filter(({ selection }) => selection !== kind.selection);
  const found = [equal, withOtherList].filter(({ length }) => length > 0);
  if (found.length > 0) return found;
  // Version 0.5 has stored no job, so a run without one may be of this job, from before it had a list.
  const withoutJob = latestWith(kind.selectionOfAll).filter((run) => selectionInJobOf(run) === undefined);
  return withoutJob.length > 0 ? [withoutJob] : [];
}

/** Returns the runs that later ones may be compared with. Runs of other kinds must not push out their samples. */
export function latestOfEachKind(runs: readonly HistoryRun[]): readonly HistoryRun[] {
  const comparable = runs.filter(({ selection }) => selection !== undefined);
  const kinds = Map.groupBy(comparable, (run) => `${run.selection} ${selectionInJobOf(run)}`);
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
