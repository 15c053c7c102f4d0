// Decides which files of vitest stay together, and runs those of a batch in one process.

/** @import { TestModule, TestProject, TestSpecification, Vitest } from 'vitest/node' */

import { Worker } from 'node:worker_threads';
import batch from './batch.cjs';

/**
 * The ids of the batch's tests by their group. The map is empty until the batch is known.
 * @type {Map<string, string[]>}
 */
const idsByGroup = new Map();

/** @type {(file: TestModule | TestSpecification) => string} */
export const groupOf = ({ project, moduleId }) => batch.groupOf(project.name, moduleId);
/** @type {(file: TestModule | TestSpecification) => string[]} */
export const idsIn = (file) => idsByGroup.get(groupOf(file)) ?? [];
/** @type {(project: TestProject) => boolean} */
const isIsolated = ({ config }) => (config.poolOptions?.[config.pool]?.isolate ?? config.isolate) !== false;

/** @type {(vitest: Vitest) => boolean} */
export const hasThresholds = ({ config: { coverage } }) =>
  coverage.enabled && Object.values(coverage.thresholds ?? {}).some(Boolean);

/**
 * Returns whether merging gives the coverage of a single run. Before version 4, the provider v8 takes its branches from
 * the blocks that have run, so each batch has other branches.
 * @type {(vitest: Vitest) => boolean}
 */
export function mergesCoverage(vitest) {
  // Each pool must meet the thresholds by itself.
  if (hasThresholds(vitest) && batch.options.hasPools) return false;
  const { coverage } = vitest.config;
  const readsSyntax = parseInt(vitest.version) >= 4 || coverage.experimentalAstAwareRemapping === true;
  return coverage.enabled && (coverage.provider === 'istanbul' || (coverage.provider === 'v8' && readsSyntax));
}

/**
 * Returns the setting that keeps the files of a project in one process, if there is one.
 * @type {(project: TestProject) => string | undefined}
 */
function serialSetting({ config, vitest, vite }) {
  const root = vitest.config;
  if (hasThresholds(vitest) && !mergesCoverage(vitest)) return batch.THRESHOLDS;
  if (batch.isSplitRequested) return undefined;
  if (new Set(vitest.projects.map((one) => one.config.sequence.groupOrder)).size > 1) return '`sequence.groupOrder`';
  if (config.fileParallelism === false || root.fileParallelism === false) return '`fileParallelism: false`';
  if (!/^(Base|Random)Sequencer$/.test(root.sequence.sequencer.name)) return 'a sequencer';
  // Only running a global setup shows whether it returns a teardown, which may check the tests of all projects.
  if ([vitest, ...vitest.projects].flatMap((one) => one.config.globalSetup ?? []).length > 0) return 'a global setup';
  if (batch.unknownReporter(root.reporters)) return batch.unknownReporter(root.reporters);
  const pool = { ...root.poolOptions?.[config.pool], ...config.poolOptions?.[config.pool] };
  if (pool.singleFork || pool.singleThread || (pool.maxForks ?? pool.maxThreads) === 1) return 'a single worker';
  // On a small machine, the default and a percentage give 1 too.
  const asked = root.cliOptions?.maxWorkers ?? vite.config.test?.maxWorkers ?? vitest.vite.config.test?.maxWorkers;
  const isAsked =
    [config, root].some((one) => one.providedOptions?.maxWorkers !== false) && !String(asked).endsWith('%');
  return isAsked && Number(config.maxWorkers ?? root.maxWorkers) === 1 ? '`maxWorkers: 1`' : undefined;
}

/**
 * Returns the unit that a file shares with others, or undefined if the file is a unit of its own.
 * @type {(file: TestSpecification) => string | undefined}
 */
export function unitOf({ project, pool }) {
  if (serialSetting(project)) return batch.SERIAL;
  // The compiler checks the whole project, however few files it is asked for.
  return pool === 'typescript' ? `types of ${project.name}` : undefined;
}

