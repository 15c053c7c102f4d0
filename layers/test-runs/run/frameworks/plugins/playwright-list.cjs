// Lists the tests of Playwright. Their ids are lines for its `--test-list`.
//
// `--list` misses the tests whose declaration depends on the global setup or on a server. If there may be such tests,
// one more id stands for all tests that no other id selects.

/** @import { FullConfig, Suite, TestCase } from '@playwright/test/reporter' */
/** @import { Test } from '../../../../../src/testing/test.ts' */

const { relative } = require('node:path');
const { pathToFileURL } = require('node:url');
const batch = require('./batch.cjs');
const { serversOf } = require('./playwright-servers.cjs');

const SEPARATOR = ' › ';
/** A first guess of the start of a batch with servers or setup projects. */
const COSTLY_START_MS = 5000;
const UNLISTED = '(unlisted tests)';
const ONE_WORKER = '`workers: 1`';
const FILE_REPORTER = /^(blob|html|json|junit)$/;
/**
 * The built-in reporters, which can run on the merged blobs. Other reporters may affect the tests, so they stay in the
 * batches.
 */
const OWN_REPORTER = /^(blob|dot|github|html|json|junit|line|list|null)$/;

/**
 * Returns the modes of a suite and its parents. It reads a private field, because Playwright has no public way to do
 * so.
 * @type {(suite?: Suite) => string[]}
 */
const modesOf = (suite) => (suite ? [suite._parallelMode, ...modesOf(suite.parent)] : []);

/** @type {(test: TestCase) => Test} */
function describe(test) {
  const [, project, suite, ...titles] = test.titlePath();
  const group = (project ? `[${project}]${SEPARATOR}` : '') + suite;
  return { id: [group, ...titles].join(SEPARATOR), group, suite, name: titles.join(SEPARATOR), tags: test.tags };
}

/** @type {(test: TestCase) => boolean} */
function canRunAlone(test) {
  const modes = modesOf(test.parent);
  const isWanted = batch.split ? batch.split === 'test' : modes.includes('parallel') && !modes.includes('default');
  const fitsLine = test
    .titlePath()
    .slice(3)
    .every((title) => !/^$|^\s|\s$|[\n›]/.test(title));
  // A line also selects the tests of a suite with that title.
  const isUnique = !test.parent.suites.some(({ title }) => title === test.title);
  return isWanted && fitsLine && isUnique && !modes.includes('serial');
}

/**
 * Returns the tests that `.only` selects, which `--list` ignores.
 * @type {(entry: ReturnType<Suite['entries']>[number]) => TestCase[]}
 */
function focused(entry) {
  if (entry.type === 'test') return entry._only ? [entry] : [];
  const inner = entry.entries().flatMap(focused);
  return inner.length === 0 && entry._only ? entry.allTests() : inner;
}

/** @type {(tests: TestCase[]) => Test[]} */
function testsOfFile(tests) {
  if (tests.every(canRunAlone)) return tests.map(describe);
  const { group, suite } = describe(tests[0]);
  return [{ id: group, group, suite, name: null }];
}

/**
 * Returns the configuration as the user wrote it. The resolved one would not show `workers: 1`, because on a small
 * machine the default is 1 too.
 * @param {string} [configFile]
 */
async function usersConfig(configFile) {
  if (!configFile) return {};
  // oxlint-disable-next-line import/no-dynamic-require -- It is the user's file, which Playwright has loaded already.
  const loaded = require.cache[configFile]?.exports ?? (await import(pathToFileURL(configFile).href));
  return loaded.default ?? loaded;
}

/**
 * Returns the names of the projects that Playwright runs before and after the tests of this one.
 * @type {(name: string, config: FullConfig) => string[]}
 */
function supportOf(name, config) {
  if (process.argv.includes('--no-deps')) return [];
  const { dependencies = [], teardown } = config.projects.find((one) => one.name === name) ?? {};
  return [...dependencies, ...(teardown ? [teardown] : [])].flatMap((one) => [one, ...supportOf(one, config)]);
}

/**
 * Returns the limits of the whole run that Playwright applies to each shard.
 * @type {(config: FullConfig, written: object) => string[]}
 */
function limitsOfRun(config, written) {
  // The configuration has the value of the flag, or else a default that depends on the machine.
  const isAsked = process.argv.some((word) => /^(-j|--workers)/.test(word)) || String(written.workers) === '1';
  return [isAsked && config.workers === 1 && ONE_WORKER, config.globalTimeout > 0 && '`globalTimeout`'].filter(Boolean);
}

/**
 * Returns the hook that follows all tests and may check them, if there is one. Only running a global setup shows whether
 * it returns a teardown.
 * @type {(config: FullConfig, hasTeardownProject: boolean) => string | false}
 */
function lastHookOf({ globalSetup, globalTeardown }, hasTeardownProject) {
  if (globalTeardown) return 'a global teardown';
  return globalSetup ? 'a global setup' : hasTeardownProject && 'a teardown project';
}

