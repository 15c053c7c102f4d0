import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

const env = {
  // The example pipelines are plain folders: git would otherwise read the index of this repository for each of them.
  GIT_CEILING_DIRECTORIES: join(import.meta.dirname, 'test/pipelines'),
  // The tests, and the threads and processes that they start, load the sources in half the time.
  NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/quorate'),
};

/** Node runs the sources as it does in production. Vite would turn each use of an import into the call of a getter. */
const experimental = { viteModuleRunner: false, nodeLoader: false };

/** The limit only ends what hangs. With the default of one second, a short stall of the machine would fail a test. */
const poll = { timeout: 60_000, interval: 10 };

/**
 * Loading the modules again for each file would take a third of the time of the unit tests. So no test may leave
 * anything behind, and support modules register clean-ups with `onTestFinished`, not with hooks at their top.
 */
const shared = { isolate: false, setupFiles: ['test/support/setup.ts'], env, experimental, expect: { poll } };

/** V8 otherwise collects the whole heap for every 64 MB of buffers, and compiles functions again after that. */
const FEW_COLLECTIONS = ['--external-memory-accounted-in-global-limit', '--no-flush-bytecode'];

const unit = {
  ...shared,
  include: ['test/{raft,src,node,parsers,tooling,sim,support,releases,differential,console}/**/*.test.ts'],
  maxWorkers: '100%',
  // Fewer garbage collections save a tenth of the time or more.
  execArgv: [...FEW_COLLECTIONS, '--min-semi-space-size=64', '--initial-old-space-size=1024'],
  // They only end what hangs: the slowest tests take 15 s on an idle machine, and four times as long on a busy one.
  testTimeout: 120_000,
  hookTimeout: 120_000,
};

/** They start many processes, connect real networks or search for rare cases, which takes most of the time. */
const slow = [
  'test/node/{cli,runner}/**',
  'test/node/blobs/{cluster,crash}.test.ts',
  'test/node/server/{blobs,logs,p2p}/**',
  'test/node/server/storage/*{crash,damage,model}*',
  'test/node/blobs/{pieces,trees,network}/**',
  'test/node/{pipelines/project,test-runs/frameworks,test-runs/workers,worker/files,worker/images}/**',
  'test/node/backups/{engine,retention}/**',
  'test/node/worker/{remote/files,logs/log-reader}.test.ts',
  'test/node/server/{http/batch/batch,leader/schedule-timer,pools/pool-managers}.test.ts',
  'test/src/{state/access/token-rights,scheduling/{place,preemption,nestings}}.test.ts',
  'test/parsers/{test-reports,gitlab-formats}.test.ts',
  'test/differential/**',
  'test/sim/**',
  'test/releases/**',
  'test/**/{mutant,mutants,histories,promises,chaos,hostile}.test.ts',
];

/** Starting a process takes the longer, the more memory its parent has. So these tests get small workers of their own. */
const spawning = [
  'test/node/{cli,runner,pipelines,test-runs,pools,platform}/**/*.test.ts',
  'test/node/worker/images/**/*.test.ts',
  'test/node/layers/gitlab/**/*.test.ts',
  'test/{differential,tooling,src/gitlab}/**/*.test.ts',
];

/** Generous: they only end what hangs. */
const clusters = { ...shared, execArgv: FEW_COLLECTIONS, testTimeout: 300_000, hookTimeout: 300_000 };

/**
 * `scripts/test` runs `unit` in its two parts, `computing` and `spawning`. `quick` is the part that a change of the code
 * is checked with every few minutes. `e2e` and `faults` start whole clusters and often wait for them, so more files run
 * at a time than there are processors. `workers` repeats some files of `e2e` with members that have no runner, and
 * workers.
 */
export default defineConfig({
  test: {
    passWithNoTests: false,
    projects: [
      { test: { name: 'unit', ...unit } },
      { test: { name: 'computing', ...unit, exclude: spawning } },
      { test: { name: 'spawning', ...unit, include: spawning, execArgv: FEW_COLLECTIONS } },
      { test: { name: 'quick', ...unit, exclude: slow } },
      {
        test: {
          name: 'e2e',
          include: ['test/{e2e,conformance}/**/*.test.ts'],
          exclude: ['test/e2e/faults/**'],
          maxWorkers: 3,
          ...clusters,
        },
      },
      {
        test: {
          name: 'workers',
          include: ['test/e2e/jobs/{files,devices}.test.ts'],
          maxWorkers: 3,
          ...clusters,
          env: { ...env, TEST_RUNNERS: 'workers' },
        },
      },
      { test: { name: 'faults', include: ['test/e2e/faults/**/*.test.ts'], maxWorkers: 3, ...clusters } },
      { test: { name: 'engines', include: ['test/engines/**/*.test.ts'], fileParallelism: false, ...clusters } },
    ],
    coverage: { provider: 'v8', include: ['raft/**/*.ts', 'src/**/*.ts', 'node/**/*.ts'] },
  },
});
