// Carries the data of c8 and nyc from the batches to the step that checks the thresholds.

const { randomUUID } = require('node:crypto');
const { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { pathToFileURL } = require('node:url');

const { NODE_V8_COVERAGE, NYC_CONFIG, QUORATE_TEST_IN: IN, QUORATE_TEST_OUT: OUT } = process.env;

/** @type {(url: string) => boolean} */
const isOwn = (url) => /^(file:|\/)/.test(url) && !url.includes('/node_modules/');

/** Removes the dependencies from the data of a process. Only the data of V8 includes them. */
function withoutDependencies(data) {
  if (!Array.isArray(data.result)) return data;
  const maps = Object.entries(data['source-map-cache'] ?? {}).filter(([url]) => isOwn(url));
  return { result: data.result.filter(({ url }) => isOwn(url)), 'source-map-cache': Object.fromEntries(maps) };
}

/**
 * Returns the data of one process in an array, which is empty if the file is damaged.
 * @param {string} path
 */
function readData(path) {
  const text = readFileSync(path, 'utf8');
  try {
    return [JSON.parse(text)];
  } catch {
    // Both tools ignore the file of a process that was killed while writing it.
    return [];
  }
}

/**
 * Saves the data of a batch as a file with two parts: the folder of the command, and a line with the data.
 * @param {string} folder
 */
function save(folder) {
  const names = (existsSync(folder) ? readdirSync(folder) : []).filter((name) => name.endsWith('.json'));
  const processes = names.flatMap((name) => readData(join(folder, name)).map(withoutDependencies));
  writeFileSync(join(OUT, 'final-tool.json'), `${process.cwd()}\n${JSON.stringify(processes)}`);
}

/**
 * Writes the data of all batches into the tool's folder, which the tool reads as if its own processes had written it.
 * @param {string} folder
 */
function restore(folder) {
  mkdirSync(folder, { recursive: true });
  for (const part of readdirSync(IN).filter((name) => name.startsWith('part-'))) {
    const text = readFileSync(join(IN, part), 'utf8');
    const end = text.lastIndexOf('\n');
    // The names are random, because with `--no-clean` the folder also has the files of earlier commands.
    for (const one of JSON.parse(relocated(text.slice(end), text.slice(0, end))))
      writeFileSync(join(folder, `${randomUUID()}.json`), JSON.stringify(one));
  }
}

/**
 * Replaces the paths of a batch's copy of the project with those of this copy. Files above the folder of the command
 * have moved too, so only the beginnings in which the copies differ are replaced.
 * @type {(json: string, origin: string) => string}
 */
function relocated(json, origin) {
  const from = origin.split('/');
  const to = process.cwd().split('/');
  while (from.length > 1 && from.at(-1) === to.at(-1)) for (const path of [from, to]) path.pop();
  const forms = (path) => [
    JSON.stringify(`${path.join('/')}/`).slice(0, -1),
    `"${pathToFileURL(`${path.join('/')}/`).href}`,
  ];
  return forms(from).reduce((text, old, at) => text.replaceAll(old, () => forms(to)[at]), json);
}

if (process.argv[2] === 'save') save(join(IN, 'tool-data'));
else if (process.argv[2] === 'c8') restore(NODE_V8_COVERAGE);
else {
  const { cwd, tempDirectory, tempDir } = JSON.parse(NYC_CONFIG);
  restore(resolve(cwd, tempDirectory ?? tempDir));
}
