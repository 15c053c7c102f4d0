// Receives the files that the user has selected, and lists them or returns those of the batch.

/** @import { Test } from '@jest/reporters' */

const { createRequire } = require('node:module');
const batch = require('./batch.cjs');

/** Loads a package of the jest that is running. */
const ofJest = createRequire(Object.keys(require.cache).find((path) => /\/@jest\/core\/build\//.test(path)));

/** @type {(file: Test) => string} */
const idOf = ({ context, path }) => batch.groupOf(context.config.displayName?.name, path);

/** The configuration without our flags. */
async function usersSettings() {
  const { config: path, sequencer, workers } = batch.options;
  const { readInitialOptions, normalize } = ofJest('jest-config');
  // With `--projects`, there may be no configuration above them.
  const orNone = (error) => {
    if (!error.message.startsWith('Could not find a config file')) throw error;
    return { config: {} };
  };
  const { config } = path?.startsWith('{')
    ? { config: JSON.parse(path) }
    : await readInitialOptions(path).catch(orNone);
  const { rootDir = process.cwd(), preset, testSequencer, maxWorkers, passWithNoTests, reporters } = config;
  const own = { rootDir, preset, testSequencer: sequencer ?? testSequencer };
  const { options } = await normalize(JSON.parse(JSON.stringify(own)), {});
  return { sequencer: options.testSequencer, workers: workers ?? maxWorkers, passWithNoTests, reporters };
}

module.exports = class {
  static idOf = idOf;
  static ofJest = ofJest;
  /** Those of all selected files, for the coverage of the files that no test loads. */
  static contexts = new Set();

  constructor(options) {
    this.options = options;
  }

  /**
   * @param {Test[]} files
   * @returns {Promise<Test[]>}
   */
  async sort(files) {
    for (const { context } of files) module.exports.contexts.add(context);
    if (!batch.tests) await this.list(files.sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1)));
    const order = new Map([...batch.ids].map((id, at) => [id, at]));
    const selected = files.filter((file) => order.has(idOf(file)));
    selected.map(idOf).forEach(batch.expect);
    return selected.sort((a, b) => order.get(idOf(a)) - order.get(idOf(b)));
  }

  /** @param {Test[]} found */
  async list(found) {
    const { sequencer, workers, passWithNoTests, reporters } = await usersSettings();
    const isCustom = !sequencer.includes('/@jest/test-sequencer/');
    const inBand = String(workers) === '1' && '--runInBand or `maxWorkers: 1`';
    const serial = !batch.split && (isCustom ? 'a sequencer' : inBand);
    // A sequencer may also leave files out.
    const Sequencer = (serial || isCustom) && (await ofJest('jest-util').requireOrImportModule(sequencer));
    const files = Sequencer ? await new Sequencer(this.options).sort(found) : found;
    const unit = serial ? batch.SERIAL : undefined;
    batch.list(
      files.map((one) => ({ id: idOf(one), group: idOf(one), suite: batch.pathOf(one.path), name: null, unit })),
      {
        notices: [serial && batch.serialNotice(serial), batch.reportersNotice(reporters)],
        allowsEmpty: Boolean(passWithNoTests || batch.options.allowsEmpty),
      },
    );
  }

  allFailedTests() {
    throw new Error('--onlyFailures cannot be used; use `quorate test --failed-first`');
  }

  cacheResults() {}
};
