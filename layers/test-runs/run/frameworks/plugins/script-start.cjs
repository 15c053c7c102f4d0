// Holds a process of Node that a script starts as a framework. See ../../scripts/hooks.ts.

const { spawnSync } = require('node:child_process');
const { existsSync, realpathSync } = require('node:fs');
const { join } = require('node:path');
const { onSpawn } = require('./child-processes.cjs');

const { env, execArgv, execPath } = process;
const [, main = ''] = process.argv;
const FRAMEWORK = /\/(_?mocha|jest|vitest|playwright|c8|nyc)(\.[cm]?js)?$|playwright(\/test)?\/cli\.js$/;
/** The exit code of ask.sh if this process should run the tests itself. */
const RUN = 200;
const SHIMS = `${join(env.QUORATE_TEST_STARTS, 'bin')}:`;
const OPTION = `--require "${join(__dirname, 'preload.cjs')}"`;

/** Returns whether the main module is a file of the project that is only named like a framework. */
function isOwnProgram() {
  const project = join(env.QUORATE_TEST_STARTS, '../../project');
  if (!existsSync(main) || !existsSync(project)) return false;
  const path = realpathSync(main);
  return path.startsWith(`${realpathSync(project)}/`) && !`${main} ${path}`.includes('/node_modules/');
}

function ask() {
  // The runner of Node takes its files as they are given, and may have none.
  const words = ['node', execPath, ...execArgv, ...process.argv.slice(1)];
  const ignore = () => {};
  if (existsSync(join(env.QUORATE_TEST_IN, 'assistant'))) process.on('SIGTERM', ignore);
  const { status } = spawnSync('/bin/sh', [join(env.QUORATE_TEST_IN, 'ask.sh'), ...words], { stdio: 'inherit' });
  if (status !== RUN) process.exit(status ?? 1);
  process.off('SIGTERM', ignore);
  // A framework that the tests start is a part of them, so the hooks are removed.
  delete env.QUORATE_TEST_STARTS;
  env.PATH &&= env.PATH.replaceAll(SHIMS, '');
}

/** @param {{ args: string[], envPairs: string[] }} child */
function withHooks({ args, envPairs: pairs }) {
  if (!pairs.some((pair) => pair.startsWith('QUORATE_TEST_STARTS='))) return pairs;
  // A shim is a shell script, and a shell may drop variables with names such as `INPUT_MY-NAME`.
  const shims = args[1] === '-c' || pairs.every((pair) => /^\w+=/.test(pair)) ? SHIMS : '';
  return pairs.map((pair) => {
    if (pair.startsWith('PATH=')) return `PATH=${shims}${pair.slice('PATH='.length).replaceAll(SHIMS, '')}`;
    return pair.startsWith('NODE_OPTIONS=') && !pair.includes(OPTION) ? `${pair} ${OPTION}` : pair;
  });
}

/**
 * Restores the hooks in each child process, because package managers put their own programs in front of our shims, and
 * `cross-env` may replace NODE_OPTIONS.
 */
function keepHooksInChildren() {
  onSpawn({ before: (child) => (child.envPairs &&= withHooks(child)) });
}

if ((FRAMEWORK.test(main) && !isOwnProgram()) || execArgv.includes('--test')) ask();
else keepHooksInChildren();
