import type { Test } from '../../../../../src/testing/test.ts';
import type { Framework } from './framework.ts';

/** Wraps a framework, so that all its tests run in one batch and are retried together. */
export function asOneUnit(framework: Framework): Framework {
  const { select } = framework;
  const units = new Map<string, string | undefined>();
  const asListed = (tests: readonly Test[]): readonly Test[] =>
    tests.map(({ unit: _, ...test }) => {
      const unit = units.get(test.id);
      return unit === undefined ? test : { ...test, unit };
    });
  return {
    ...framework,
    async readList(result) {
      const tests = await framework.readList(result);
      for (const { id, unit } of tests) units.set(id, unit);
      return tests.length > 1 ? tests.map(({ isStep: _, ...test }) => ({ ...test, unit: 'all tests' })) : tests;
    },
    select: select && ((tests) => select(asListed(tests))),
    run: (tests) => framework.run(asListed(tests)),
    readResults: (tests, result) => framework.readResults(asListed(tests), result),
  };
}
