import type { BatchResults, Test, TestResult } from './test.ts';

/**
 * A test as the process of a batch has found it. Its id can differ from the listed one, as when it contains the time.
 */
export type FoundTest = Pick<Test, 'id' | 'unit'>;

/** Translates what a process has reported about the tests that it found into results of the listed tests. */
export function reportedAsListed(
  listed: readonly Test[],
  found: readonly FoundTest[],
  reported: Pick<BatchResults, 'results' | 'unfinished'>,
): BatchResults {
  const unitOf = ({ id, unit = id }: FoundTest): string => unit;
  const foundByUnit = Map.groupBy(found, unitOf);
  const results = new Map<string, TestResult>();
  let { unfinished } = reported;
  for (const [unit, tests] of Map.groupBy(listed, unitOf)) {
    const ids = new Set((foundByUnit.get(unit) ?? tests).map(({ id }) => id));
    const hasBegun = ids.values().some((id) => reported.results.has(id));
    for (const [test, own] of pair(tests, ids)) {
      if (unfinished !== undefined && own.includes(unfinished.test)) unfinished = { ...unfinished, test: test.id };
      const ended = own.flatMap((id) => reported.results.get(id) ?? []);
      if (hasBegun && ended.length === own.length) results.set(test.id, joined(ended));
    }
  }
  return { results, ...(unfinished && { unfinished }) };
}

/**
 * Pairs each listed test of a unit with found ids: with an equal id if there is one, and otherwise by position. The
 * last test also gets all remaining ids.
 */
function pair(tests: readonly Test[], found: ReadonlySet<string>): readonly (readonly [Test, readonly string[]])[] {
  const unlisted = found.difference(new Set(tests.map(({ id }) => id))).values();
  return tests.map((test, index) => {
    const id = found.has(test.id) ? test.id : unlisted.next().value;
    return [test, [...(id === undefined ? [] : [id]), ...(index === tests.length - 1 ? unlisted : [])]];
  });
}

/**
 * Joins several results into one. Cases keep their own names, so that a retry with another random parameter cannot
 * excuse a failure.
 */
function joined(results: readonly TestResult[]): TestResult {
  return { ms: results.reduce((sum, { ms }) => sum + ms, 0), cases: results.flatMap(({ cases }) => cases) };
}
