import { existsSync, statSync } from 'node:fs';
import { basename, delimiter, join, relative, resolve } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import type { ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import { folderRepository, isListedCheckout } from '../../../../node/client/folder-repository.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import type { WorkerSettings } from '../settings/settings.ts';
import { type Corrections, editableReferences, findCorrections, folderMentionedIn } from './corrections.ts';
import {
  builderOf,
  cachesIn,
  findIgnored,
  includedPath,
  isInstalled,
  isLikelySecret,
  type Omitted,
  walkReadable,
  ignoredEntriesWithinLimits,
} from './ignored-files.ts';
import { sourcesInListedCheckout } from './listed-sources.ts';
import { frameworkMayUse, frameworkUses } from './languages.ts';
import { findLaunchedEnvironment, type LaunchedEnvironment, type PythonLauncher } from './launched-environment.ts';
import type { ProjectLocation } from './locate-project.ts';
import { hasCurrentPnpmModules, SKIP_PNPM_CHECK } from './pnpm-check.ts';
import { pathInWorkFolder, foldersFrom, isWithin, type CopiedFolder, realPathOf } from './copied-folders.ts';
import { environmentsInUse, importPathsOf } from './python-environments.ts';
import type { RunSecrets } from './run-secrets.ts';
import {
  allExportsOf,
  certificateExports,
  chooseVariables,
  copiedFolders,
  exportsForCopies,
  type FindCopy,
  variablesOfJob,
} from './variables.ts';

/** The copy of `root` in the work folder of a worker. */
export const PROJECT = 'project';
/** The folder beside `PROJECT` that holds `ProjectFiles.outside`. */
export const OUTSIDE = 'outside';

/** What the workers of a run get from the user's machine. */
export interface ProjectFiles {
  /** The real path of the repository or workspace that is copied. */
  readonly root: string;
  /** The folder of the command, relative to `root`: '' or `a/b`. */
  readonly cwd: string;
  /** The files of which each worker gets writable copies, relative to `root`. Parent folders need not be listed. */
  readonly sources: readonly ScannedEntry[];
  /** The paths of the sources that git ignores. */
  readonly ignored: ReadonlySet<string>;
  /** The folders `.git` of the project and the repositories in it, relative to `root`, and whether `--include` names them. */
  readonly repositories: readonly { readonly path: string; readonly isIncluded: boolean }[];
  /** Folders such as `node_modules`, relative to `root`, which workers may share. Each may be a link to the folder. */
  readonly dependencies: readonly string[];
  /** Dependencies that are not in `root`: the real path of a folder, and its path in the work folder (`outside/…`). */
  readonly outside: readonly CopiedFolder[];
  /** The variables of workers on a cluster. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Shell commands that start each step, on any site. They point variables such as PATH into `$_work`, the work folder.
   */
  readonly exports: string;
  /** Shell commands that follow `--prepare` on a cluster, and write the files that `exports` reads. */
  readonly afterPreparing: string;
  /** Further variables for the steps of workers on a cluster. They are kept out of job specs, which others can read. */
  readonly unlisted: { readonly names: readonly string[]; readonly exports: string };
  /** What must change in each copy of the dependencies. */
  readonly corrections: Corrections;
  /** What workers do not get: some ignored files and folders, and caches in `dependencies`. */
  readonly omitted: readonly Omitted[];
  /** Whether the tests would see the variables of the user's shell if they ran there. Tests on a device would not. */
  readonly usesShell: boolean;
}

export interface ProjectFilesRequest extends ProjectLocation {
  /** The real path of the command's folder. */
  readonly folder: string;
  readonly site: 'local' | 'cluster';
  readonly framework: {
    readonly name: string;
    readonly installed?: readonly string[];
    readonly launchers?: readonly PythonLauncher[];
  };
  /** The folder of the reports, which is not copied. */
  readonly results?: string;
  readonly workers: WorkerSettings;
  /** The secrets of the job in which the run was started. Absent outside of a job. */
  readonly jobSecrets?: RunSecrets | undefined;
  readonly signal: AbortSignal;
}

const CREATES_ENVIRONMENT = /(?:-m\s*venv|\bvirtualenv|\buv (?:venv|sync))\b/;

/**
 * Returns the files and variables that workers get.
 * @throws UsageError for a path of `--include` that cannot be copied
 */
export async function findProjectFiles(request: ProjectFilesRequest): Promise<ProjectFiles> {
  const { root, folder, site, workers } = request;
  const checkout = foldersFrom(root).find(isListedCheckout);
  const containsSecret = (text: string): boolean => request.jobSecrets?.areIn(text) === true;
  const listing =
    checkout === undefined ? folderRepository(root).entries() : sourcesInListedCheckout(checkout, root, containsSecret);
  const [tracked, launched] = await Promise.all([listing, findLaunchedEnvironment(request)]);
  const ignored = findIgnored(root, tracked);
  const results = request.results === undefined ? null : relative(root, real(request.results));
  const environments = environmentsToCopy(request, launched);
  const { folders, files } = namedPaths(request, ignored, environments);
  const dependencies = folders.filter((path) => !folders.some((other) => other !== path && isWithin(path, other)));
  const isShared = (path: string): boolean => dependencies.some((one) => isWithin(path, one));
  const linked = files.filter(isShared).map((path) => join(root, path));
  const outside = [...new Set([...environments.filter((path) => !isWithin(path, root)), ...linked].map(real))]
    .filter((source) => !isWithin(source, root) && isFolder(source))
    .map((source, at) => ({ source, path: `${OUTSIDE}/${at}` }));
  const shared = [
    ...dependencies.map((path) => ({ source: real(join(root, path)), path: join(PROJECT, path) })),
    ...outside,
  ];
  const places = withOtherNames(request, [{ source: root, path: PROJECT }, ...shared], environments);
  const named = files.filter((path) => !isShared(path) && !path.split('/').includes('.git'));
  const others = ignored.filter((path) => !isShared(path) && !named.some((one) => isWithin(path, one)));
  const chosen = chooseIgnored(request, others, containsSecret);
  const added = [...chosen.entries, ...named.flatMap((path) => [...walkReadable(root, path, real(join(root, path)))])];
  const all = new Map([...tracked, ...added].map((entry) => [entry.path, entry]));
  const isReport = (path: string): boolean => results !== null && isWithin(path, results);
  const sources = [...all.values()].filter(({ path }) => path !== '' && !isShared(path) && !isReport(path));
  const isIncluded = (path: string): boolean => files.some((one) => isWithin(one, path) || isWithin(path, one));
  const caches = dependencies
    .flatMap((path) => cachesIn(root, path))
    .map((path): Omitted => ({ path, reason: 'rebuilt' }));
  const omitted = [...chosen.omitted, ...caches].filter(
    ({ path, reason }) => (reason === 'large' || !isIncluded(path)) && !isReport(path),
  );
  const repositories = ['', ...tracked.flatMap(({ kind, path }) => (kind === 'directory' ? path : []))]
    .map((path) => ({ path: join(path, '.git'), isIncluded: isIncluded(join(path, '.git')) }))
    .filter(({ path }) => existsSync(join(root, path)));
  const contents = { sources, ignored: new Set(added.map(({ path }) => path)), repositories, omitted };
  const cwd = relative(root, folder);
  const findCopy: FindCopy = (path) => pathInWorkFolder(places, path);
  const passed = chooseVariables(request.env, findCopy);
  const { env, unlisted } = divideVariables(request, { ...passed, ...workers.env }, findCopy);
  const corrections = { ...findCorrections(places, shared), ...(site === 'local' && { environments: [] }) };
  const scripts = {
    exports: await exportsFor(request, env, findCopy, launched),
    afterPreparing: launched.kind === 'prepared' ? launched.note : '',
  };
  return { root, cwd, ...contents, dependencies, outside, env, ...scripts, unlisted, corrections, usesShell: true };
}

/**
 * Returns only the files that the framework and `--include` name, for tests that run on a device and see neither
 * sources nor variables.
 */
export function findNamedFiles(request: ProjectFilesRequest): ProjectFiles {
  const { folder, framework, workers } = request;
  const paths = [...(framework.installed ?? []), ...(workers.include ?? [])].map((path) => resolve(folder, path));
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined) throw new UsageError(`${missing} does not exist`);
  const root = foldersFrom(folder).find((above) => paths.every((path) => isWithin(path, above))) ?? '/';
  const found = paths.flatMap((path) => [...walkReadable(root, relative(root, path), real(path))]);
  const sources = [...new Map(found.map((entry) => [entry.path, entry])).values()].filter(({ path }) => path !== '');
  const variables = divideVariables({ ...request, env: {} }, { ...workers.env }, () => null);
  const corrections = findCorrections([{ source: root, path: PROJECT }], []);
  const none = { repositories: [], dependencies: [], outside: [], omitted: [], usesShell: false };
  const scripts = { exports: '', afterPreparing: '' };
  return {
    root,
    cwd: relative(root, folder),
    sources,
    ignored: new Set(),
    corrections,
    ...variables,
    ...none,
    ...scripts,
  };
}

