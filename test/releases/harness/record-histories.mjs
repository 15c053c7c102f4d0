// A setup file of vitest that write-log.mjs uses: it records the entries that the release's own tests apply.
import { appendFileSync } from 'node:fs';
import { basename } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect } from 'vitest';

const { TestReplica } = await import(process.env.BUILDERS);
const { encodeEntry } = await import(process.env.CODEC);

// The random histories must be the same in every run.
fc.configureGlobal({ seed: 1 });

const histories = new Map();
const { apply } = TestReplica.prototype;

TestReplica.prototype.apply = function recordAndApply(proposals) {
  const entry = encoded({ at: this.at, proposals });
  const results = apply.call(this, proposals);
  const { testPath, currentTestName } = expect.getState();
  if (!histories.has(this)) histories.set(this, { name: `${basename(testPath)}: ${currentTestName}`, entries: [] });
  if (entry !== null) histories.get(this).entries.push({ index: this.index, entry });
  return results;
};

/** Some tests apply values that no entry can contain, such as cyclic objects. */
function encoded(payload) {
  try {
    return Buffer.from(encodeEntry(payload)).toString('base64');
  } catch {
    return null;
  }
}

afterAll(() => {
  for (const history of histories.values()) appendFileSync(process.env.HISTORIES, `${JSON.stringify(history)}\n`);
});
