// Lists or selects the tests of vitest 3 or newer, and reports them. Arguments cannot select files exactly, because
// they match parts of paths. So it wraps the method with which vitest finds its files.

/** @import { SerializedError, TestCase, TestModule, TestSpecification, TestSuite, Vitest } from 'vitest/node' */
/** @import { CaseResult, Test } from '../../../../src/testing/test.ts' */

import { relative } from 'node:path';
import { batch, checkCoverage, configured, groupOf, idsIn, numberWorkers, runByUnits, unitOf } from './vitest-run.mjs';

/** @type {(test: TestCase) => string} */
const lineOf = (test) => `${groupOf(test.module)}:${String(test.location?.line)}`;
/** @type {(test: TestCase) => string} */
const idOf = (test) => (batch.ids.has(groupOf(test.module)) ? groupOf(test.module) : lineOf(test));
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

export default class {
  /** @type {Map<string | undefined, string>} */
  logs = new Map();
  /** @type {Set<string>} */
  ended = new Set();

  /** @param {Vitest} vitest */
  onInit(vitest) {
    const { config, projects, specifications } = (this.vitest = vitest);
    if (!specifications) throw new Error('quorate needs vitest 3 or newer');
    const find = specifications.getRelevantTestSpecifications.bind(specifications);
    specifications.getRelevantTestSpecifications = async (filters) => {
      if (batch.options.parts > 0) return this.exitAfter(checkCoverage(vitest));
      if (!batch.tests) return this.exitAfter(this.list(await find(filters)));
      return this.select(await specifications.globTestSpecifications(filters));
    };
    const configs = [config, ...projects.map((project) => project.config)];
    for (const one of configs) one.includeTaskLocation ||= batch.split === 'test';
    if (!batch.tests || batch.options.parts > 0) return;
    for (const one of configs) Object.assign(one, { bail: 0, minWorkers: 1, maxWorkers: 1 });
    this.hasThresholds = config.coverage.thresholds !== undefined;
    config.coverage.thresholds = undefined;
    numberWorkers();
    this.queueNext = runByUnits(vitest, () => (this.since = performance.now()));
  }

  /** @param {Promise<void>} work */
  async exitAfter(work) {
    await work;
    await this.vitest.close();
    process.exit();
  }

  /** @param {TestSpecification[]} found */
  async list(found) {
    const isOrdered = found.some((file) => unitOf(file) === batch.SERIAL);
    const files = isOrdered ? await new this.vitest.config.sequence.sequencer(this.vitest).sort(found) : found;
    const divided = batch.split === 'test' ? files.filter((file) => unitOf(file) === undefined) : [];
    const collected = divided.length > 0 ? await this.vitest.collectTests(divided) : null;
    const modules = new Map(collected?.testModules.map((module) => [groupOf(module), module]));
    // A file can be both a test of types and an ordinary one.
    const units = new Map(files.filter(unitOf).map((file) => [groupOf(file), unitOf(file)]));
    const testsOf = (file) => this.testsOf(file, units.has(groupOf(file)) ? undefined : modules.get(groupOf(file)));
    const tests = files.flatMap(testsOf).map((test) => ({ ...test, unit: units.get(test.group) }));
    batch.list(tests, configured(this.vitest, files));
    // A file that cannot be imported fails when it runs.
    process.exitCode = 0;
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
    if (lines.size === 0 || isAmbiguous || !module.ok()) return [whole];
    return [...lines].map(([id, { fullName, tags }]) => ({ ...whole, id, name: fullName, tags }));
  }

  /**
   * @param {TestSpecification[]} files
   * @returns {TestSpecification[]}
   */
  select(files) {
    return files
      .filter((file) => idsIn(file).length > 0)
      .map((file) => {
        idsIn(file).forEach(batch.expect);
        if (batch.ids.has(groupOf(file))) return file;
        const lines = idsIn(file).map((id) => Number(id.split(':').at(-1)));
        return file.project.createSpecification(file.moduleId, lines, file.pool);
      });
  }

  /** @param {TestModule} module */
  onTestModuleQueued(module) {
    if (batch.ids.has(groupOf(module))) batch.emit('start', { test: groupOf(module) });
  }

  /** @param {TestCase} test */
  onTestCaseReady(test) {
    if (batch.ids.has(idOf(test)) && !isSkipped(test)) batch.emit('start', { test: idOf(test), name: test.fullName });
  }

  /** @param {TestCase} test */
  onTestCaseResult(test) {
    console.log(test.result().state, test.fullName);
  }

  /** @param {{ taskId?: string, content: string }} log */
  onUserConsoleLog({ taskId, content }) {
    this.logs.set(taskId, (this.logs.get(taskId) ?? '') + content);
    process.stdout.write(content);
  }

  /** @param {TestModule} module */
  async onTestModuleEnd(module) {
    this.report(module);
    await this.queueNext?.(module);
  }

  /** @param {TestModule} module */
  report(module) {
    if (!batch.tests || this.ended.has(module.id)) return;
    this.ended.add(module.id);
    const tests = [...module.children.allTests()].filter((test) => batch.ids.has(idOf(test)));
    const broken = [module, ...module.children.allSuites()].filter((suite) => suite.errors().length > 0);
    if (broken.length === 0 && tests.some((test) => test.result().state === 'pending')) return;
    const msOf = (some) => some.reduce((sum, test) => sum + (test.diagnostic()?.duration ?? 0), 0);
    const [ids, now] = [idsIn(module), performance.now()];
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
    // vitest 3 reports no end of a file that cannot be imported.
    for (const module of modules) if (module.errors().length > 0) this.report(module);
    if (batch.tests) this.watchExit(modules);
    const text = errors.map(textOf).join('\n\n');
    console.log(text);
    if (errors.length === 0 || this.vitest.config.dangerouslyIgnoreUnhandledErrors) return;
    // After the crash of a worker, its file runs again and gets the blame.
    batch.emit(errors.every(({ message }) => message?.startsWith('[vitest-pool]')) ? 'problem' : 'error', { text });
  }

  /** @param {unknown} coverage */
  onCoverage(coverage) {
    if (this.hasThresholds) batch.saveCoverage(coverage);
  }

  /**
   * A failure of the global teardown shows only in the exit code, where a failed test would hide it.
   * @param {readonly TestModule[]} modules none if other workers have taken all units
   */
  watchExit(modules) {
    const ofTests = modules.length === 0 && !batch.claim(0) ? 0 : process.exitCode;
    process.exitCode = 0;
    process.on('exit', (code) => {
      if (code === 0) process.exitCode = ofTests;
      else if (ofTests) batch.emit('error', { text: 'vitest failed after its tests, as in a global teardown' });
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
    const details = { selector: this.selectorOf(module, task), attachments: isTest ? attachmentsOf(task) : undefined };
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
