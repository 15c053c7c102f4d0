import { LIMITS } from '../../../../src/base/limits.ts';
import { type CaseResult, qualifiedName, type Test } from '../../../../src/testing/test.ts';
import type { Baseline, CaseName } from '../results/lost-tests.ts';
import { comparedRuns, latestOfEachKind, type RunKind } from './run-kind.ts';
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

  /** Returns each run once, although several segments may contain it. */
  runs(): readonly HistoryRun[] {
    return [...new Map(this.#segments.flatMap(({ runs }) => runs.map((run) => [run.id, run]))).values()];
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

  /** Returns the cases with which a run of this kind is compared, or null if there is no earlier run for that. */
  baselineOf(kind: RunKind): Omit<Baseline, 'branch'> | null {
    const runs = comparedRuns(this.runs(), kind);
    if (runs.length === 0) return null;
    const casesOf = (some: readonly HistoryRun[]): readonly CaseName[] => some.flatMap((run) => this.#casesOf(run));
    const equal = runs.filter(({ selection }) => selection === kind.selection);
    return {
      ofSameList: equal.length === 0 ? null : casesOf(equal),
      ofOtherLists: casesOf(runs.filter((run) => !equal.includes(run))),
    };
  }

  /**
   * Returns the history as one segment, without the tests that have not run for a long time. They were probably removed
   * or renamed.
   */
  toSegment(): HistorySegment {
    const since = Math.min(this.#lastRunAt, Date.now()) - LIMITS.testHistoryTtlMs;
    const entries = this.#holders.keys().map((key) => [key, joinSamples(this.#sampleLists(key))] as const);
    const current = entries.filter(([, samples]) => samples.some(({ at }) => at >= since));
    return buildSegment(current, new Set(latestOfEachKind(this.runs()).map(({ id }) => id)));
  }

  #sampleLists(key: string): readonly (readonly RunSample[])[] {
    return this.#holders.get(key)?.map((segment) => samplesIn(segment, key)) ?? [];
  }

  #casesOf({ id, pool, outside }: HistoryRun): readonly CaseName[] {
    const keys = new Set(this.#segments.flatMap((segment) => keysOfRun(segment, id)));
    const outsideKeys = new Set(outside);
    return [...keys]
      .filter(isCaseKey)
      .map((key) => ({ ...caseOf(key), pool, ...(outsideKeys.has(key) && { outside: true }) }));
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