/** Chooses the ignored files that workers get: all except what they build, what is too large, and likely secrets. */
function chooseIgnored(
  request: ProjectFilesRequest,
  paths: readonly string[],
  containsSecret: (text: string) => boolean,
): { readonly entries: readonly ScannedEntry[]; readonly omitted: readonly Omitted[] } {
  const { root, folder, site, command, framework, workers } = request;
  const isPreparedThere = site === 'cluster' && workers.prepare !== undefined;
  const inProject = (path: string): string => relative(root, resolve(folder, path));
  const installed = (framework.installed ?? []).map(inProject);
  const words = command.filter((word) => word.includes('/'));
  const used = isPreparedThere ? [] : [...installed, ...words.map(inProject)];
  const isRebuilt = (path: string): boolean => {
    const builder = builderOf(join(root, path));
    if (isInstalled(root, path) || (builder === 'rust' && frameworkUses(framework, builder))) return true;
    if (site === 'local' || builder === null || used.some((one) => isWithin(one, path))) return false;
    return isPreparedThere || frameworkMayUse(framework, builder);
  };
  const { rebuilt = [], other = [] } = Object.groupBy(paths, (path) => (isRebuilt(path) ? 'rebuilt' : 'other'));
  // Paths that the framework names are copied whole, even if they are the state of a tool or part of a large folder.
  const asked = isPreparedThere ? [] : installed.filter((path) => !/^(?:\.\.(?:\/|$)|$)/.test(path));
  const whole = asked.filter((path) => !isInstalled(root, path));
  const fitting = ignoredEntriesWithinLimits(root, other);
  const found = [
    ...[...fitting.values()].flat(),
    ...whole.flatMap((path) => [...walkReadable(root, path, real(join(root, path)))]),
  ];
  const { secret = [], entries = [] } = Object.groupBy(found, (entry) =>
    site === 'cluster' && isLikelySecret(entry, containsSecret) ? 'secret' : 'entries',
  );
  const large = other.filter((path) => !fitting.has(path) && !whole.some((one) => isWithin(one, path)));
  const isBuiltByCommand = (path: string): boolean => {
    const builder = builderOf(join(root, path));
    return builder !== null && frameworkMayUse(framework, builder) && !used.some((one) => isWithin(one, path));
  };
  const omitted = [
    ...rebuilt.map((path): Omitted => ({ path, reason: 'rebuilt' })),
    ...large.map((path): Omitted => ({ path, reason: isBuiltByCommand(path) ? 'rebuilt' : 'large' })),
    ...secret.map(({ path }): Omitted => ({ path, reason: 'secret' })),
  ];
  return { entries, omitted };
}

