import { existsSync, readFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { basename, delimiter, dirname, join, relative, resolve } from 'node:path';
import { isListedCheckout } from '../../../../node/client/folder-repository.ts';
import { askGit } from '../../../../node/client/git.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { foldersFrom, isWithin, realPathOf } from './copied-folders.ts';
import { environmentOfProgram } from './python-environments.ts';

/** The root of a project, with the user's command rewritten to work in any copy of the project. */
export interface ProjectLocation {
  /** The real path of the folder that is copied. */
  readonly root: string;
  /** The command, without absolute paths into `root` or into a virtual environment. */
  readonly command: readonly string[];
  /** The variables of the user's shell, with PATH as `command` needs it. */
  readonly env: NodeJS.ProcessEnv;
}

export interface LocatedProject extends ProjectLocation {
  /** The folders with which every PATH must begin, because `command` now names their programs without a path. */
  readonly programFolders: readonly string[];
}

const MANIFESTS =
  'package.json pyproject.toml pytest.ini tox.ini setup.cfg setup.py go.mod Cargo.toml pom.xml build.gradle build.gradle.kts'.split(
    ' ',
  );
/** The files that define a workspace of several projects, each with the text that it must contain to do so. */
const WORKSPACES: Readonly<Record<string, string>> = {
  'package.json': '"workspaces"',
  'pnpm-workspace.yaml': '',
  'pyproject.toml': '[tool.uv.workspace]',
  'go.work': '',
  'Cargo.toml': '[workspace',
  'pom.xml': '<modules>',
  'settings.gradle': '',
  'settings.gradle.kts': '',
};

/**
 * Finds the root of a project, and rewrites its command to work in any copy.
 * @param folder the real path of the command's folder
 * @throws UsageError if the given root does not contain that folder
 */
export async function locateProject(
  folder: string,
  env: NodeJS.ProcessEnv,
  given: { readonly command: readonly string[]; readonly root?: string | undefined },
): Promise<LocatedProject> {
  const root = given.root === undefined ? await findRoot(folder, env) : realPathOf(resolve(folder, given.root));
  if (root === null || !isWithin(folder, root)) throw new UsageError(`--root ${given.root} does not contain ${folder}`);
  const programs: string[] = [];
  const command = given.command.map((word) => {
    const [, flag = '', path] = /^(--?[\w-]+=)?(\/.*)$/s.exec(word) ?? [];
    if (path === undefined) return word;
    const real = join(realPathOf(dirname(path)) ?? dirname(path), basename(path));
    if (isWithin(real, root) && root !== '/') return flag + explicit(relative(folder, real));
    if (flag !== '' || environmentOfProgram(path) === null) return word;
    programs.push(dirname(path));
    return basename(path);
  });
  return {
    root,
    command,
    programFolders: programs,
    env: programs.length === 0 ? env : { ...env, PATH: [...programs, env['PATH']].join(delimiter) },
  };
}

/** Returns a relative path that begins with a dot, because a shell would look for a bare name in PATH. */
function explicit(path: string): string {
  return path.startsWith('../') ? path : `./${path}`;
}

/**
 * Returns the folder that workers get: the repository, or else the workspace, or else the nearest project. The search
 * stops below the home folder, which has too much that is private, and below the temporary folder.
 */
async function findRoot(folder: string, env: NodeJS.ProcessEnv): Promise<string> {
  const shared = [env['HOME'] || homedir(), tmpdir()].map((path) => realPathOf(path) ?? path);
  const candidates = foldersFrom(folder).filter((path) => !shared.some((one) => isWithin(one, path)));
  const has = (name: string) => (path: string) => existsSync(join(path, name));
  // A build folder of CMake belongs to the sources above it, although git ignores it.
  const build = candidates.findIndex(has('CMakeCache.txt'));
  const sources = build < 0 ? folder : (candidates.slice(build).find(has('CMakeLists.txt')) ?? folder);
  if (sources !== folder) return await findRoot(sources, env);
  const repository = candidates.find((path) => has('.git')(path) || isListedCheckout(path));
  if (repository !== undefined && isListedCheckout(repository)) return repository;
  const isIgnored =
    repository !== undefined && repository !== folder && (await askGit(folder, ['check-ignore', '.'])) !== null;
  if (repository !== undefined && !isIgnored) return repository;
  const below = candidates.filter((path) => repository === undefined || !isWithin(repository, path));
  const nearest = below.find((path) => MANIFESTS.some((name) => existsSync(join(path, name))));
  return below.find(isWorkspace) ?? nearest ?? folder;
}

function isWorkspace(folder: string): boolean {
  return Object.entries(WORKSPACES).some(
    ([name, text]) => existsSync(join(folder, name)) && readFileSync(join(folder, name), 'utf8').includes(text),
  );
}
