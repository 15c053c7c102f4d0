import { LIMITS } from '../../../src/base/limits.ts';
import { type CaseResult, qualifiedName, type Test } from '../../../src/testing/test.ts';
import { buildSegment, mergeSamples, type RunSample, samplesIn, type Segment } from './segment.ts';

/** A case, or a whole test such as a file. */
export interface Subject {
  readonly key: string;
  readonly name: string;
  /** Null for a whole test. */
  readonly suite: string | null;
}

const SEPARATOR = '\0';

export function caseKey({ suite, name }: Pick<CaseResult, 'suite' | 'name'>): string {
  return `c${suite}${SEPARATOR}${name}`;
}

export function testKey({ id }: Test): string {
  return `t${id}`;
}

/** The union of segments. */
export class BranchHistory {
  /** Most segments of an import have only a few of the keys. */
  readonly #holders = new Map<string, Segment[]>();
  readonly runIds = new Set<string>();
  readonly #lastRunAt: number = -Infinity;
  #suites: ReadonlyMap<string | null, readonly Subject[]> | null = null;

  constructor(segments: readonly Segment[]) {
    for (const segment of segments) {
      for (const key of segment.series.keys()) this.#holders.getOrInsert(key, []).push(segment);
      for (const { id, at } of segment.runs) {
        this.runIds.add(id);
        this.#lastRunAt = Math.max(this.#lastRunAt, at);
      }
    }
  }

  subjects(): readonly Subject[] {
    return Array.from(this.#holders.keys(), subjectOf);
  }

  samples(key: string): readonly RunSample[] {
    return mergeSamples(this.#holders.get(key)?.map((segment) => samplesIn(segment, key)) ?? []);
  }

  /** Where the test was not recorded as a whole, its cases stand for it. */
  samplesOf(test: Test): readonly RunSample[] {
    const { suite, name } = test;
    const whole = this.samples(testKey(test));
    if (name !== null) return mergeSamples([whole, this.samples(caseKey({ suite, name }))]);
    return whole.length > 0 ? whole : this.#sumOf(suite);
  }

  /** Without the tests that have not run for a long time, which were probably removed or renamed. */
  toSegment(): Segment {
    const since = Math.min(this.#lastRunAt, Date.now()) - LIMITS.testHistoryTtlMs;
    const entries = this.#holders.keys().map((key) => [key, this.samples(key)] as const);
    return buildSegment(entries.filter(([, samples]) => samples.some(({ at }) => at >= since)));
  }

  /** One sample for each run, from the last attempt of each case. */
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

function subjectOf(key: string): Subject {
  if (key.startsWith('t')) return { key, name: key.slice(1), suite: null };
  const end = key.indexOf(SEPARATOR);
  const suite = key.slice(1, end);
  return { key, name: qualifiedName({ suite, name: key.slice(end + 1) }), suite };
}
