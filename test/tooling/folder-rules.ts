import { dirname } from 'node:path';

/** The rules for folders and for imports between them, as docs/ARCHITECTURE.md describes them. */

/** The files that each file imports, also lazily or for types only. All paths start at the root of the project. */
export type Imports = ReadonlyMap<string, readonly string[]>;

const BELOW_ALL = ['node/platform', 'src', 'raft'];
const CLIENT_SIDE = ['node/client', 'node/blobs/trees', 'node/blobs/bytes', ...BELOW_ALL];
const WORKER_SIDE = ['node/runner', 'node/blobs', ...BELOW_ALL];
const MEMBER_SIDE = ['node/server', 'node/worker', ...WORKER_SIDE];
/** The contract of layers. The other files directly in `node/` are entry files, which nothing imports. */
const LAYER_CONTRACT = 'node/layer.ts';
const CORE = [LAYER_CONTRACT, 'node/cli', 'node/client', ...MEMBER_SIDE];

/** What each part may import besides itself. A file belongs to the first part that matches. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  raft: [],
  src: [],
  console: ['src'],
  'node/platform': BELOW_ALL,
  'node/blobs': BELOW_ALL,
  'node/runner': BELOW_ALL,
  'node/worker': WORKER_SIDE,
  'node/pools': ['node/worker', 'node/runner', ...BELOW_ALL],
  'node/server': ['node/pools', ...MEMBER_SIDE],
  'node/client': CLIENT_SIDE,
  'node/backups': ['node/server', 'node/client', 'node/blobs', ...BELOW_ALL],
  'node/doctor': ['node/client', ...MEMBER_SIDE],
  'node/cli': ['node/doctor', 'node/backups', 'node/client', ...MEMBER_SIDE],
  // Only the entry files join the core and the list of layers.
  'node/*.ts': ['node', 'layers/index.ts', ...BELOW_ALL],
  'layers/index.ts': [LAYER_CONTRACT, 'layers/*/layer.ts'],
  // These two folders run on the machines of users.
  'layers/gitlab/pipelines': ['layers/gitlab/rules', 'layers/gitlab/api', ...CLIENT_SIDE],
  'layers/test-runs/run': ['layers/test-runs/rules', 'layers/test-runs/api', ...CLIENT_SIDE],
  // The pipelines of GitLab record their test reports as test runs.
  'layers/gitlab': ['layers/test-runs', ...CORE],
  'layers/*': CORE,
};

/**
 * The files that others may import from a part. A part has several where one would load code that a command or a thread
 * does not need. The rest of `src`, `node/platform` and `node/client` are libraries of independent modules.
 */
export const PUBLIC_FILES: Readonly<Record<string, readonly string[]>> = {
  raft: words('index.ts'),
  'src/state': words(
    'index.ts layer.ts member.ts placement/index.ts tables/cluster-level.ts tables/layer-types.ts cluster/policies.ts',
  ),
  'src/scheduling': words('index.ts'),
  'node/blobs': words(`index.ts bytes/index.ts trees/index.ts blob-thread.ts local/open-local-store.ts
    local/pack-files.ts bucket/bucket-import.ts bucket/adopt-bucket.ts bucket/connect-bucket.ts bucket/prefix-owner.ts
    bucket/inspect-prefix.ts`),
  'node/runner': words('index.ts main.ts'),
  'node/worker':
    words(`index.ts layer.ts protocol/index.ts protocol/core.ts remote/index.ts remote/start-worker.ts remote/worker-config.ts
    images/own-user-namespace.ts files/file-failures.ts trees/job-trees.ts`),
  'node/pools': words('index.ts */driver.ts local/machine-folders.ts'),
  'node/server': words(`index.ts layer.ts node.ts maintenance.ts config/index.ts config/config.ts grpc/index.ts
    grpc/start-edge.ts storage/index.ts recovery/index.ts observability/logger.ts`),
  'node/backups': words('index.ts schedule/backup-duty.ts schedule/serve-backups.ts'),
  'node/doctor': words('index.ts'),
  'node/cli': words('index.ts layer.ts flags/define-command.ts flags/define-flags.ts flags/options.ts run-program.ts'),
  'layers/test-runs': words('layer.ts run/record/record-junit.ts'),
  'layers/*': words('layer.ts'),
};

