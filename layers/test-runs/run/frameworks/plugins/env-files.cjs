// Lets NODE_OPTIONS in an environment file apply. Programs that load such a file prefer the variables that are already
// set, so the option that loads our plugins would hide the file's value.

const { fstatSync, readFileSync, statSync } = require('node:fs');
const { isatty } = require('node:tty');
const util = require('node:util');
const { onSpawn } = require('./child-processes.cjs');

const { env, execArgv } = process;
const LOADER = /\/node_modules\/(dotenv[\w-]*|env-cmd)\//;
const DOTENVX = '/node_modules/@dotenvx/dotenvx/';
const FILE_FLAG = /^--env-file(?:-if-exists)?(?:=(.*))?$/s;
/** Node closes the inherited descriptors below this number when it starts another program. */
const CLOSED_DESCRIPTORS = 32;
const PREFIX = 'NODE_OPTIONS=';

/** Returns the NODE_OPTIONS of the last file of `node --env-file` that has the variable. */
function optionsOfFiles() {
  const paths = execArgv.flatMap((word, at) => {
    const flag = FILE_FLAG.exec(word);
    return flag ? [flag[1] ?? execArgv[at + 1]] : [];
  });
  // A pipe cannot be read twice.
  return paths
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
    .map((path) => util.parseEnv?.(readFileSync(path, 'utf8')).NODE_OPTIONS)
    .findLast((options) => options !== undefined);
}

/** @type {(descriptor: number) => import('node:fs').Stats | null} */
function statOrNull(descriptor) {
  try {
    return fstatSync(descriptor);
  } catch {
    // The descriptor is not open.
    return null;
  }
}

/** Returns whether this process inherited descriptors besides stdio. Node holds both ends of its own pipes. */
function hasFurtherDescriptors() {
  const all = Array.from({ length: CLOSED_DESCRIPTORS }, (_, descriptor) => statOrNull(descriptor));
  const isOwnPipe = ({ ino }) =>
    all.filter((one) => one?.ino === ino).length === 2 && all.findIndex((one) => one?.ino === ino) > 2;
  const isForeign = (stats) => stats.isFile() || stats.isSocket() || (stats.isFIFO() && !isOwnPipe(stats));
  return all.some((stats, descriptor) => descriptor > 2 && stats !== null && (isForeign(stats) || isatty(descriptor)));
}

/**
 * Unsets the variable in this process, and adds the option to the value that its children get.
 * @param {string} option
 */
function hideFromLoader(option) {
  delete env.NODE_OPTIONS;
  onSpawn({
    before(child) {
      const pair = child.envPairs.find((one) => one.startsWith(PREFIX)) ?? PREFIX;
      child.envPairs = [...child.envPairs.filter((one) => one !== pair), pair.includes(option) ? pair : pair + option];
    },
  });
}

/**
 * Gives environment files their effect, if the variable is set only because of our option. Node reads its options
 * before it runs any code, so a process with such a file starts again.
 * @param {string} main the real path of the main module
 * @param {string} option begins with a blank
 */
exports.applyEnvFiles = (main, option) => {
  if (env.NODE_OPTIONS?.trim() !== option.trim()) return;
  // The permission model forbids `execve`.
  const options = process.permission ? undefined : optionsOfFiles()?.trim();
  const words = [process.argv0, ...execArgv, '--', ...process.argv.slice(1)];
  // Restarting Node would close inherited descriptors, such as an IPC channel.
  if (options && !hasFurtherDescriptors())
    process.execve?.(process.execPath, words, { ...env, NODE_OPTIONS: options + option });
  else if (LOADER.test(main)) hideFromLoader(option);
  // dotenvx loads the file in a native program. In a script, the shim of `node` then restores the option.
  else if (main.includes(DOTENVX) && env.QUORATE_TEST_STARTS) delete env.NODE_OPTIONS;
};
