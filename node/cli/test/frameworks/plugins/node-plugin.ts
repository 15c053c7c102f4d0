import type { Test } from '../../../../../src/testing/test.ts';
import { requestFile } from '../events.ts';
import type { FrameworkRequest } from '../framework.ts';

/** What the plugins of all tools of JavaScript share. It writes the events of ../events.ts. */
const BATCH = String.raw`
const { openSync, writeFileSync } = require('node:fs');
const { join, relative } = require('node:path');
const { tests, split } = require('./request.json');

const events = openSync(join(process.env.QUORATE_TEST_OUT, 'events.jsonl'), 'a');
const project = process.cwd();
const open = new Map();

exports.tests = tests;
exports.split = split;
exports.ids = new Set(tests?.map(({ id }) => id));
exports.pathOf = (file) => relative(project, file);
exports.groupOf = (name, file) => (name ? '[' + name + '] ' : '') + exports.pathOf(file);

exports.emit = (event, fields) => {
  // Readers of lines also break at these two separators.
  const escape = (separator) => '\\u' + separator.charCodeAt(0).toString(16);
  writeFileSync(events, JSON.stringify({ event, ...fields }).replace(/[\u2028\u2029]/g, escape) + '\n');
};

/** A test ends when finish has been called as often as this. */
exports.expect = (test) => open.set(test, { parts: (open.get(test)?.parts ?? 0) + 1, ms: 0, cases: [] });

exports.finish = (test, ms, cases) => {
  const before = open.get(test);
  const sum = { parts: before.parts - 1, ms: before.ms + ms, cases: before.cases.concat(cases) };
  open.set(test, sum);
  if (sum.parts === 0) exports.emit('end', { test, ms: sum.ms, cases: sum.cases });
};
`;

/** Follows a command that may write coverage to the folder `$QUORATE_TEST_IN/coverage`, and keeps its exit code. */
export const RETURN_COVERAGE = `code=$? lcov=$QUORATE_TEST_IN/coverage/lcov.info
if [ -s "$lcov" ]; then mv "$lcov" "$QUORATE_TEST_OUT/coverage.lcov"; fi
exit $code`;

/** @param tests null to list them */
export function batchFiles(tests: readonly Test[] | null, split: FrameworkRequest['split']): Record<string, string> {
  return { 'batch.cjs': BATCH, ...requestFile(tests, split) };
}
