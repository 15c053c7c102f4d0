// Lists or selects the tests of vitest, and reports them. Arguments cannot select files exactly, because they match
// parts of paths. So this plugin wraps the method with which vitest finds its files.

/** @import { SerializedError, TestCase, TestModule, TestSpecification, TestSuite, Vitest } from 'vitest/node' */
/** @import { CaseResult, Test } from '../../../../../src/testing/test.ts' */

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import batch from './batch.cjs';
import coverageMaps from './coverage-maps.cjs';
import {
  configured,
  groupOf,
  hasThresholds,
  idsIn,
  mergesCoverage,
  numberWorkers,
  runByUnits,
  unitOf,
} from './vitest-run.mjs';

/** @type {(test: TestCase) => string} */
const lineOf = (test) => `${groupOf(test.module)}:${String(test.location?.line)}`;
/** @type {(test: TestCase) => string} */
const idOf = (test) => (batch.whole || batch.ids.has(groupOf(test.module)) ? groupOf(test.module) : lineOf(test));
/** @type {(test: TestCase) => boolean} */
const isSkipped = (test) => test.result().state === 'skipped';

/** @type {(error: Partial<SerializedError>) => string} */
function textOf({ message = '', stack = '', diff, cause }) {
  const frames = String(stack)
    .split('\n')
    .filter((line) => !/^\s+at .*node_modules\/@?vitest\//.test(line));
  const parts = [!String(stack).includes(message) && message, frames.join('\n'), diff];
  return [...parts, cause && 'Caused by: ' + textOf(cause)].filter(Boolean).join('\n');
}

/** @type {(test: TestCase) => CaseResult['attachments']} */
function attachmentsOf(test) {
  const ofNotes = (test.annotations?.() ?? []).map(({ message, attachment }) => ({ name: message, ...attachment }));
  const ofArtifacts = (test.artifacts?.() ?? []).flatMap(({ type, attachments = [] }) =>
    attachments.map((one) => ({ name: type, ...one })),
  );
  const files = [...ofNotes, ...ofArtifacts].filter(({ path }) => path?.startsWith('/'));
  return files.length > 0 ? files.map(({ name, path }) => ({ name, path: batch.pathOf(path) })) : undefined;
}

/**
 * Adds our reporter to those of the user, for which vitest has no flag.
 * @param {string} folder the folder of vitest's package
 */
export async function install(folder) {
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  if (batch.isListing()) batch.requireVersion('vitest', version, '3', '6');
  const isOld = parseInt(version) < 3;
  const path = readdirSync(join(folder, 'dist'), { recursive: true }).find((name) =>
    isOld ? name === 'node.js' : /\/cli-api.*js$/.test(name),
  );
  // oxlint-disable-next-line import/no-dynamic-require -- It is part of the vitest that is running.
  const exported = path ? Object.values(await import(pathToFileURL(join(folder, 'dist', path)).href)) : [];
  // Old versions show their instance only to the sequencer.
  const [owner, method] = isOld ? ['BaseSequencer', 'sort'] : ['Vitest', 'start'];
  const { prototype = {} } = exported.find((one) => one?.name === owner) ?? {};
  const original = prototype[method];
  prototype[method] = function (...args) {
    prototype[method] = original;
    const vitest = isOld ? this.ctx : this;
    vitest.config.watch = false;
    if (batch.task) return mergeCoverage(vitest);
    vitest.reporters.push(isOld ? { onFinished: reportOldFiles } : new Reporter(vitest));
    return original.apply(this, args);
  };
}

/**
 * Merges the coverage as `--merge-reports` does. That flag is not used, because it would also replay the failures of
 * tests that have passed in a retry, and its blobs name the folders of other workers.
 * @param {Vitest} vitest
 */
async function mergeCoverage(vitest) {
  const { coverage, root } = vitest.config;
  if (batch.task === 'report') delete coverage.thresholds;
  coverage.reporter.push(batch.lcovReporter(resolve(root, coverage.reportsDirectory)));
  await vitest.initCoverageProvider();
  await vitest.coverageProvider.mergeReports(coverageMaps.load());
  await vitest.close();
  process.exit();
}

/**
 * Reports a whole run of vitest 2 or older.
 * @param {import('vitest').RunnerTestFile[]} files
 */
function reportOldFiles(files = []) {
  const casesOf = (file, path, { tasks, result: { state, duration: ms = 0, errors = [] } = {} }) => {
    const status = { pass: 'passed', fail: 'failed' }[state] ?? 'skipped';
    const failure = state === 'fail' && { message: errors[0]?.message, output: errors.map(textOf).join('\n') };
    const selector = [file, '-t', batch.escaped(path.join(' '))];
    const own = { suite: file, file, name: path.join(' > ') || file, status, ms, selector, ...failure };
    if (!tasks) return [own];
    const inner = tasks.flatMap((task) => casesOf(file, [...path, task.name], task));
    return errors.length > 0 ? [...inner, { ...own, outside: true }] : inner;
  };
  for (const file of files) batch.finish(batch.whole, 0, casesOf(batch.pathOf(file.filepath), [], file));
}

/**
 * Returns the sequencer of vitest from which this one may inherit its order, or null if there is none.
 * @type {(sequencer: Function | null) => Function | null}
 */
function baseOf(sequencer) {
  return sequencer === null || sequencer.name === 'BaseSequencer'
    ? sequencer
    : baseOf(Object.getPrototypeOf(sequencer));
}

class Reporter {
  /** @type {Map<string | undefined, string>} */
  logs = new Map();
  /**
   * The part of `logs` that vitest would print for a test that passes.
   * @type {Map<string | undefined, string>}
   */
  shownLogs = new Map();
  /** @type {Set<string>} */
  ended = new Set();

  /** @param {Vitest} vitest */
  constructor(vitest) {
    this.vitest = vitest;
    const { config, projects, specifications } = vitest;
    if (!coverageMaps.staysInProject(mergesCoverage(vitest))) config.coverage.reportsDirectory = batch.PARTIAL_COVERAGE;
    config.coverage.reporter.push(batch.lcovReporter(resolve(config.root, config.coverage.reportsDirectory)));
    batch.keepFirstOrder(() => baseOf(config.sequence.sequencer), groupOf);
    if (batch.whole) return;
    config.coverage.reportOnFailure = true;
    this.configs = [config, ...projects.map((project) => project.config)];
    for (const one of this.configs) one.includeTaskLocation ||= batch.split === 'test';
    const find = specifications.getRelevantTestSpecifications.bind(specifications);
    specifications.getRelevantTestSpecifications = async (filters) => {
      const found = await (batch.tests ? specifications.globTestSpecifications(filters) : find(filters));
      if (batch.isListing()) await this.list(found);
      return this.select(found);
    };
  }

  /** @param {TestSpecification[]} found */
  async list(found) {
    const isOrdered = found.some((file) => unitOf(file) === batch.SERIAL);
    const files = isOrdered ? await new this.vitest.config.sequence.sequencer(this.vitest).sort(found) : found;
    const divided = batch.split === 'test' ? files.filter(({ pool }) => pool !== 'typescript') : [];
    const collected = divided.length > 0 ? await this.vitest.collectTests(divided) : null;
    const modules = new Map(collected?.testModules.map((module) => [groupOf(module), module]));
    // A file can be both a test of types and an ordinary one.
    const ofTypes = new Set(files.filter(({ pool }) => pool === 'typescript').map(groupOf));
    const units = new Map(files.filter(unitOf).map((file) => [groupOf(file), unitOf(file)]));
    const testsOf = (file) => this.testsOf(file, ofTypes.has(groupOf(file)) ? undefined : modules.get(groupOf(file)));
    const tests = files.flatMap(testsOf).map((test) => ({ ...test, unit: units.get(test.group) }));
    const settings = configured(this.vitest, files);
    batch.limitFailures(this.vitest.config.bail);
    batch.list(tests, settings);
    if (!settings.undivided && tests.length > 0 && batch.awaitSelection()) return;
    await this.vitest.close();
    // The listing passes even if a file cannot be imported, because that file fails when it runs.
    process.exit(0);
  }

  /**
   * @param {TestSpecification} file
   * @param {TestModule | undefined} module
   * @returns {Test[]}
   */
  testsOf(file, module) {
    const whole = { id: groupOf(file), group: groupOf(file), suite: this.suiteOf(file), name: null };
    const all = [...(module?.children.allTests() ?? [])];
    const lines = new Map();
    for (const test of all) if (!isSkipped(test) && !lines.has(lineOf(test))) lines.set(lineOf(test), test);
    // vitest runs all tests of a selected line, even skipped ones.
    const isAmbiguous = all.some((test) => !test.location || (isSkipped(test) && lines.has(lineOf(test))));
    if (module?.ok() === false) return [{ ...whole, isBroken: true }];
    if (lines.size === 0 || isAmbiguous) return [whole];
    return [...lines].map(([id, { fullName, tags }]) => ({ ...whole, id, name: fullName, tags }));
  }

  /**
   * @param {TestSpecification[]} files
   * @returns {TestSpecification[]}
   */
  select(files) {
    for (const one of this.configs) Object.assign(one, { bail: 0, minWorkers: 1, maxWorkers: 1 });
    if (mergesCoverage(this.vitest)) this.coveragePurpose = hasThresholds(this.vitest) ? 'check' : 'report';
    if (batch.isRecheck || this.coveragePurpose) delete this.vitest.coverageProvider?.resolveOptions().thresholds;
    const isGlobal = batch.omitted && this.vitest.config.testNamePattern;
    for (const one of batch.omitted ? new Set(this.configs) : [])
      one.testNamePattern = new RegExp(batch.withoutOmitted(one.testNamePattern?.source), one.testNamePattern?.flags);
    if (isGlobal) this.vitest.setGlobalTestNamePattern(this.vitest.config.testNamePattern);
    numberWorkers();
    runByUnits(this.vitest, () => (this.since = performance.now()));
    return files
      .filter((file) => idsIn(file).length > 0)
      .map((file) => {
        idsIn(file).forEach(batch.expect);
        if (batch.ids.has(groupOf(file))) return file;
        const lines = idsIn(file).map((id) => Number(id.split(':').at(-1)));
        return file.project.createSpecification(file.moduleId, lines, file.pool);
      });
  }

  /** @param {object} map */
  onCoverage(map) {
    if (this.coveragePurpose) coverageMaps.save(map, this.coveragePurpose);
  }

  /** @param {TestModule} module */
  onTestModuleQueued(module) {
    if (batch.ids.has(groupOf(module))) batch.start(groupOf(module));
  }

  /** @param {TestCase} test */
  onTestCaseReady(test) {
    if (batch.ids.has(idOf(test)) && !isSkipped(test)) batch.start(idOf(test), test.fullName);
  }

  /** @param {{ taskId?: string, content: string, type: 'stdout' | 'stderr' }} log */
  onUserConsoleLog({ taskId, content, type }) {
    this.logs.set(taskId, (this.logs.get(taskId) ?? '') + content);
    if (!batch.tests || this.vitest.config.silent) return;
    try {
      if (this.vitest.config.onConsoleLog?.(content, type, this.taskOf(taskId)) === false) return;
    } catch {
      // The reporters of vitest call `onConsoleLog` too, and they decide whether its error fails the run.
    }
    this.shownLogs.set(taskId, (this.shownLogs.get(taskId) ?? '') + content);
  }

  /** @type {(id: string | undefined) => TestCase | TestSuite | TestModule | undefined} */
  taskOf(id) {
    const task = this.vitest.state.idMap.get(id);
    return task && this.vitest.state.getReportedEntity(task);
  }

  /** Shows the output of all but the failed tests, whose output is shown with their failure. */
  showLogs() {
    for (const [id, text] of this.shownLogs) {
      const task = this.taskOf(id);
      if (task?.type === 'test' && task.result().state === 'failed') continue;
      const names = task === undefined ? ['outside of the tests'] : [groupOf(task.module ?? task), task.fullName];
      batch.showOutput(names.filter(Boolean).join(' > '), text);
    }
  }

  /** @param {TestModule} module */
  onTestModuleEnd(module) {
    if (batch.isListing() || this.ended.has(module.id)) return;
    this.ended.add(module.id);
    const tests = [...module.children.allTests()].filter((test) => batch.whole || batch.ids.has(idOf(test)));
    const broken = [module, ...module.children.allSuites()].filter((suite) => suite.errors().length > 0);
    if (broken.length === 0 && tests.some((test) => test.result().state === 'pending')) return;
    const msOf = (some) => some.reduce((sum, test) => sum + (test.diagnostic()?.duration ?? 0), 0);
    const ids = batch.whole ? [groupOf(module)] : idsIn(module);
    const now = performance.now();
    const sharedMs = Math.max(now - (this.since ?? now) - msOf(tests), 0) / ids.length;
    this.since = now;
    for (const id of ids) {
      const own = tests.filter((test) => idOf(test) === id);
      const contains = (suite) => [...suite.children.allTests()].some((test) => own.includes(test));
      const around = broken.filter((suite) => suite === module || id === groupOf(module) || contains(suite));
      batch.finish(
        id,
        sharedMs + msOf(own),
        [...own, ...around].map((task) => this.caseOf(module, task)),
      );
    }
  }

  /**
   * @param {readonly TestModule[]} modules
   * @param {readonly SerializedError[]} errors
   */
  onTestRunEnd(modules, errors) {
    this.showLogs();
    // vitest 3 reports no end of a file that cannot be imported.
    for (const module of modules) if (module.errors().length > 0) this.onTestModuleEnd(module);
    if (batch.tests && process.exitCode === 1 && modules.some((module) => !module.ok())) this.watchTeardown();
    const text = errors.map(textOf).join('\n\n');
    if (errors.length === 0 || this.vitest.config.dangerouslyIgnoreUnhandledErrors) return;
    // After the crash of a worker, its file runs again and gets the blame.
    const hasCrashed = errors.every(({ message }) => message?.startsWith('[vitest-pool]'));
    // A global setup may fail only on this worker, so its files get their retries.
    const hasRunNothing = batch.ids.size > 0 && modules.length === 0;
    batch.emit(hasCrashed || hasRunNothing ? 'problem' : 'error', { text });
  }

  /**
   * Reports a failure after the tests as an error. Such a failure shows only in the exit code, which failed tests have
   * set already, and those tests may be quarantined.
   */
  watchTeardown() {
    process.exitCode = 0;
    process.prependListener('exit', (code) => {
      if (code === 0) process.exitCode = 1;
      else
        batch.emit('error', { text: 'vitest failed after its tests, as in a global teardown or a coverage threshold' });
    });
  }

  /** @param {TestModule | TestSpecification} file */
  suiteOf({ moduleId }) {
    return relative(this.vitest.config.root, moduleId);
  }

  /**
   * @param {TestModule} module
   * @param {TestCase | TestSuite | TestModule} task
   * @returns {CaseResult}
   */
  caseOf(module, task) {
    const isTest = task.type === 'test';
    const { state, errors = [], note } = isTest ? task.result() : { state: 'failed', errors: task.errors() };
    const suite = this.suiteOf(module);
    const result = { suite, name: task.fullName ?? suite, file: batch.pathOf(module.moduleId) };
    Object.assign(result, isTest ? { ms: task.diagnostic()?.duration ?? 0 } : { ms: 0, outside: true });
    if (state !== 'failed') return { ...result, status: state === 'passed' ? state : 'skipped', message: note };
    const output = [...errors.map(textOf), this.logs.get(task.id) ?? ''].join('\n');
    const selector = this.selectorOf(module, task);
    const details = { selector, ...(isTest && { pattern: `^${selector.at(-1)}$`, attachments: attachmentsOf(task) }) };
    return { ...result, ...details, status: state, message: String(errors[0]?.message ?? ''), output };
  }

  /**
   * @param {TestModule} module
   * @param {TestCase | TestSuite | TestModule} task
   */
  selectorOf({ moduleId, project }, task) {
    const separator = parseInt(this.vitest.version) < 5 ? ' ' : ' > ';
    const nameOf = ({ name, parent }) => (parent.type === 'module' ? name : nameOf(parent) + separator + name);
    const name = task.type === 'module' ? [] : ['-t', batch.escaped(nameOf(task))];
    return [batch.pathOf(moduleId), ...(project.name ? ['--project', project.name] : []), ...name];
  }
}
