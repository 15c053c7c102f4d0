// Node loads this into each process of the command. It adds our plugin to the one that turns out to be a framework,
// because a flag would replace the user's reporters, and would not reach a framework behind a script.

const { existsSync, realpathSync } = require('node:fs');
const Module = require('node:module');
const { dirname, join } = require('node:path');

const { env } = process;
const OPTION = ` --require "${String(env.QUORATE_TEST_IN)}/node_modules/preload.cjs"`;
const load = Reflect.get(Module.prototype, 'load');
let isAttached = true;

/**
 * Keeps the plugin out of all that the framework and its tests start. Returns false if that was done before, which
 * means that the framework or its tests have started the caller.
 */
function detach() {
  if (!isAttached) return false;
  isAttached = false;
  env.NODE_OPTIONS = ` ${env.NODE_OPTIONS ?? ''}`.replaceAll(OPTION, '').trim();
  if (env.NODE_OPTIONS === '') delete env.NODE_OPTIONS;
  return true;
}

/** @param {string} main the real path of the main module */
function attach(main) {
  if (env.NODE_TEST_CONTEXT || existsSync(join(__dirname, '../running'))) detach();
  else if (main.endsWith('/vitest/vitest.mjs')) {
    detach();
    void import('./vitest-reporter.mjs').then((plugin) => plugin.install(dirname(main)));
  } else if (/playwright(\/test)?\/cli\.js$/.test(main) && process.argv[2] === 'test') {
    detach();
    env.PW_TEST_REPORTER ??= join(__dirname, 'playwright-reporter.cjs');
  } else
    Module.prototype.load = function (path, ...rest) {
      load.call(this, path, ...rest);
      if (!isAttached) return;
      if (/\/mocha\/lib\/mocha\.c?js$/.test(path)) require('./mocha.cjs').install(this, detach);
      if (path.endsWith('/jest-config/build/index.js')) require('./jest-sequencer.cjs').install(this, detach);
    };
}

// A script may pass on NODE_OPTIONS without our other variables.
if (env.QUORATE_TEST_OUT && require('node:worker_threads').isMainThread) {
  const main = existsSync(process.argv[1] ?? '') ? realpathSync(process.argv[1]) : '';
  require('./env-files.cjs').applyEnvFiles(main, OPTION);
  if (env.QUORATE_TEST_STARTS) require('./script-start.cjs');
  attach(main);
}