/** Separates the variables that may appear in a job spec from those that are secret or come from the enclosing job. */
function divideVariables(
  { env: shell, site, jobSecrets, workers }: ProjectFilesRequest,
  chosen: ProjectFiles['env'],
  findCopy: FindCopy,
): Pick<ProjectFiles, 'env' | 'unlisted'> {
  if (jobSecrets === undefined || site === 'local') return { env: chosen, unlisted: { names: [], exports: '' } };
  const { secret = [], open = [] } = Object.groupBy(Object.entries(chosen), ([name, value]) =>
    jobSecrets.names.includes(name) || jobSecrets.areIn(value) ? 'secret' : 'open',
  );
  const inherited = Object.entries(variablesOfJob(shell, jobSecrets, findCopy)).filter(
    ([name]) => !Object.hasOwn(chosen, name) && !workers.secrets?.includes(name),
  );
  const unlisted = Object.fromEntries([...inherited, ...secret]);
  const exports = allExportsOf(unlisted, findCopy).join('\n');
  return { env: Object.fromEntries(open), unlisted: { names: Object.keys(unlisted), exports } };
}

/** Returns the virtual environments that workers get, by the paths under which the shell knows them. */
function environmentsToCopy(request: ProjectFilesRequest, launched: LaunchedEnvironment): readonly string[] {
  const { root, command, site, framework, workers } = request;
  const found = environmentsInUse(request, command, { ...request.env, ...workers.env });
  const inUse = launched.kind === 'here' ? [...new Set([...found, launched.path])] : found;
  const bringsItsOwn = workers.image !== undefined || CREATES_ENVIRONMENT.test(workers.prepare?.script ?? '');
  if (site === 'cluster') return bringsItsOwn || !frameworkMayUse(framework, 'python') ? [] : inUse;
  const importsProject = (path: string): boolean =>
    rootNames(request).some((source) => folderMentionedIn(editableReferences(path))({ source }));
  return inUse.filter((path) => isWithin(real(path), root) || importsProject(path));
}

