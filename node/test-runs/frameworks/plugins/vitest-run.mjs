// Decides which files of vitest stay together, and runs those of a batch in one process.

/** @import { TestModule, TestProject, TestSpecification, Vitest } from 'vitest/node' */

import { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';

export const batch = createRequire(process.env.QUORATE_TEST_IN + '/')('./batch.cjs');

/** @type {Map<string, string[]>} */
const idsByGroup = new Map(batch.tests?.map(({ group }) => [group, []]));
for (const { id, group } of batch.tests ?? []) idsByGroup.get(group).push(id);

/** @type {(file: TestModule | TestSpecification) => string} */
export const groupOf = ({ project, moduleId }) => batch.groupOf(project.name, moduleId);
/** @type {(file: TestModule | TestSpecification) => string[]} */
export const idsIn = (file) => idsByGroup.get(groupOf(file)) ?? [];
/** @type {(vitest: Vitest) => boolean} */
const isVersion3 = ({ version }) => parseInt(version) < 4;
/** @type {(project: TestProject) => boolean} */
const isIsolated = ({ config }) => (config.poolOptions?.[config.pool]?.isolate ?? config.isolate) !== false;

/**
 * The setting with which the user runs the files of a project one after the other.
 * @type {(project: TestProject) => string | undefined}
 */
function serialSetting({ config, vitest, vite }) {
  if (batch.split) return undefined;
  const root = vitest.config;
  if (config.fileParallelism === false || root.fileParallelism === false) return '`fileParallelism: false`';
  if (!/^(Base|Random)Sequencer$/.test(root.sequence.sequencer.name)) return 'a sequencer';
  const pool = { ...root.poolOptions?.[config.pool], ...config.poolOptions?.[config.pool] };
  if (pool.singleFork || pool.singleThread || (pool.maxForks ?? pool.maxThreads) === 1) return 'a single worker';
  // On a small machine, the default and a percentage give 1 too.
  const asked = root.cliOptions?.maxWorkers ?? vite.config.test?.maxWorkers ?? vitest.vite.config.test?.maxWorkers;
  const isAsked =
    [config, root].some((one) => one.providedOptions?.maxWorkers !== false) && !String(asked).endsWith('%');
  return isAsked && Number(config.maxWorkers ?? root.maxWorkers) === 1 ? '`maxWorkers: 1`' : undefined;
}

/** Undefined: the file is on its own. @type {(file: TestSpecification) => string | undefined} */
export function unitOf({ project, pool }) {
  // The compiler checks the whole project, however few files it is asked for.
  if (pool === 'typescript') return `types of ${project.name}`;
  return serialSetting(project) && batch.SERIAL;
}

/** Our flag has replaced the setting, so only the text of the file shows it. @type {(vitest: Vitest) => boolean} */
function hasOwnReporter({ vite: { config } }) {
  const text = config.configFile ? readFileSync(config.configFile, 'utf8') : '';
  return /\breporters\s*:\s*(\[[^\]{]*)?(new |['"]\.)/.test(text);
}

/** @type {(vitest: Vitest, files: TestSpecification[]) => object} */
export function configured(vitest, files) {
  const { coverage, experimental, snapshotOptions, passWithNoTests } = vitest.config;
  const projects = [...new Set(files.map(({ project }) => project))];
  const serial = projects.map(serialSetting).find(Boolean);
  const thresholds = coverage.enabled ? coverage.thresholds : undefined;
  const hasRanges = isVersion3(vitest) && coverage.provider === 'v8' && !coverage.experimentalAstAwareRemapping;
  const notices = [
    batch.reportersNotice(hasOwnReporter(vitest) ? './' : []),
    serial && batch.serialNotice(serial),
    new Set(projects.map(({ config }) => config.sequence.groupOrder)).size > 1 &&
      'projects with different `sequence.groupOrder` may run at the same time and in any order',
    experimental?.preParse && 'with `experimental.preParse`, `.only` selects tests only within its batch',
    thresholds?.autoUpdate && 'coverage thresholds are checked, but not updated',
    thresholds &&
      hasRanges &&
      'with vitest 3 and V8, the merged coverage may differ from that of one process; set `coverage.experimentalAstAwareRemapping`',
    snapshotOptions.updateSnapshot === 'all' &&
      !batch.options.updatesFiles &&
      'updated snapshots are returned only with -u',
  ];
  const sharesProcess = projects.some((project) => !project.config.pool.startsWith('vm') && !isIsolated(project));
  return { notices, sharesProcess, allowsEmpty: Boolean(passWithNoTests) };
}

/** Each vitest numbers its own workers from 1. */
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
 * Each file has a new process, which would compile vitest and the dependencies again. From version 5 on, they can fill
 * Node's cache. It makes coverage less precise, so the programs that tests start do not inherit it.
 * @param {Vitest} vitest
 */
function shareCompiledCode({ version, config }) {
  const { env } = process;
  if (parseInt(version) < 5 || config.coverage.enabled || env.NODE_V8_COVERAGE || env.NODE_COMPILE_CACHE) return;
  const folder = `${env.QUORATE_TEST_IN}/compiled`;
  const spawn = Reflect.get(ChildProcess.prototype, 'spawn');
  ChildProcess.prototype.spawn = function (options) {
    if (options.args.some((word) => word.endsWith('/vitest/dist/workers/forks.js'))) {
      options.envPairs.push(`NODE_COMPILE_CACHE=${folder}`);
      options.args.splice(1, 0, `--require=${env.QUORATE_TEST_IN}/forget-cache.cjs`);
    }
    return spawn.call(this, options);
  };
}

/**
 * Gives vitest's pool one unit after the other, each as soon as it is claimed.
 * @param {Vitest} vitest
 * @param {() => void} onStart is called after the global setup
 * @returns {(ended: TestModule) => Promise<void>} must be awaited before the worker of a file goes on
 */
export function runByUnits(vitest, onStart) {
  const setUp = vitest.initializeGlobalSetup.bind(vitest);
  /** @type {UnitQueue | undefined} */
  let queue;
  vitest.initializeGlobalSetup = async (files) => {
    await setUp(files);
    const run = vitest.pool.runTests.bind(vitest.pool);
    vitest.pool.runTests = async (_sorted, invalidates) => {
      shareCompiledCode(vitest);
      onStart();
      // The result of the run is computed from `files`, to which the queue adds those that it has claimed.
      queue = new UnitQueue(files.splice(0), vitest, (unit) => {
        files.push(...unit);
        return run(unit, invalidates);
      });
      await queue.drain();
    };
  };
  return async (ended) => queue?.keepWorkerOf(ended);
}

class UnitQueue {
  /** @type {Promise<unknown>[]} */
  running = [];
  /** @type {TestSpecification[]} */
  current = [];

  /**
   * @param {TestSpecification[]} files
   * @param {Vitest} vitest
   * @param {(files: TestSpecification[]) => Promise<void>} run
   */
  constructor(files, vitest, run) {
    const order = new Map([...idsByGroup.keys()].map((group, at) => [group, at]));
    this.waiting = files.sort((a, b) => order.get(groupOf(a)) - order.get(groupOf(b)));
    // These pools would lose their shared worker, or start a browser, with each call.
    this.isAtOnce = files.some(
      ({ pool, project }) => pool === 'browser' || (isVersion3(vitest) && !isIsolated(project)),
    );
    this.run = run;
    // vitest 3 sorts the files of each call.
    if (isVersion3(vitest)) vitest.config.sequence.sequencer.prototype.sort = async (sorted) => sorted;
  }

  /** False: none is left. */
  startNext() {
    const unitsOf = (file) => idsIn(file).map((id) => batch.unitOf.get(id));
    const [first] = this.waiting;
    const last = this.isAtOnce || batch.split === 'test' ? Infinity : first && unitsOf(first)[0];
    const count = this.waiting.findIndex((file) => unitsOf(file)[0] > last);
    const next = this.waiting.splice(0, count < 0 ? Infinity : count);
    this.current = next.filter((file) => unitsOf(file).every(batch.claim));
    if (this.current.length === 0) return false;
    this.running.push(this.run(this.current).catch((error) => error));
    return true;
  }

  async drain() {
    const errors = [];
    while (this.running.length > 0 || this.startNext()) errors.push(await this.running.shift());
    const all = errors.filter(Boolean).flatMap((error) => error.errors ?? error);
    if (all.length > 0) throw new AggregateError(all, 'Errors occurred while running tests');
  }

  /**
   * Without isolation, the pool keeps a worker only if the next file is already in its queue. It asks for the provided
   * context of a file just before it adds it.
   * @param {TestModule} ended
   */
  async keepWorkerOf(ended) {
    const last = this.current.at(-1);
    if (!last || groupOf(last) !== groupOf(ended) || last.pool === 'typescript' || last.project.config.isolate) return;
    const project = this.waiting[0]?.project;
    if (project !== last.project || !this.startNext()) return;
    const { getProvidedContext } = project;
    await new Promise((resolve) => {
      project.getProvidedContext = () => (resolve(), getProvidedContext.call(project));
      void this.running.at(-1).then(resolve);
    });
    project.getProvidedContext = getProvidedContext;
  }
}

/** Lets vitest check its thresholds, which sets the exit code. @param {Vitest} vitest */
export async function checkCoverage({ coverageProvider: provider }) {
  const [merged, unused] = [provider.createCoverageMap(), new Map()];
  for (const part of batch.savedCoverage()) {
    for (const [path, file] of Object.entries(part)) {
      // A batch that has not loaded a file may have compiled it in another way, which would add statements.
      if (Object.values(file.s).some(Boolean)) merged.merge({ [path]: file });
      else unused.set(path, file);
    }
  }
  for (const path of merged.files()) unused.delete(path);
  merged.merge(Object.fromEntries(unused));
  await provider.reportThresholds(merged, false);
  await provider.cleanAfterRun();
}