/**
 * Returns whether the reports of the batches are merged, which needs a reporter that writes a file and no custom one.
 * @param {unknown[]} reporters names or paths, each alone or in a pair with its options
 */
function mergesReports(reporters) {
  const names = reporters.map((one) => (Array.isArray(one) ? one[0] : (one ?? 'list')));
  return names.some((name) => FILE_REPORTER.test(name)) && names.every((name) => OWN_REPORTER.test(name));
}

/** @type {(config: FullConfig, root: Suite) => Promise<void>} */
async function list(config, root) {
  batch.requireVersion('Playwright', config.version, '1.58', '2');
  const written = await usersConfig(config.configFile);
  const { options } = batch;
  const reporters = options.reporters ?? [written.reporter].flat();
  const hasServers = serversOf(written).length > 0;
  const limits = limitsOfRun(config, written);
  const support = new Set(root.suites.flatMap(({ title }) => supportOf(title, config)));
  const listed = root.suites.filter(({ title }) => !support.has(title));
  const hasTeardownProject = config.projects.some(({ teardown }) => support.has(teardown));
  const lastHook = lastHookOf(config, hasTeardownProject);
  const hasCostlyStart = hasServers || support.size > 0;
  const only = new Set(root.suites.flatMap(focused));

  // With a single worker, several batches would only repeat the setup and change the order of the files.
  const isOneBatch = process.env.QUORATE_TEST_WORKERS === '1' && (hasCostlyStart || limits.length > 0);
  // The limit of a project protects something that its tests share, such as an account.
  const isLimited = ({ title }) => String(written.projects?.find(({ name = '' }) => name === title)?.workers) === '1';
  const settingOfAll =
    batch.unknownReporter([...reporters, ...(options.addedReporters ?? [])]) ||
    lastHook ||
    (!options.hasConsent && limits.includes(ONE_WORKER) && ONE_WORKER);
  const serialSetting = (project) => settingOfAll || (isLimited(project) && "a project's `workers: 1`");
  const isSerial = (project) => !batch.isSplitRequested && (isOneBatch || serialSetting(project));

  const fileOf = (test) => relative(config.rootDir, test.location.file);
  const ofHelper = listed.flatMap((one) => one.allTests()).find((test) => fileOf(test) !== describe(test).suite);
  if (ofHelper) batch.runWhole(`Playwright cannot select the tests that the helper ${fileOf(ofHelper)} declares`);

  // A batch has one process, so a batch with all files could miss a timeout that was meant for several.
  if (settingOfAll && config.globalTimeout > 0 && config.workers > 1 && !batch.isSplitRequested && !options.needsList)
    batch.runWhole(`it has ${settingOfAll} and a \`globalTimeout\`; to divide it, add --split file`);

  const owners = {};
  const tests = listed.flatMap((project) => {
    const own = project.suites.flatMap((file) => {
      const wanted = file.allTests().filter((test) => only.size === 0 || only.has(test));
      return testsOfFile(wanted);
    });
    for (const name of own.length > 0 ? supportOf(project.title, config) : []) owners[name] ??= own[0].id;
    // Two workers cannot update the snapshots in one source file.
    const unitOf = (test) => (isSerial(project) ? batch.SERIAL : (options.updatesFiles && test.suite) || undefined);
    return own.map((test) => ({ ...test, unit: unitOf(test) }));
  });

  const hasUnlisted = (Boolean(written.globalSetup) || hasServers) && only.size === 0;
  if (hasUnlisted) {
    if (tests.length === 0) batch.runWhole('it lists no tests before its global setup and its servers have run');
    // They join the batch of another test, which saves a start.
    const { id, unit = id } = tests.find((test) => test.unit === batch.SERIAL) ?? tests.at(-1);
    tests.push({ id: UNLISTED, group: UNLISTED, suite: UNLISTED, name: null, unit });
  }

  const asShards = `each batch has its own ${limits.join(' and ')}, as a shard does; if files depend on each other, add --workers 1`;
  batch.limitFailures(config.maxFailures);
  batch.list(tests, {
    notices: [
      batch.serialNotice(listed.map(serialSetting).find(Boolean)),
      limits.length > 0 && !listed.every(isSerial) && asShards,
    ],
    updates: ['all', 'changed'].includes(config.updateSnapshots),
    undivided: [...only].some((test) => support.has(test.titlePath()[1])) && 'a setup project has a test with `.only`',
    // A teardown may fail because of any test of its batch, so passing in a retry without the others proves nothing.
    sharesProcess: hasTeardownProject,
    forbidsRetries: config.failOnFlakyTests,
    ...(hasCostlyStart && { hasCostlyStart, startupMs: COSTLY_START_MS }),
    allowsEmpty: options.allowsEmpty,
    playwright: {
      config: batch.pathOf(config.configFile || config.rootDir) || '.',
      hasServers,
      mergesReports: options.canMerge && mergesReports(reporters),
      owners,
      ...(hasUnlisted && { unlisted: UNLISTED }),
    },
  });
}

module.exports = { describe, list, modesOf, SEPARATOR, supportOf, usersConfig };
