// Carries the coverage of jest and vitest, in the format of Istanbul, from the batches to the step that merges it.

const { readdirSync, readFileSync, renameSync, writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { gunzipSync, gzipSync } = require('node:zlib');
const batch = require('./batch.cjs');

const { QUORATE_TEST_IN: IN, QUORATE_TEST_OUT: OUT } = process.env;

/** @typedef {{ path: string, s: Record<string, number>, f: Record<string, number> }} FileCoverage */

/**
 * Saves the coverage of a batch. The step may be killed at any time, so the file appears complete or not at all.
 * @param {object} map
 * @param {'check' | 'report'} purpose
 */
exports.save = (map, purpose) => {
  const files = Object.values(JSON.parse(JSON.stringify(map)));
  const portable = files.map((file) => ({ ...file, path: batch.pathOf(file.path) }));
  writeFileSync(join(OUT, 'unfinished'), gzipSync(JSON.stringify(portable)).toString('base64'));
  const isNeeded = purpose === 'check' || batch.options.isFollowed;
  renameSync(join(OUT, 'unfinished'), join(OUT, isNeeded ? 'final-coverage' : 'final-report-coverage'));
};

/**
 * Returns whether this process writes its coverage reports where the user wants them. Reports that cannot be merged
 * stay there for a script too, because the caller then sees that the script's later steps would read only a part.
 * @type {(isMerged: boolean) => boolean}
 */
exports.staysInProject = (isMerged) => Boolean(batch.whole || batch.task || (batch.options.isFollowed && !isMerged));

/** @type {(name: string) => FileCoverage[]} */
function read(name) {
  const files = JSON.parse(gunzipSync(Buffer.from(readFileSync(join(IN, name), 'utf8'), 'base64')).toString());
  return files.map((file) => ({ ...file, path: resolve(file.path) }));
}

/**
 * Returns whether any code of a file has run. Functions count too, because an empty one runs without any statement.
 * @type {(file: FileCoverage) => boolean}
 */
const hasRun = ({ s, f }) => [s, f].some((counts) => Object.values(counts).some((hits) => hits > 0));

/**
 * Yields the maps of the batches one at a time, since all of them may not fit into memory. A batch also reports the
 * files that it has not loaded, possibly compiled for another environment. As in a single run, such an entry counts
 * only if no test has loaded the file.
 * @returns {Generator<Record<string, FileCoverage>>}
 */
exports.load = function* () {
  const loaded = new Set();
  const unloaded = new Map();
  for (const name of readdirSync(IN).filter((one) => one.startsWith('part-'))) {
    const files = read(name);
    for (const file of files)
      if (hasRun(file)) loaded.add(file.path);
      else unloaded.set(file.path, file);
    yield Object.fromEntries(files.filter(hasRun).map((file) => [file.path, file]));
  }
  yield Object.fromEntries([...unloaded].filter(([path]) => !loaded.has(path)));
};
