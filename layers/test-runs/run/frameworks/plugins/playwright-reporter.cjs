// Reports the tests of Playwright.

/** @import { FullConfig, Suite, TestCase, TestError, TestResult } from '@playwright/test/reporter' */
/** @import { Attachment, CaseResult } from '../../../../../src/testing/test.ts' */

const { copyFileSync, existsSync, mkdirSync, mkdtempSync, writeFileSync } = require('node:fs');
const { basename, join, resolve } = require('node:path');
const batch = require('./batch.cjs');
const { describe, list, modesOf, SEPARATOR, supportOf, usersConfig } = require('./playwright-list.cjs');
const { guardServers, printPorts, serversOf } = require('./playwright-servers.cjs');

const EXTENSIONS = { 'text/plain': '.txt', 'application/json': '.json', 'image/png': '.png', 'image/jpeg': '.jpg' };

/** @type {(error: TestError) => string} */
const textOf = ({ stack, message, value, snippet }) => [stack ?? message ?? value, snippet ?? ''].join('\n');

// Tests may start a Playwright of their own.
delete process.env.PW_TEST_REPORTER;
guardServers();

// Each Playwright numbers its own workers from 0.
batch.rewriteMessages((message) => {
  const own = message?.params?.runnerParams;
  if (batch.whole || own?.parallelIndex === undefined) return message;
  const numbers = { parallelIndex: batch.worker - 1, workerIndex: batch.uniqueNumber(own.workerIndex) - 1 };
  return { ...message, params: { ...message.params, runnerParams: { ...own, ...numbers } } };
});

/** @type {(test: TestCase) => string} */
const projectOf = (test) => test.titlePath()[1];

/**
 * Returns the id under which a test is reported. The tests of setup and teardown projects have none.
 * @type {(test: TestCase) => string | undefined}
 */
function idOf(test) {
  const { id, group } = describe(test);
  const { unlisted, owners = {} } = batch.listing?.playwright ?? {};
  const candidates = Object.hasOwn(owners, projectOf(test)) ? [] : [group, id, unlisted];
  return batch.whole ?? candidates.find((one) => batch.ids.has(one));
}

/**
 * Returns the attachments of a test. Any that is in memory or outside of the project becomes a file in the project.
 * @type {(test: TestCase) => Attachment[]}
 */
function attachmentsOf(test) {
  const { outputDir } = test.parent.project();
  const store = ({ name, path, body, contentType }) => {
    if (path && !batch.pathOf(path).startsWith('..')) return path;
    mkdirSync(outputDir, { recursive: true });
    const file = path
      ? basename(path)
      : name.replace(/[^\w.-]/g, '-').slice(0, 100) + (EXTENSIONS[contentType] ?? '.bin');
    const copy = join(mkdtempSync(join(outputDir, 'attachment-')), file);
    if (path) copyFileSync(path, copy);
    else writeFileSync(copy, body);
    return copy;
  };
  return test.results.flatMap(({ attachments, retry }) =>
    attachments
      .filter(({ name, path, body }) => !name.startsWith('_') && (path ? existsSync(path) : body))
      .map((one) => ({
        name: retry > 0 ? `${one.name} (retry ${String(retry)})` : one.name,
        path: batch.pathOf(store(one)),
      })),
  );
}

/**
 * Returns the result of a test after Playwright's own retries.
 * @type {(test: TestCase, config: FullConfig) => CaseResult}
 */
function caseOf(test, { failOnFlakyTests }) {
  const { suite, name } = describe(test);
  const file = batch.pathOf(test.location.file);
  const project = projectOf(test);
  const outcome = test.outcome();
  const selector = [`${file}:${String(test.location.line)}`, ...(project ? [`--project=${project}`] : [])];
  const attachments = attachmentsOf(test);
  const ms = Math.max(test.results.at(-1).duration, 0);
  const common = { suite, name, file, ms, ...(attachments.length > 0 && { attachments }) };
  const reason = test.annotations.find(({ type }) => type === 'skip')?.description;
  if (outcome === 'skipped') return { ...common, status: outcome, ...(reason && { message: String(reason) }) };
  if (outcome === 'expected') return { ...common, status: 'passed' };
  if (outcome === 'flaky' && !failOnFlakyTests)
    return { ...common, status: 'passed', message: 'it passed in a retry of Playwright' };
  const { errors, stdout, stderr } = test.results.find(
    ({ status }) => ![test.expectedStatus, 'skipped'].includes(status),
  );
  const message = errors[0]?.message ?? errors[0]?.value ?? 'it was expected to fail, but passed';
  const output = [...errors.map(textOf), stdout.join(''), stderr.join('')].join('\n');
  const pattern = [`[${project}]`, suite, name].join(SEPARATOR);
  return { ...common, status: 'failed', message, output, selector, pattern };
}

