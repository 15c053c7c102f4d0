import { globSync, readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

/** The folders of `test` whose files do not start whole clusters. */
const UNIT = '{console,differential,node,parsers,raft,releases,sim,src,support,tooling}';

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
  'test/**/{chaos,histories,mutant,mutants,promises}.test.ts',
  'test/node/backups/engine/make-backup.test.ts',
  'test/node/blobs/{cluster.test.ts,trees/input-files.test.ts}',
  'test/node/cli/{json,nodes,commands/doctor/doctor,commands/pipelines/pipeline}.test.ts',
  'test/node/pipelines/project/job-trees.test.ts',
  'test/node/runner/{jobs,survival,exec/exec,folders/spare-folders,output/job-output}.test.ts',
  'test/node/server/{http/roles,http/security,http/batch/batch,leader/schedule-timer}.test.ts',
  'test/node/server/{p2p/full-mesh,p2p/reconnect,storage/*.model,storage/crash-bytes,storage/log-damage}.test.ts',
  'test/node/test-runs/{frameworks,workers}/**',
  'test/node/worker/{files/install-command-line,logs/log-reader,remote/files}.test.ts',
  'test/parsers/{gitlab-formats,test-reports}.test.ts',
  'test/sim/{find-mistakes,simulation,scheduling/scheduling}.test.ts',
  'test/src/{scheduling/place,scheduling/preemption,state/access/token-rights}.test.ts',
];

export interface Tiers {
  readonly core: { readonly unit: readonly string[]; readonly clusters: readonly string[] };
  readonly system: { readonly unit: readonly string[]; readonly clusters: readonly string[] };
  /** CI does not have what they need. `scripts/test extra`, `scripts/test-engine` and `scripts/test-machine` run them. */
  readonly extra: readonly string[];
  readonly engines: readonly string[];
  readonly machines: readonly string[];
}

function testsIn(folders: string): string[] {
  return globSync(`test/${folders}/**/*.test.ts`, { cwd: ROOT }).toSorted();
}

function contains(file: string, pattern: RegExp): boolean {
  return pattern.test(readFileSync(join(ROOT, file), 'utf8'));
}

/** The test files by tier. A file that calls `needs` is never part of the core. */
export function findTiers(): Tiers {
  const isAmong = (file: string, patterns: readonly string[]) => patterns.some((one) => matchesGlob(file, one));
  const split = (files: readonly string[], isQuick: (file: string) => boolean) =>
    Object.groupBy(files, (file) => (isQuick(file) && !contains(file, /\/needs\/needs\.ts'/) ? 'core' : 'system'));
  const unit = split(testsIn(UNIT), (file) => !isAmong(file, SLOW_UNIT));
  const clusters = split(testsIn('{conformance,e2e}'), (file) => isAmong(file, CORE_CLUSTERS));
  return {
    core: { unit: unit.core ?? [], clusters: clusters.core ?? [] },
    system: { unit: unit.system ?? [], clusters: clusters.system ?? [] },
    extra: testsIn('extra'),
    engines: testsIn('engines'),
    machines: testsIn('machines'),
  };
}

export function filesWithRandomInputs(): readonly string[] {
  return testsIn('*').filter((file) => contains(file, /fast-check|random-runs/));
}
