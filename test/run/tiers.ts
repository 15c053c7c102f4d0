import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

/** The folders of `test` whose files do not start whole clusters. */
const UNIT = '{console,differential,layers,node,parsers,raft,releases,sim,src,support,tooling}';

/** The files that start real nodes. `scripts/test` runs one path through each part of the product. */
const CORE_CLUSTERS = [
  'test/e2e/releases/last-release.test.ts',
  'test/e2e/cluster/{leader-kill,three-nodes,worker-process,backup,stuck-jobs}.test.ts',
  'test/e2e/pools/local.test.ts',
  'test/conformance/remote-execution/execution.test.ts',
];

/** Each takes about five seconds or more: they start many processes, connect real networks or search for rare cases. */
const SLOW_UNIT = [
  'test/{differential,releases}/**',
  'test/raft/chaos.test.ts',
  'test/node/backups/engine/make-backup.test.ts',
  'test/node/blobs/{cluster.test.ts,trees/input-files.test.ts}',
  'test/node/cli/{json,commands/doctor/doctor}.test.ts',
  'test/layers/gitlab/cli/pipeline.test.ts',
  'test/node/runner/{jobs,exec/exec,output/job-output}.test.ts',
  'test/node/server/{http/roles,http/security,http/batch/batch,leader/schedule-timer}.test.ts',
  'test/node/server/{p2p/full-mesh,storage/log-store.model,storage/crash-bytes,storage/log-damage}.test.ts',
  'test/layers/test-runs/run/{frameworks,workers}/**',
  'test/node/worker/{files/install-command-line,logs/log-reader,remote/files}.test.ts',
  'test/sim/{simulation,scheduling/scheduling,year/year}.test.ts',
  'test/src/{scheduling/place,scheduling/preemption,state/access/token-rights,state/jobs/key-memory}.test.ts',
];

/** CI has no time for these. For each of them, `core` or `system` has a real path through the same part. */
const EXTRA = [
  // These need what CI lacks, or concern older releases.
  'test/extra/**',
  // These repeat a scenario with further faults.
  'test/e2e/faults/{clock,disks,five-nodes,partitions,processes}.test.ts',
  'test/e2e/bazel/build-events.test.ts',
  'test/e2e/clients/{client-map,pipeline-driver,top}.test.ts',
  'test/e2e/cluster/{backup-schedule,damaged-log,drained-worker,fleet,member-away,membership}.test.ts',
  'test/e2e/cluster/{join,machine-lost,moves-and-copies,node-restart,recover,rotate-key,start-refusals}.test.ts',
  'test/e2e/cluster/storage-set.test.ts',
  'test/e2e/jobs/{blobs,events,fan-out,outlives,schedules}.test.ts',
  'test/node/{runner/survival,server/p2p/reconnect}.test.ts',
  // These are further variants of a part.
  'test/differential/*/!(main).test.ts',
  'test/e2e/clients/{android-in-ci-jobs,client-browser,client-package,tests-in-ci-jobs}.test.ts',
  'test/e2e/clients/{debug-postgres,pipelines}.test.ts',
  'test/e2e/cluster/{full-backup,monitoring,upgrade-to-next}.test.ts',
  'test/e2e/console/{console,names}.test.ts',
  'test/e2e/forges/{console,deployment-order,false-statuses,github,special-cases}.test.ts',
  'test/e2e/gitlab/{job-view,registry}.test.ts',
  'test/e2e/installation/{dev,image-addresses,image-without-root,kubernetes,linux-packages}.test.ts',
  'test/e2e/jobs/{behind-others,compile,job-surroundings,preemption}.test.ts',
  'test/e2e/jobs/{hold,reuse,reuse-restart,small-disk}.test.ts',
  'test/e2e/manual/readme.test.ts',
  'test/e2e/pools/{guides,local-sandboxes,slurm}.test.ts',
  'test/layers/gitlab/pipelines/project/{job-trees,store-sources,workflow-event}.test.ts',
  'test/node/{cli/nodes,runner/adb/adb-in-jobs,runner/folders/spare-folders}.test.ts',
  'test/node/worker/images/image-engine.test.ts',
  'test/layers/test-runs/run/frameworks/android/{adb-scripts,file-sync}.test.ts',
  // These search long for rare cases.
  'test/{parsers/gitlab-formats,parsers/test-reports,node/server/storage/state-store.model}.test.ts',
  'test/src/{scheduling/promises,state/histories}.test.ts',
  // These check that other tests find planted mistakes.
  'test/**/{find-mistakes,mutant,mutants}.test.ts',
];

/** These run twice: with the runners of members, and with workers beside members that have no runner. */
const JOB_TESTS = ['test/e2e/{bazel,clients,gitlab,jobs}/**', 'test/conformance/**'];

