// Adds our reporter to the configuration that jest has read. This module is also jest's sequencer: it receives the
// files that the user has selected, and lists them or returns those of the batch.

/** @import { Config, Test } from '@jest/reporters' */

const batch = require('./batch.cjs');
const coverageMaps = require('./coverage-maps.cjs');

/** Up to this many files, jest uses no child processes if its cache says that all are fast. */
const IN_BAND_MAX_FILES = 20;
const SLOW_FILE_MS = 1000;
const LATE_WORK_MS = 10_000;

/** @type {(file: Test) => string} */
const idOf = ({ context, path }) => batch.groupOf(context.config.displayName?.name, path);

/**
 * Returns each loaded copy of a package of jest.
 * @type {(name: string) => NodeJS.Module[]}
 */
const loaded = (name) => Object.values(require.cache).filter((one) => one?.id?.endsWith(`/${name}/build/index.js`));

/**
 * The package jest-config, the flags, and the configuration before and after our changes.
 * @type {{ reader: NodeJS.Module, argv: Config.Argv, users: Config.GlobalConfig, ours: Config.GlobalConfig }}
 */
let jest;

/** @type {(reader: NodeJS.Module, detach: () => boolean) => void} */
function install(reader, detach) {
  const { readConfigs } = reader.exports;
  reader.exports.readConfigs = (argv, ...rest) => {
    reader.exports.readConfigs = readConfigs;
    if (!detach()) return readConfigs(argv, ...rest);
    if (batch.isListing()) batch.requireVersion('jest', reader.require('../package.json').version, '29.5', '31');
    const extend = (read) => {
      // The user's own sequencer may inherit its order from this one.
      batch.keepFirstOrder(() => reader.require('@jest/test-sequencer').default, idOf);
      jest = { reader, argv, users: read.globalConfig, ours: withPlugin(read.globalConfig) };
      return { ...read, globalConfig: jest.ours };
    };
    const added = { watch: false, watchAll: false, testLocationInResults: true };
    const result = readConfigs(Object.assign(argv, added), ...rest);
    return result.then ? result.then(extend) : extend(result);
  };
}

/** @type {(config: Config.GlobalConfig) => Config.GlobalConfig} */
function withPlugin(config) {
  const reporters = [[require.resolve('./jest-reporter.cjs'), {}], ...(config.reporters ?? [['default', {}]])];
  const staysInProject = coverageMaps.staysInProject(mergesCoverage(config));
  const coverageDirectory = staysInProject ? config.coverageDirectory : batch.PARTIAL_COVERAGE;
  const coverageReporters = [...config.coverageReporters, batch.lcovReporter(coverageDirectory)];
  const observed = { ...config, reporters, coverageDirectory, coverageReporters };
  // A verbose jest does not give reporters what the tests print.
  return batch.whole ? observed : { ...observed, testSequencer: __filename, maxWorkers: 1, bail: 0, verbose: false };
}

/**
 * Returns `maxWorkers` as the user wrote it, or an empty string for the default. The resolved value is of no use,
 * because the default and a percentage depend on the machine.
 */
async function requestedWorkers() {
  const { argv, reader, users } = jest;
  if (argv.maxWorkers) return String(argv.maxWorkers);
  // With `--projects`, the setting may be in one of them, and there may be no configuration above them.
  if (argv.runInBand || (argv.projects && users.maxWorkers === 1)) return '1';
  const { config } = await reader.exports.readInitialOptions(argv.config);
  const preset = (argv.preset ?? config.preset)?.replace('<rootDir>', users.rootDir);
  if (config.maxWorkers || !preset) return String(config.maxWorkers ?? '');
  const name = /^[./]/.test(preset) ? preset : `${preset}/jest-preset`;
  const search = { basedir: users.rootDir, extensions: ['.json', '.js', '.cjs', '.mjs'] };
  const path = reader.require('jest-resolve').default.findNodeModule(name, search);
  return String((await reader.require('jest-util').requireOrImportModule(path)).maxWorkers ?? '');
}

const hasThresholds = (config = jest.users) =>
  config.collectCoverage && Object.keys(config.coverageThreshold ?? {}).length > 0;

/**
 * Returns whether the coverage of the batches is merged. That of the provider v8 cannot be, because it takes its
 * branches from the blocks that have run, so each batch has other branches.
 */
function mergesCoverage(config = jest.users) {
  // Each pool must meet the thresholds by itself.
  if (hasThresholds(config) && batch.options.hasPools) return false;
  return config.collectCoverage && config.coverageProvider === 'babel';
}

/** @param {object} map the coverage of this batch */
function saveCoverage(map) {
  if (mergesCoverage()) coverageMaps.save(map, hasThresholds() ? 'check' : 'report');
}

/**
 * Merges the coverage and exits. jest has no command for merging, so its own reporter gets the maps of the batches as
 * if they were those of files.
 */
async function mergeCoverage() {
  const { CoverageReporter } = loaded('@jest/core')[0].require('@jest/reporters');
  const thresholds = batch.task === 'report' && { coverageThreshold: undefined };
  const reporter = new CoverageReporter({ ...jest.ours, ...thresholds }, {});
  for (const coverage of coverageMaps.load()) reporter.onTestResult(null, { coverage });
  await reporter.onRunComplete(new Set(), {});
  process.exit(reporter.getLastError() ? 1 : 0);
}

