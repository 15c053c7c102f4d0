// Carries the data of c8 and nyc from the batches to the step that checks the thresholds.

const { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');

const { NODE_V8_COVERAGE, NYC_CONFIG, QUORATE_TEST_IN: IN, QUORATE_TEST_OUT: OUT } = process.env;

/** @type {(url: string) => boolean} */
const isOwn = (url) => /^(file:|\/)/.test(url) && !url.includes('/node_modules/');

/** Only the data of V8 includes dependencies. */
function withoutDependencies(data) {
  if (!Array.isArray(data.result)) return data;
  const maps = Object.entries(data['source-map-cache'] ?? {}).filter(([url]) => isOwn(url));
  return { result: data.result.filter(({ url }) => isOwn(url)), 'source-map-cache': Object.fromEntries(maps) };
}

/** Both tools ignore the file of a process that was killed while writing it. @param {string} path */
function readData(path) {
  const text = readFileSync(path, 'utf8');
  try {
    return [JSON.parse(text)];
  } catch {
    return [];
  }
}

/** In the format of `saveCoverage` in batch.cjs. @param {string} folder */
function save(folder) {
  const names = (existsSync(folder) ? readdirSync(folder) : []).filter((name) => name.endsWith('.json'));
  const processes = names.flatMap((name) => readData(join(folder, name)).map(withoutDependencies));
  writeFileSync(join(OUT, 'final-tool.json'), `${process.cwd()}\n${JSON.stringify(processes)}`);
}

/** The tool reads these files as if its own processes had written them. @param {string} folder */
function restore(folder) {
  mkdirSync(folder, { recursive: true });
  let count = 0;
  for (const processes of require('./batch.cjs').savedCoverage())
    for (const one of processes)
      writeFileSync(join(folder, `batch-${String(process.pid)}-${String(count++)}.json`), JSON.stringify(one));
}

if (process.argv[2] === 'save') save(join(IN, 'tool-data'));
else if (process.argv[2] === 'c8') restore(NODE_V8_COVERAGE);
else {
  const { cwd, tempDirectory, tempDir } = JSON.parse(NYC_CONFIG);
  restore(resolve(cwd, tempDirectory ?? tempDir));
}
