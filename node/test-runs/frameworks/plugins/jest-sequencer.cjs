// Receives the files that the user has selected, and lists them or returns those of the batch.

/** @import { Test } from '@jest/reporters' */

const batch = require('./batch.cjs');

/** @type {(file: Test) => string} */
const idOf = ({ context, path }) => batch.groupOf(context.config.displayName?.name, path);

module.exports = class {
  static idOf = idOf;

  /**
   * @param {Test[]} files
   * @returns {Test[]}
   */
  sort(files) {
    if (!batch.tests) {
      const tests = files.map((one) => ({
        id: idOf(one),
        group: idOf(one),
        suite: batch.pathOf(one.path),
        name: null,
      }));
      batch.emit('list', { tests: tests.sort((a, b) => (a.id < b.id ? -1 : 1)) });
    }
    const selected = files.filter((file) => batch.ids.has(idOf(file)));
    selected.map(idOf).forEach(batch.expect);
    return selected;
  }

  allFailedTests() {
    throw new Error('--onlyFailures cannot be used; use `quorate test --failed-first`');
  }

  cacheResults() {}
};