/**
 * Returns whether the result of a test counts. After a hook fails, Playwright skips the other tests of its suite. The
 * skipped tests that are scheduled separately are not part of the retry, so they get no result and run in another
 * batch.
 * @type {(test: TestCase) => boolean}
 */
function isConclusive(test) {
  const isAlone = () => batch.tests?.some(({ id, unit }) => id === describe(test).id && unit === undefined);
  const wasLeftOut = test.outcome() === 'skipped' && test.expectedStatus !== 'skipped' && isAlone();
  return test.results.at(-1).status !== 'interrupted' && !wasLeftOut;
}

class Reporter {
  /**
   * The milliseconds of the tests that have run and are not reported yet.
   * @type {Map<TestCase, number>}
   */
  open = new Map();

  /**
   * @param {FullConfig} config
   * @param {Suite} root
   */
  onBegin(config, root) {
    Object.assign(this, { config, root });
    root.allTests().map(idOf).filter(Boolean).forEach(batch.expect);
  }

  /** @param {TestCase} test */
  onTestBegin(test) {
    this.since = performance.now();
    if (idOf(test)) batch.start(idOf(test), describe(test).name);
  }

  /**
   * @param {TestCase} test
   * @param {TestResult} result
   */
  onTestEnd(test, { status, duration }) {
    if (!idOf(test)) return;
    this.open.set(test, (this.open.get(test) ?? 0) + Math.max(performance.now() - this.since, duration));
    // A serial suite is retried as a whole.
    const mayRepeat = status !== test.expectedStatus || modesOf(test.parent).includes('serial');
    if (test.retries === 0 || !mayRepeat) this.report(test);
  }

  /** @param {TestCase} test */
  report(test) {
    if (isConclusive(test)) batch.finish(idOf(test), this.open.get(test), [caseOf(test, this.config)]);
    this.open.delete(test);
  }

  /** @param {TestError} error */
  onError(error) {
    // Playwright's early stop only follows from failed tests, which may pass in a retry.
    if (error.message?.includes('Testing stopped early after')) return;
    batch.emit('error', { text: textOf(error) });
  }

  /** @param {{ status: string }} result */
  async onEnd({ status }) {
    if (batch.isInPlace && this.config?.failOnFlakyTests && status !== 'passed')
      batch.emit('error', { text: 'with `failOnFlakyTests`, no retry can make up for a failure' });
    if (!batch.isListing()) this.reportRest();
    else await list(this.config, this.root);
  }

  reportRest() {
    for (const test of this.open.keys()) this.report(test);
    const all = this.root.allTests();
    const mayBeEmpty = ({ id, omits }) => omits?.length || id === batch.listing.playwright.unlisted;
    const emptied = batch.tests?.filter((one) => mayBeEmpty(one) && !all.some((test) => idOf(test) === one.id));
    for (const { id } of emptied ?? []) batch.emit('end', { test: id, ms: 0, cases: [] });
    const support = all.filter((test) => !idOf(test) && test.results.length > 0);
    const failed = support.map((test) => caseOf(test, this.config)).find(({ status }) => status === 'failed');
    const prevented = failed ? all.filter((test) => idOf(test) && test.results.length === 0) : [];
    const failure = { status: 'failed', ms: 0, message: 'its setup project failed', output: failed?.output };
    for (const test of prevented) batch.finish(idOf(test), 0, [{ ...describe(test), ...failure }]);
    const ended = all.filter((test) => batch.hasEnded(idOf(test)));
    for (const test of support) this.reportSupport(test, ended);
  }

  /**
   * Reports a test of a setup or teardown project. Such projects run in many batches. Only the batch with their owner
   * reports that they have passed, so that they count once. Each batch reports a failure, with a test that needs the
   * project and is retried for it.
   * @param {TestCase} test
   * @param {TestCase[]} ended the tests that have a result, to which cases can be added
   */
  reportSupport(test, ended) {
    const project = projectOf(test);
    const { pattern: _, ...result } = { ...caseOf(test, this.config), origin: describe(test).group };
    const owner = batch.listing.playwright.owners[project];
    // For the scheduler, the time of such a project is part of the start of a batch.
    if (batch.hasEnded(owner)) return batch.emit('end', { test: owner, ms: 0, cases: [result] });
    if (result.status !== 'failed') return;
    const dependent = ended.find((one) => supportOf(projectOf(one), this.config).includes(project));
    if (dependent) batch.emit('end', { test: idOf(dependent), ms: 0, cases: [{ ...result, outside: true }] });
    else batch.emit('error', { text: result.output });
  }
}

/**
 * Prints the ports of the servers and exits. The ports may depend on the number of the worker, so each worker reads its
 * own configuration.
 */
async function findPorts() {
  await printPorts(serversOf(await usersConfig(resolve(batch.listing.playwright.config))));
  process.exit(0);
}

// Playwright awaits what a reporter exports before it loads any test.
module.exports = batch.task === 'findPorts' ? findPorts() : Reporter;
