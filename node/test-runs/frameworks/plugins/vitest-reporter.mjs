// Lists or selects the tests of vitest 3 or newer, and reports them. Arguments cannot select files exactly, because
// they match parts of paths. So it wraps the method with which vitest finds its files.

/** @import { SerializedError, TestCase, TestModule, TestSpecification, TestSuite, Vitest } from 'vitest/node' */
/** @import { CaseResult, Test } from '../../../../src/testing/test.ts' */

import { createRequire } from 'node:module';
import { relative } from 'node:path';

const batch = createRequire(process.env.QUORATE_TEST_IN + '/')('./batch.cjs');
/** @type {(file: TestModule | TestSpecification) => string} */
const groupOf = ({ project, moduleId }) => batch.groupOf(project.name, moduleId);
/** @type {(test: TestCase) => string} */
const lineOf = (test) => `${groupOf(test.module)}:${String(test.location?.line)}`;
/** @type {(test: TestCase) => string} */
const idOf = (test) => (batch.ids.has(groupOf(test.module)) ? groupOf(test.module) : lineOf(test));
/** @type {(file: TestModule | TestSpecification) => string[]} */
const idsIn = (file) => batch.tests.filter(({ group }) => group === groupOf(file)).map(({ id }) => id);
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

export default class {
  /** @type {Map<string | undefined, string>} */
  logs = new Map();
  /** @type {Set<string>} */
  ended = new Set();

  /** @param {Vitest} vitest */
  onInit(vitest) {
    const { config, projects, specifications } = (this.vitest = vitest);
    if (!specifications) throw new Error('quorate needs vitest 3 or newer');
    config.coverage.thresholds = undefined;
    for (const one of [config, ...projects.map((project) => project.config)]) {
      Object.assign(one, { bail: 0, minWorkers: 1, maxWorkers: 1 });
      one.includeTaskLocation ||= batch.split === 'test';
    }
    const find = specifications.getRelevantTestSpecifications.bind(specifications);
    specifications.getRelevantTestSpecifications = async (filters) =>
      batch.tests ? this.select(await specifications.globTestSpecifications(filters)) : this.list(await find(filters));
  }

  /** @param {TestSpecification[]} files */
  async list(files) {
    const collected = batch.split === 'test' && files.length > 0 ? await this.vitest.collectTests(files) : null;
    const modules = new Map(collected?.testModules.map((module) => [groupOf(module), module]));
    batch.emit('list', { tests: files.flatMap((file) => this.testsOf(file, modules.get(groupOf(file)))) });
    await this.vitest.close();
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
    if (lines.size === 0 || isAmbiguous || !module.ok()) return [whole];
    return [...lines].map(([id, { fullName, tags }]) => ({ ...whole, id, name: fullName, tags }));
  }

  /**
   * @param {TestSpecification[]} files
   * @returns {TestSpecification[]}
   */
  select(files) {
    const groups = new Set(batch.tests.map(({ group }) => group));
    return files
      .filter((file) => groups.has(groupOf(file)))
      .map((file) => {
        idsIn(file).forEach(batch.expect);
        if (batch.ids.has(groupOf(file))) return file;
        const lines = idsIn(file).map((id) => Number(id.split(':').at(-1)));
        return file.project.createSpecification(file.moduleId, lines, file.pool);
      });
  }

  /** @param {TestModule} module */
  onTestModuleQueued(module) {
    this.since ??= performance.now();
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
  onTestModuleEnd(module) {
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
    for (const module of modules) if (module.errors().length > 0) this.onTestModuleEnd(module);
    const text = errors.map(textOf).join('\n\n');
    console.log(text);
    if (errors.length === 0 || this.vitest.config.dangerouslyIgnoreUnhandledErrors) return;
    // After the crash of a worker, its file runs again and gets the blame.
    batch.emit(errors.every(({ message }) => message?.startsWith('[vitest-pool]')) ? 'problem' : 'error', { text });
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
    return { ...result, status: state, message: String(errors[0]?.message ?? ''), output };
  }
}