/** @param {object} options */
async function usersSequencer(options) {
  const Sequencer = await jest.reader.require('jest-util').requireOrImportModule(jest.users.testSequencer);
  return new Sequencer(options);
}

/** @type {(found: Test[], workers: string, options: object) => Promise<void>} */
async function list(found, workers, options) {
  const { testSequencer, reporters, testResultsProcessor } = jest.users;
  if (found.length === 0) batch.runWhole('jest finds no tests');
  const thresholds = hasThresholds() && !mergesCoverage() && batch.THRESHOLDS;
  if (thresholds && !batch.options.needsList) batch.runWhole(thresholds);
  if (Number(jest.users.testFailureExitCode) !== 1) batch.runWhole('it sets `testFailureExitCode`');
  const configs = [jest.users, ...found.map(({ context }) => context.config)];
  const serial =
    thresholds ||
    (!testSequencer.includes('/@jest/test-sequencer/') && 'a sequencer') ||
    (workers === '1' && '--runInBand or `maxWorkers: 1`') ||
    (jest.users.detectOpenHandles && '--detectOpenHandles') ||
    (configs.some((config) => config.globalTeardown) && 'a global teardown') ||
    (found.some(({ context }) => !context.config.runner.includes('/jest-runner/')) && 'a runner') ||
    batch.unknownReporter([...(reporters ?? []), testResultsProcessor]);
  // A sequencer may also leave files out.
  const files = serial ? await (await usersSequencer(options)).sort(found) : found;
  const listed = files.map((one) => ({ id: idOf(one), suite: batch.pathOf(one.path) }));
  batch.limitFailures(jest.users.bail);
  batch.listFiles(listed, serial, { defersThresholds: hasThresholds() && mergesCoverage() });
  if (!batch.awaitSelection()) process.exit(0);
}

/**
 * Returns whether jest would certainly use child processes if the user ran the command alone on their machine.
 * @type {(files: Test[], workers: string) => boolean}
 */
function usesChildrenAlone(files, workers) {
  const { processors, timings } = batch.options;
  const count = workers.endsWith('%') ? (processors * parseInt(workers)) / 100 : Number(workers || processors - 1);
  if (count < 2 || files.length === 1) return false;
  const paths = files.map(({ path }) => batch.pathOf(path));
  const { cacheDirectory } = jest.reader.exports.defaults;
  const hasDefaultCache = files.every(({ context }) => context.config.cacheDirectory === cacheDirectory);
  const isKnown = hasDefaultCache && !paths.some((path) => path.startsWith('../'));
  const areFast = (ms) => paths.some((path) => ms[path]) && !paths.some((path) => ms[path] >= SLOW_FILE_MS);
  return files.length > IN_BAND_MAX_FILES || (isKnown && !timings.some(areFast));
}

/**
 * Keeps a batch from waiting indefinitely for work that tests have left running. jest ends a child process that has
 * such work, but waits for its own process, which that work can still fail.
 */
function endLateWork(/** @type {number} */ files) {
  const { users, ours } = jest;
  // jest reads `openHandlesTimeout` after its reporters and the global teardown.
  const get = () => setTimeout(() => process.exit(), LATE_WORK_MS).unref() && users.openHandlesTimeout;
  // A memory limit makes jest use a child process. A small suite saves that start and uses the timer instead, which
  // gives its late work more time than it has without batches.
  if (files > IN_BAND_MAX_FILES) ours.workerIdleMemoryLimit ??= Number.MAX_SAFE_INTEGER;
  else Object.defineProperty(ours, 'openHandlesTimeout', { get, enumerable: false });
}

/**
 * Sets `maxWorkers` for the phase that follows. A global setup prepares a database for each number up to it, so there it
 * must reach the number of this worker. The tests themselves run in one process.
 * @param {'globalHooks' | 'tests'} phase
 */
function enterPhase(phase) {
  if (!batch.whole) jest.ours.maxWorkers = phase === 'tests' ? 1 : batch.worker;
}

module.exports = class {
  static enterPhase = enterPhase;
  static idOf = idOf;
  static install = install;
  static loaded = loaded;
  static saveCoverage = saveCoverage;

  constructor(options) {
    this.options = options;
  }

  /**
   * @param {Test[]} files
   * @returns {Promise<Test[]>}
   */
  async sort(files) {
    if (batch.task) await mergeCoverage();
    files.sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
    const workers = await requestedWorkers().catch(() => (jest.users.maxWorkers === 1 ? '1' : ''));
    if (batch.isListing()) await list(files, workers, this.options);
    if (usesChildrenAlone(files, workers)) endLateWork(files.length);
    if (batch.isRecheck || mergesCoverage()) jest.ours.coverageThreshold = undefined;
    if (batch.omitted) jest.ours.testNamePattern = batch.withoutOmitted(jest.users.testNamePattern);
    const order = new Map([...batch.ids].map((id, at) => [id, at]));
    const selected = files.filter((file) => order.has(idOf(file)));
    selected.map(idOf).forEach(batch.expect);
    enterPhase('globalHooks');
    // jest would begin a retry with the failed files, which then pass if they fail only after another file.
    return selected.sort((a, b) => order.get(idOf(a)) - order.get(idOf(b)));
  }

  /** A batch has only some of the tests, so it records no failures or timings for later starts of jest. */
  cacheResults() {}
};