/** In these folders, a subfolder imports only those that come before it. */
const ORDERS: Readonly<Record<string, readonly string[]>> = {
  console: words('routing api ui logs pictures shared pages manual shell'),
  src: words(`base async testing resources access content jobs projects space pools matching queue schedules backups state
    scheduling api client`),
  'node/server':
    words(`observability storage secrets config p2p replica member recovery identity cluster rotation blobs logs traces
    reuse leader hosted workers pools service http grpc`),
};

export function forbiddenImports(imports: Imports): string[] {
  return [...imports].flatMap(([file, targets]) => {
    const part = partOf(file, PARTS);
    if (part === null) return [`${file} is in no known part`];
    const allowed = [part.path, ...part.rule];
    const isAllowed = (target: string) => allowed.some((path) => isIn(target, path)) && isInOrder(file, target);
    return targets.filter((target) => !isAllowed(target)).map((target) => `${file} imports ${target}`);
  });
}

/** Finds the imports of files that their part has not made public. */
export function privateImports(imports: Imports): string[] {
  const isPrivate = (file: string, target: string): boolean => {
    const part = partOf(target, PUBLIC_FILES);
    if (part === null || part.path === target || isIn(file, part.path)) return false;
    return !part.rule.some((name) => isIn(target, `${part.path}/${name}`));
  };
  return [...imports].flatMap(([file, targets]) =>
    targets.filter((target) => isPrivate(file, target)).map((target) => `${file} imports ${target}`),
  );
}

/** Returns the first pattern that the file is in, with its stars replaced, and the rule of that pattern. */
function partOf<Rule>(file: string, rules: Readonly<Record<string, Rule>>): { path: string; rule: Rule } | null {
  const [pattern, rule] = Object.entries(rules).find(([one]) => isIn(file, one)) ?? [];
  if (pattern === undefined || rule === undefined) return null;
  return { path: file.split('/').slice(0, pattern.split('/').length).join('/'), rule };
}

function isInOrder(file: string, target: string): boolean {
  return Object.entries(ORDERS).every(([folder, order]) => {
    if (!isIn(file, folder) || !isIn(target, folder)) return true;
    // The loose files connect the subfolders, so they come last.
    const placeOf = (path: string) =>
      dirname(path) === folder ? order.length : order.findIndex((name) => isIn(path, `${folder}/${name}`));
    return placeOf(target) !== -1 && placeOf(target) <= placeOf(file);
  });
}

/** Finds cycles between the subfolders of any folder. Its loose files count as one more subfolder, named `.`. */
export function folderCycles(imports: Imports): string[] {
  const edges = new Map<string, Set<string>>();
  for (const [file, targets] of imports) {
    // The entry files import the list of layers, and these import the core.
    const followed = targets.filter((other) => dirname(other) !== dirname(file) && other !== 'layers/index.ts');
    for (const target of followed) {
      const from = branchOf(file, target);
      edges.set(from, (edges.get(from) ?? new Set<string>()).add(branchOf(target, file)));
    }
  }
  return findCycles(edges);
}

export function findCycles(edges: ReadonlyMap<string, Iterable<string>>): string[] {
  const cycles: string[] = [];
  const finished = new Set<string>();
  const visit = (name: string, path: readonly string[]): void => {
    if (path.includes(name)) return void cycles.push([...path.slice(path.indexOf(name)), name].join(' → '));
    if (finished.has(name)) return;
    for (const next of edges.get(name) ?? []) visit(next, [...path, name]);
    finished.add(name);
  };
  for (const name of edges.keys()) visit(name, []);
  return cycles;
}

/** The highest folder that contains the file and not the other one. */
function branchOf(file: string, other: string): string {
  const folders = dirname(file).split('/');
  const otherFolders = dirname(other).split('/');
  const depth = folders.findIndex((name, at) => name !== otherFolders[at]);
  return depth === -1 ? `${dirname(file)}/.` : folders.slice(0, depth + 1).join('/');
}

/** @param pattern a file or a folder, in which a star stands for any part of one name */
function isIn(path: string, pattern: string): boolean {
  if (!pattern.includes('*')) return path === pattern || path.startsWith(`${pattern}/`);
  return new RegExp(`^${pattern.split('*').map(RegExp.escape).join('[^/]*')}(/|$)`).test(path);
}

function words(text: string): string[] {
  return text.split(/\s+/);
}
