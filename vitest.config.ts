import { availableParallelism } from 'node:os';
import { delimiter, join, matchesGlob, relative } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { basicPath } from './test/run/basic-path.ts';
import { findTiers, sharesCluster, type Tier, TIERS } from './test/run/tiers.ts';
import { TOOLS_PATH } from './test/support/needs/tools-folder.ts';

type Settings = NonNullable<TestProjectInlineConfiguration['test']>;

const tiers = findTiers();

const commonEnv = {
  // The example pipelines are plain folders: git would otherwise read the index of this repository for each of them.
  GIT_CEILING_DIRECTORIES: join(import.meta.dirname, 'test/pipelines'),
  // The tests, and the threads and processes that they start, load the sources in half the time.
  NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/quorate'),
};

const ENV = {
  core: { ...commonEnv, PATH: basicPath(), TEST_TIER: 'core' },
  system: { ...commonEnv, PATH: [...TOOLS_PATH, process.env['PATH']].join(delimiter) },
};

/** V8 otherwise collects the whole heap for every 64 MB of buffers, and compiles functions again after that. */
const FEW_COLLECTIONS = ['--external-memory-accounted-in-global-limit', '--no-flush-bytecode'];

const shared = {
  // Loading the modules again for each file would take a third of the time of the unit tests. So no test may leave
  // anything behind, and support modules register clean-ups with `onTestFinished`, not with hooks at their top.
  isolate: false,
  setupFiles: ['test/support/setup.ts'],
  execArgv: FEW_COLLECTIONS,
  // Node runs the sources as it does in production. Vite would turn each use of an import into the call of a getter.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // All limits only end what hangs. With the default of one second, a short stall of the machine would fail a test.
  expect: { poll: { timeout: 60_000, interval: 10 } },
} satisfies Settings;

/** The slowest tests take 15 s on an idle machine, and ten times as long on a slow and busy one. */
const unit = { ...shared, maxWorkers: '100%', testTimeout: 300_000, hookTimeout: 300_000 } satisfies Settings;

const clusters = {
  ...shared,
  setupFiles: [...shared.setupFiles, 'test/support/nodes/setup.ts'],
  // With more clusters than that, nodes miss heartbeats and lose leases.
  maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
  sequence: { groupOrder: 1 },
  testTimeout: 600_000,
  hookTimeout: 600_000,
} satisfies Settings;

/** Starting a process takes the longer, the more memory its parent has. So these tests get small workers of their own. */
function isSpawning(file: string): boolean {
  const folders = [
    'node/{cli,runner,pools,platform,worker/images}',
    'layers/{*/cli,gitlab/{archives,connector,pipelines,rules,runner-api},test-runs/run}',
    '{differential,tooling}',
  ];
  return folders.some((folder) => matchesGlob(file, `test/${folder}/**`));
}

function projectsOf(tier: Tier): Settings[] {
  const files = tiers[tier];
  const env = tier === 'core' ? ENV.core : ENV.system;
  // Fewer garbage collections save a tenth of the time or more.
  const execArgv = [...FEW_COLLECTIONS, '--min-semi-space-size=64', '--initial-old-space-size=1024'];
  return [
    { ...unit, name: `${tier}:computing`, env, execArgv, include: files.unit.filter((file) => !isSpawning(file)) },
    { ...unit, name: `${tier}:spawning`, env, include: files.unit.filter(isSpawning) },
    { ...clusters, name: `${tier}:clusters`, env, include: [...files.clusters] },
    // Each project has its own processes, and so its own shared clusters.
    { ...clusters, name: `${tier}:workers`, env: { ...env, TEST_RUNNERS: 'workers' }, include: [...files.workers] },
  ];
}

/** Only `scripts/test-engine` provides the engine, and the namespaces that these tests must stay in. */
const engines: Settings = { ...clusters, name: 'engines', env: commonEnv, include: [...tiers.engines], maxWorkers: 1 };

/** `scripts/test-machine` runs these. Emulation is slow, and the first hook may have to build a disk. */
const machines: Settings = {
  ...shared,
  name: 'machines',
  env: commonEnv,
  include: [...tiers.machines],
  maxWorkers: 1,
  expect: { poll: { timeout: 600_000, interval: 3000 } },
  testTimeout: 1_800_000,
  hookTimeout: 3_600_000,
};

/** A run on a cluster takes much longer than a local one, so these tests run only on request. */
const sandboxes: Settings = {
  ...clusters,
  name: 'sandboxes',
  env: ENV.system,
  include: [...tiers.sandboxes],
  setupFiles: shared.setupFiles,
  globalSetup: 'test/differential/start-cluster.ts',
};

function selectProjects(): Settings[] {
  if (process.env['TEST_SANDBOXES']) return [sandboxes];
  if (process.env['TEST_ENGINE']) return [engines];
  return process.env['TEST_MACHINE'] ? [machines] : TIERS.flatMap(projectsOf);
}

/**
 * Without earlier times, vitest starts with the largest files. Some are small but take long, and would end last. Those
 * that share a cluster come last, so that it does not run beside others.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      if (sharesCluster(relative(import.meta.dirname, moduleId))) return 2;
      return /\/(e2e|extra)\/(bazel|console|faults|manual|pools|releases)\//.test(moduleId) ? 0 : 1;
    };
    const ranks = new Map(files.map((file) => [file, rankOf(file)]));
    return (await super.sort(files)).toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0));
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    passWithNoTests: false,
    projects: selectProjects().map((test) => ({ test })),
    coverage: { provider: 'v8', include: ['raft/**/*.ts', 'src/**/*.ts', 'node/**/*.ts', 'layers/**/*.ts'] },
  },
});
