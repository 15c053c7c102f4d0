import type { Test } from '../../../src/testing/test.ts';

/** A line of `--list` is a suite of its own. Where tests are selected, `pkg.Class#method` is a class and a method. */
export function splitName(test: Test): Test {
  const at = test.name === null ? test.suite.indexOf('#') : -1;
  return at === -1 ? test : { ...test, suite: test.suite.slice(0, at), name: test.suite.slice(at + 1) };
}
