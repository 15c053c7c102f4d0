import { LIMITS } from '../../../../src/base/limits.ts';
import { type CaseResult, qualifiedName, type Test } from '../../../../src/testing/test.ts';
import type { CaseName } from '../results/lost-tests.ts';
import {
  buildSegment,
  type HistoryRun,
  type HistorySegment,
  joinSamples,
  keysOfRun,
  mergeSamples,
  type RunSample,
  samplesIn,
} from './segment.ts';

/** A case, or a whole test such as a file. */
export interface HistorySubject {
  readonly key: string;
  readonly name: string;
  /** Null for a whole test. */
  readonly suite: string | null;
}

/** The hashes by which a run finds the earlier one that should have the same tests. */
export interface RunKind extends Pick<HistoryRun, 'selectionInJob'> {
  readonly selection: string;
  /** The `selection` that the run would have without a list of inputs. */
  readonly selectionOfAll: string;
}

/** The earlier run with which a run is compared. */
export interface Baseline {
  /** The cases that it has not skipped. */
  readonly cases: readonly CaseName[];
  /** Whether its list of inputs differs, which includes that only one of the two runs has a list. */
  readonly hasOtherList: boolean;
}

const SEPARATOR = '\0';

/** Returns the key under which the history stores a case. */
export function caseKey({ suite, name }: Pick<CaseResult, 'suite' | 'name'>): string {
  return `c${suite}${SEPARATOR}${name}`;
}

/** Returns the key under which the history stores a test as a whole. */
export function testKey({ id }: Test): string {
  return `t${id}`;
}

/** The history of a branch, which is the union of its segments. */
export class BranchHistory {
  /** The segments that have each key. Most segments of an import have only a few of the keys. */
  readonly #holders = new Map<string, HistorySegment[]>();
  readonly #segments: readonly HistorySegment[];
  readonly runIds = new Set<string>();
  readonly #lastRunAt: number = -Infinity;
  #suites: ReadonlyMap<string | null, readonly HistorySubject[]> | null = null;

  constructor(segments: readonly HistorySegment[]) {
    this.#segments = segments;
    for (const segment of segments) {
      for (const key of segment.series.keys()) this.#holders.getOrInsert(key, []).push(segment);
      for (const { id, at } of segment.runs) {
        this.runIds.add(id);
        this.#lastRunAt = Math.max(this.#lastRunAt, at);
      }
    }
  }

  subjects(): readonly HistorySubject[] {
    return Array.from(this.#holders.keys(), subjectOf);
  }

  samples(key: string): readonly RunSample[] {
    return mergeSamples(this.#sampleLists(key));
  }

  /** Returns the samples of a test. If it was not recorded as a whole, they are derived from its cases. */
  samplesOf(test: Test): readonly RunSample[] {
    const { suite, name } = test;
    const whole = this.samples(testKey(test));
    if (name !== null) return mergeSamples([whole, this.samples(caseKey({ suite, name }))]);
    return whole.length > 0 ? whole : this.#sumOf(suite);
  }

  /** Returns the run with which one of this kind is compared, or null if there is none. */
  baselineOf(kind: RunKind): Baseline | null {
    const runs = comparedRuns(this.#runs(), kind);
    if (runs.length === 0) return null;
    const cases = runs.flatMap(({ id, pool, outside }): readonly CaseName[] => {
      const keys = new Set(this.#segments.flatMap((segment) => keysOfRun(segment, id)));
      const outsideKeys = new Set(outside);
      return [...keys]
        .filter(isCaseKey)
        .map((key) => ({ ...caseOf(key), pool, ...(outsideKeys.has(key) && { outside: true }) }));
    });
    return { cases, hasOtherList: runs.some((run) => run.selection !== kind.selection) };
  }

  /**
   * Returns the history as one segment, without the tests that have not run for a long time. They were probably removed
   * or renamed.
   */
  toSegment(): HistorySegment {
    const since = Math.min(this.#lastRunAt, Date.now()) - LIMITS.testHistoryTtlMs;
    const entries = this.#holders.keys().map((key) => [key, joinSamples(this.#sampleLists(key))] as const);
    const current = entries.filter(([, samples]) => samples.some(({ at }) => at >= since));
    return buildSegment(current, this.#baselineIds());
  }

  #sampleLists(key: string): readonly (readonly RunSample[])[] {
    return this.#holders.get(key)?.map((segment) => samplesIn(segment, key)) ?? [];
  }

  /** Returns each run once, although several segments may contain it. */
  #runs(): readonly HistoryRun[] {
    return [...new Map(this.#segments.flatMap(({ runs }) => runs.map((run) => [run.id, run]))).values()];
  }

  /** Returns the ids of the latest run of each kind. Runs of other kinds must not push out its samples. */
  #baselineIds(): ReadonlySet<string> {
    const comparable = this.#runs().filter(({ selection }) => selection !== undefined);
    const kinds = Map.groupBy(comparable, (run) => `${run.selection} ${run.selectionInJob}`);
    const latest = [...kinds.values()].flatMap(latestOf).sort((a, b) => b.at - a.at);
    return new Set(latest.slice(0, LIMITS.testHistoryBaselines).map(({ id }) => id));
  }

  /** Returns one sample of a suite for each run, summed from the last attempt of each of its cases. */
  #sumOf(suite: string): readonly RunSample[] {
    this.#suites ??= Map.groupBy(this.subjects(), (subject) => subject.suite);
    const sums = new Map<string, RunSample>();
    for (const { key } of this.#suites.get(suite) ?? []) {
      for (const [id, last] of new Map(this.samples(key).map((sample) => [sample.run.id, sample]))) {
        const { ms, passed } = sums.get(id) ?? { ms: 0, passed: true };
        sums.set(id, { ...last, ms: ms + last.ms, passed: passed && last.passed });
      }
    }
    return mergeSamples(Array.from(sums.values(), (sum) => [sum]));
  }
}

/** Returns the latest run with the same selection, unless the list of the run's job has changed since its last run. */
function comparedRuns(
  runs: readonly HistoryRun[],
  { selection, selectionInJob, selectionOfAll }: RunKind,
): readonly HistoryRun[] {
  const latestWith = (wanted: string): readonly HistoryRun[] =>
    latestOf(runs.filter((run) => run.selection === wanted));
  if (selectionInJob === undefined) return latestWith(selection);
  const ofJob = latestOf(runs.filter((run) => run.selectionInJob === selectionInJob));
  if (ofJob.some((run) => run.selection !== selection)) return ofJob;
  const equal = latestWith(selection);
  // Version 0.5 has stored no job, so such a run may be one of this job from before it had a list.
  return equal.length > 0 ? equal : latestWith(selectionOfAll).filter((run) => run.selectionInJob === undefined);
}

/** Returns all runs with the latest time, because each pool is stored as a run of its own with the same time. */
function latestOf(runs: readonly HistoryRun[]): readonly HistoryRun[] {
  const latest = runs.reduce((last, { at }) => Math.max(last, at), -Infinity);
  return runs.filter(({ at }) => at === latest);
}

function isCaseKey(key: string): boolean {
  return key.startsWith('c');
}

function caseOf(key: string): Pick<CaseResult, 'suite' | 'name'> {
  const end = key.indexOf(SEPARATOR);
  return { suite: key.slice(1, end), name: key.slice(end + 1) };
}

function subjectOf(key: string): HistorySubject {
  if (!isCaseKey(key)) return { key, name: key.slice(1), suite: null };
  const one = caseOf(key);
  return { key, name: qualifiedName(one), suite: one.suite };
}
