// What the plugins of all JavaScript tools share. It writes the events of ../common/plugin-events.ts.

/** @import { CaseResult, Test } from '../../../../src/testing/test.ts' */

const { openSync, readFileSync, writeFileSync } = require('node:fs');
const { join, relative } = require('node:path');

/** @type {{ tests: Pick<Test, 'id' | 'group'>[] | null, split: 'file' | 'test' | null }} */
const { tests, split } = JSON.parse(readFileSync(join(__dirname, 'request.json'), 'utf8'));

const events = openSync(join(process.env.QUORATE_TEST_OUT, 'events.jsonl'), 'a');
const project = process.cwd();
/** @type {Map<string, { parts: number, ms: number, cases: CaseResult[] }>} */
const open = new Map();

exports.tests = tests;
exports.split = split;
exports.ids = new Set(tests?.map(({ id }) => id));
/** @type {(file: string) => string} */
exports.pathOf = (file) => relative(project, file);
/** @type {(name: string | undefined, file: string) => string} */
exports.groupOf = (name, file) => (name ? `[${name}] ` : '') + exports.pathOf(file);

/** @type {(event: 'list' | 'start' | 'end' | 'error' | 'problem', fields: object) => void} */
exports.emit = (event, fields) => {
  writeFileSync(events, JSON.stringify({ event, ...fields }) + '\n');
};

/**
 * A test ends when `finish` has been called as often as this.
 * @param {string} test
 */
exports.expect = (test) => open.set(test, { parts: (open.get(test)?.parts ?? 0) + 1, ms: 0, cases: [] });

/** @type {(test: string, ms: number, cases: CaseResult[]) => void} */
exports.finish = (test, ms, cases) => {
  const before = open.get(test);
  const sum = { parts: before.parts - 1, ms: before.ms + ms, cases: before.cases.concat(cases) };
  open.set(test, sum);
  if (sum.parts === 0) exports.emit('end', { test, ms: sum.ms, cases: sum.cases });
};