/** @type {(vitest: Vitest, files: TestSpecification[]) => object} */
export function configured(vitest, files) {
  const { experimental, snapshotOptions, passWithNoTests } = vitest.config;
  const projects = [...new Set(files.map(({ project }) => project))];
  const serial = projects.map(serialSetting).find(Boolean);
  const isGrouped = serial === '`sequence.groupOrder`';
  const undivided =
    (serial === batch.THRESHOLDS && !batch.options.needsList && serial) ||
    (process.argv[2] === 'bench' && 'it runs benchmarks') ||
    (experimental?.preParse && 'it sets `experimental.preParse`') ||
    (isGrouped && !batch.options.needsList && 'it sets `sequence.groupOrder`; to divide it, add --split file');
  const notices = [batch.serialNotice(serial)];
  const updates = snapshotOptions.updateSnapshot === 'all';
  const sharesProcess = projects.some((project) => !project.config.pool.startsWith('vm') && !isIsolated(project));
  const defersThresholds = files.length > 0 && hasThresholds(vitest) && mergesCoverage(vitest);
  return { notices, updates, undivided, sharesProcess, defersThresholds, allowsEmpty: Boolean(passWithNoTests) };
}

/** Gives vitest's workers numbers that are unique in the run. Each vitest would number its own workers from 1. */
export function numberWorkers() {
  let files = 0;
  const rewrite = (message) => {
    // The pool of vitest 3 sends tasks, and its workers apply `env` after their own numbers.
    const config = message?.task?.config;
    if (config?.env) {
      const env = { VITEST_POOL_ID: String(batch.worker), VITEST_WORKER_ID: String(batch.uniqueNumber(files++)) };
      return { ...message, task: { ...message.task, config: { ...config, env: { ...config.env, ...env } } } };
    }
    if (!message?.__vitest_worker_request__) return message;
    if (message.type === 'start') return { ...message, poolId: batch.worker, workerId: batch.uniqueNumber(files) };
    if (message.type !== 'run') return message;
    return { ...message, context: { ...message.context, workerId: batch.uniqueNumber(files++) } };
  };
  batch.rewriteMessages(rewrite);
  const post = Reflect.get(Worker.prototype, 'postMessage');
  Worker.prototype.postMessage = function (message, ...rest) {
    post.call(this, rewrite(message), ...rest);
  };
}

/**
 * Gives vitest's pool one unit after the other, each as soon as it is claimed.
 * @param {Vitest} vitest
 * @param {() => void} onStart is called after the global setup
 */
export function runByUnits(vitest, onStart) {
  for (const { id, group } of batch.tests) idsByGroup.set(group, [...(idsByGroup.get(group) ?? []), id]);
  const setUp = vitest.initializeGlobalSetup.bind(vitest);
  vitest.initializeGlobalSetup = async (files) => {
    await setUp(files);
    const run = vitest.pool.runTests.bind(vitest.pool);
    vitest.pool.runTests = async (_sorted, invalidates) => {
      onStart();
      // vitest 3 sorts the files of each call.
      if (parseInt(vitest.version) < 4) vitest.config.sequence.sequencer.prototype.sort = async (sorted) => sorted;
      const errors = [];
      // The result of the run is computed from `files`, so it has only those that were claimed.
      for (const part of partsOf(files.splice(0))) {
        const claimed = part.filter((file) => idsIn(file).every((id) => batch.claim(batch.unitOf.get(id))));
        files.push(...claimed);
        if (claimed.length > 0) await run(claimed, invalidates).catch((error) => errors.push(error.errors ?? error));
      }
      if (files.length === 0) vitest.config.passWithNoTests = true;
      if (errors.length > 0) throw new AggregateError(errors.flat(), 'Errors occurred while running tests');
    };
  };
}

/**
 * Returns the files for each call of the pool, in the order of the batch.
 * @param {TestSpecification[]} files
 */
function partsOf(files) {
  const order = new Map([...idsByGroup.keys()].map((group, at) => [group, at]));
  files.sort((a, b) => order.get(groupOf(a)) - order.get(groupOf(b)));
  // These pools would lose their shared worker, or start a browser, with each call.
  if (batch.split === 'test' || files.some(({ pool, project }) => pool === 'browser' || !isIsolated(project)))
    return [files];
  const parts = [];
  for (const file of files) (parts[batch.unitOf.get(groupOf(file))] ??= []).push(file);
  return parts.filter(Boolean);
}