/** The exceptions among `JOB_TESTS`. */
const RUN_ONCE = [
  // These choose their runners themselves.
  'test/e2e/clients/android-in-ci-jobs.test.ts',
  'test/e2e/gitlab/{job-view,registry}.test.ts',
  'test/e2e/jobs/{adb-server,hold,job-surroundings,kept-inputs,small-disk}.test.ts',
  // These run no job.
  'test/e2e/clients/every-field.test.ts',
  'test/conformance/build-events.test.ts',
  'test/conformance/remote-execution/{access,blobs,fetch,hostile-blobs,tls}.test.ts',
];

/**
 * CI runs these with workers and the other `JOB_TESTS` with members, and `extra` does the opposite. Keep the times of
 * both halves about equal. CI must cover logs, files, caches, exec, secrets, images, devices and requests from jobs with
 * both kinds of runners.
 */
const WORKERS_IN_CI = [
  'test/e2e/bazel/bazel.test.ts',
  'test/e2e/clients/test-scheduler.test.ts',
  'test/e2e/gitlab/same-job.test.ts',
  'test/e2e/jobs/{devices,job-rules,secrets}.test.ts',
  // All files of CI that share a cluster of three are here, so that only one such cluster is needed.
  'test/e2e/{clients/build-cache,jobs/files,jobs/port-forward}.test.ts',
  'test/conformance/remote-execution/log-streams.test.ts',
];

/** `scripts/test` runs the first tier, CI also the second, and developers the third for the parts that they change. */
export const TIERS = ['core', 'system', 'extra'] as const;
export type Tier = (typeof TIERS)[number];

interface TierFiles {
  readonly unit: readonly string[];
  readonly clusters: readonly string[];
  /** These run with `TEST_RUNNERS=workers`. */
  readonly workers: readonly string[];
}

export interface Tiers extends Readonly<Record<Tier, TierFiles>> {
  /** `scripts/test-engine` and `scripts/test-machine` provide what these need. */
  readonly engines: readonly string[];
  readonly machines: readonly string[];
  /** `extra` runs these once more, with the workers of `quorate test` in the sandboxes of a cluster. */
  readonly sandboxes: readonly string[];
}

function testsIn(folders: string): string[] {
  return globSync(`test/${folders}/**/*.test.ts`, { cwd: ROOT }).toSorted();
}

function contains(file: string, pattern: RegExp): boolean {
  return pattern.test(readFileSync(join(ROOT, file), 'utf8'));
}

/** Whether the file imports `place-workers.ts`, directly or through other files of `test/differential`. */
function placesWorkers(file: string): boolean {
  if (file === 'test/differential/place-workers.ts') return true;
  return readFileSync(join(ROOT, file), 'utf8')
    .matchAll(/^import \{[^}]*\} from '(\.[^']*)';$/gm)
    .map(([, path = '']) => join(dirname(file), path))
    .some((path) => path.startsWith('test/differential/') && existsSync(join(ROOT, path)) && placesWorkers(path));
}

function isAmong(file: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => matchesGlob(file, pattern));
}

/** A file that calls `needs` is never part of the core. */
function byTier(files: readonly string[], isQuick: (file: string) => boolean): Partial<Record<Tier, string[]>> {
  return Object.groupBy(files, (file) => {
    if (isAmong(file, EXTRA) || isAmong(file, WORKERS_IN_CI)) return 'extra';
    return isQuick(file) && !contains(file, /\/needs\/needs\.ts'/) ? 'core' : 'system';
  });
}

export function findTiers(): Tiers {
  const unit = byTier(testsIn(UNIT), (file) => !isAmong(file, SLOW_UNIT));
  const withNodes = testsIn('{conformance,e2e,extra}');
  const clusters = byTier(withNodes, (file) => isAmong(file, CORE_CLUSTERS));
  const withJobs = withNodes.filter((file) => isAmong(file, JOB_TESTS) && !isAmong(file, RUN_ONCE));
  const workers = Object.groupBy(withJobs, (file): Tier => (isAmong(file, WORKERS_IN_CI) ? 'system' : 'extra'));
  const filesOf = (tier: Tier): TierFiles => ({
    unit: unit[tier] ?? [],
    clusters: clusters[tier] ?? [],
    workers: workers[tier] ?? [],
  });
  return {
    core: filesOf('core'),
    system: filesOf('system'),
    extra: filesOf('extra'),
    engines: testsIn('engines'),
    machines: testsIn('machines'),
    sandboxes: testsIn('differential').filter(placesWorkers),
  };
}

/** Whether the file uses a cluster that stays for the later files of its process. */
export function sharesCluster(file: string): boolean {
  return contains(file, /\buseSharedCluster\(/);
}

export function filesWithRandomInputs(): readonly string[] {
  return testsIn('*').filter((file) => contains(file, /fast-check|random-runs/));
}