/** Returns the dependencies that the command uses, and the other paths of `--include`, relative to the root. */
function namedPaths(
  { root, folder, site, framework, workers }: ProjectFilesRequest,
  ignored: readonly string[],
  environments: readonly string[],
): { readonly folders: readonly string[]; readonly files: readonly string[] } {
  const installed = workers.prepare === undefined ? (framework.installed ?? []) : [];
  const isWanted = (path: string): boolean =>
    site === 'local'
      ? isInstalled(root, path)
      : basename(path) === 'node_modules' && workers.prepare === undefined && frameworkMayUse(framework, 'node');
  const packages = [...ignored, ...foldersFrom(relative(root, folder)).map((path) => join(path, 'node_modules'))];
  const present = [
    ...installed.map((path) => resolve(folder, path)),
    ...packages.filter(isWanted).map((path) => join(root, path)),
    ...environments.map((path) => (isWithin(path, root) ? path : real(path))),
  ].filter((path) => isWithin(path, root) && path !== root && realPathOf(path) !== null);
  const included = (workers.include ?? []).map((given) => includedPath(root, folder, given));
  const paths = [...new Set([...present.map((path) => relative(root, path)), ...included])];
  const isShared = (path: string): boolean => isFolder(join(root, path)) && isInstalled(root, path);
  return { folders: paths.filter(isShared), files: included.filter((path) => !isShared(path)) };
}

async function exportsFor(
  request: ProjectFilesRequest,
  passed: ProjectFiles['env'],
  findCopy: FindCopy,
  launched: LaunchedEnvironment,
): Promise<string> {
  const { folder, command, site, framework, workers } = request;
  const env = { ...request.env, ...workers.env };
  const lines = [...exportsForCopies(site === 'local' ? env : passed, findCopy)];
  const isActivated = launched.kind === 'here' || environmentsInUse(request, command, env).length > 0;
  if (site === 'cluster') {
    const programs = copiedFolders((env['PATH'] ?? '').split(delimiter), folder, findCopy);
    if (programs !== null) lines.push(`export PATH=${programs}:"$PATH"`);
    lines.push(...exportsForCopies({ VIRTUAL_ENV: env['VIRTUAL_ENV'] }, findCopy), ...certificateExports(env));
  }
  if (hasCurrentPnpmModules(foldersFrom(folder), workers)) lines.push(SKIP_PNPM_CHECK);
  if (launched.kind === 'prepared') lines.push(launched.use);
  else if (launched.kind === 'here')
    lines.push(launched.use(copiedFolders([launched.path], folder, findCopy) ?? quote(launched.path)));
  if (frameworkMayUse(framework, 'python') && !isActivated && (site === 'local' || workers.prepare === undefined)) {
    // A Python that is not copied would import an editable installation from the original folder, so the copies
    // of its import paths are added to PYTHONPATH.
    const editable = (await importPathsOf(command, folder, env)).filter(
      (path) => !/\/lib\/python[\d.]*(?:\/|\.zip$|$)/.test(path),
    );
    const modules = copiedFolders(editable, folder, findCopy);
    if (modules !== null) lines.push(`export PYTHONPATH="\${PYTHONPATH:+$PYTHONPATH:}"${modules}`);
  }
  return lines.join('\n');
}

/**
 * Adds the paths under which the shell knows the copied folders. They may lead through links, and installers write them
 * into files as they are.
 */
function withOtherNames(
  request: ProjectFilesRequest,
  places: readonly CopiedFolder[],
  environments: readonly string[],
): readonly CopiedFolder[] {
  // A dependency that is a link to another folder of the project is left out, so that paths in that folder still map to
  // the folder's own copy.
  const own = places.filter(({ source, path }) => path === PROJECT || !isWithin(source, request.root));
  const others = [...rootNames(request), ...environments].flatMap((source) => {
    const path = source === real(source) ? null : pathInWorkFolder(own, real(source));
    return path === null ? [] : [{ source, path }];
  });
  return [...own, ...others];
}

function rootNames({ root, env }: ProjectFilesRequest): readonly string[] {
  return [root, ...foldersFrom(env['PWD'] ?? root).filter((path) => path !== root && realPathOf(path) === root)];
}

function isFolder(path: string): boolean {
  return realPathOf(path) !== null && statSync(path).isDirectory();
}

function real(path: string): string {
  return realPathOf(path) ?? path;
}
