import { readFileSync } from 'node:fs';
import { basename, dirname, join, normalize } from 'node:path';
import { split } from 'shlex';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import type { ProjectFiles } from './project-files.ts';

// This file decides what the result of `--prepare` depends on. An unknown command is assumed to read any source file.

type Project = Pick<ProjectFiles, 'root' | 'cwd' | 'sources'>;
/** The further files that a command reads, or null if it may read any. */
type Inputs = readonly string[] | null;

/** Lock files, the files that list dependencies where there are none, and the settings of installers. */
const LOCK_FILE =
  /\.lock(?:b|file)?$|-lock\.(?:json|yaml)$|\.gradle(?:\.kts)?$|\.(?:patch|prisma)$|^(?:requirements.*\.txt|package\.json|npm-shrinkwrap\.json|pnpm-workspace\.yaml|\.(?:npmrc|yarnrc.*|pnpmfile\.cjs|python-version)|(?:pyproject|uv|poetry|Cargo|libs\.versions)\.toml|setup\.(?:py|cfg)|go\.(?:mod|sum|work)|pom\.xml)$/;
const SHELL_SYNTAX = /[;&|<>()$`*?#\\]/;
const WITHOUT_INPUTS =
  /^(?:python[\d.]* -m venv .+|virtualenv .+|uv venv.*|(?:\.|source) \S+\/bin\/activate|corepack enable|go mod download|cargo fetch(?: --locked)?|(?:npx |pnpm exec |yarn |python[\d.]* -m )?playwright install[\w -]*|mvnw?(?: -[BqU]| -ntp)* dependency:(?:go-offline|resolve)(?: -[BqU]| -ntp)*)$/;
const NODE_INSTALL =
  /^(?:npm (?:ci|i|install)|pnpm (?:i|install)|yarn(?: install)?)(?: --(?:(?:no-|prefer-)?(?:frozen-lockfile|audit|fund|offline|progress)|immutable|ignore-scripts|legacy-peer-deps|silent|quiet|(?:include|omit|loglevel)=\w+))*$/;
const INSTALL_SCRIPT =
  /"(?:(?:pre|post)?(?:install|prepare)|prepublish|pnpm:devPreinstall)"\s*:\s*"(?!husky(?: install)?"|patch-package")/;
const COPIED_PACKAGE = /"(?:file:|\.{1,2}\/[^"]*\.t(?:ar\.)?gz")|"injected"|inject-?workspace-?packages|install-links/i;
const PIP_INSTALL = /^(?:pip[\d.]*|python[\d.]* -m pip|uv pip) install /;
const PIP_FLAG =
  /^(?:-q+|-U|--(?:quiet|upgrade|user|pre|no-deps|no-cache-dir|require-hashes|disable-pip-version-check|hash=\S+))$/;
const ARCHIVE = /^[\w.-]*\.(?:whl|zip|tar|t?(?:[gxl]z|bz2?)|lzma|zst)(?![\w.-])/i;
const FROM_INDEX = /^\w[\w.-]*(?:\[[\w, -]*\])?\s*(?:[<>=!~;][^/@]*)?$/;
const PROJECT_INSTALL =
  /^(?:uv sync|poetry install)(?: --(?:frozen|locked|all-extras|all-groups|dev|no-root|no-interaction|(?:extra|group|with)[= ][\w,-]+))*$/;
const PLAIN_BACKEND =
  /build-backend\s*=\s*["'](?:setuptools\.build_meta|hatchling\.build|flit_core\.buildapi|poetry\.core\.masonry\.api|uv_build)["']/;
/** Matches the settings with which even an editable installation compiles, generates or copies something. */
const BUILDS =
  /^\s*(?:dynamic|build|script|ext-modules|cmdclass)\s*=|hooks|force-include|shared-|data-files|external-data|ext-modules|cmdclass|setuptools[-_](?:scm|rust)|poetry\.build|file:|\b(?:path|workspace)\s*=/m;
const PackagePrograms = z.object({ bin: z.union([z.string(), z.record(z.string(), z.string())]) });

/**
 * Returns the sources to which an installation refers only if they exist: the programs of Node.js packages, and the
 * modules at the top of Python projects.
 */
export function linkedSources(project: Project): readonly string[] {
  const programs = new Set(named(project, /^package\.json$/).flatMap((path) => programsOf(path, project)));
  const folders = [project.cwd, ...named(project, /^pyproject\.toml$/).map((path) => dirname(path))];
  const tops = new Set(folders.flatMap((folder) => [join(folder), join(folder, 'src')]));
  const isModule = (path: string): boolean => {
    const module = basename(path) === '__init__.py' ? dirname(path) : path;
    return path.endsWith('.py') && !basename(module).startsWith('test_') && tops.has(dirname(module));
  };
  const paths = project.sources.map(({ path }) => path);
  return paths.filter((path) => programs.has(path) || isModule(path)).toSorted();
}

function programsOf(manifest: string, project: Project): readonly string[] {
  const { bin = {} } = PackagePrograms.safeParse(parseJsonOrNull(read(project, manifest) ?? '')).data ?? {};
  return (typeof bin === 'string' ? [bin] : Object.values(bin)).map((path) => join(dirname(manifest), path));
}

/**
 * Returns the files whose contents decide the result of a script that only installs dependencies, relative to the root.
 * Returns null if the script may copy or compile sources, so that its result must not be used again.
 */
export function inputsOfPreparation(script: string, project: Project): Inputs {
  const inputs = script.split(/&&|\n/).map((command) => inputsOfCommand(command.trim(), project));
  // An editable installation without its own virtual environment is not reused, because another checkout may since have
  // replaced it in the shared environment.
  if (/ (?:-e|--editable) /.test(script) && !/venv|virtualenv/.test(script)) return null;
  return together([named(project, LOCK_FILE), ...inputs]);
}

/**
 * Separates the leading commands that only install dependencies from the rest of a script. Returns null unless the
 * script has both, and they can safely run apart.
 */
export function dividePreparation(
  script: string,
  project: Project,
): { readonly install: string; readonly rest: string } | null {
  const commands = script.split('&&');
  if (/[;|&\n]/.test(commands.join(''))) return null;
  const end = commands.findIndex(
    (_, at) => inputsOfPreparation(commands.slice(0, at + 1).join('&&'), project) === null,
  );
  // The rest may run on another machine, so it must not need what was installed into the system.
  if (end <= 0 || /corepack|--with-deps/.test(script) || (/\bpip/.test(script) && !/venv|virtualenv/.test(script)))
    return null;
  const activating = commands.slice(0, end).filter((command) => /^\s*(?:\.|source) /.test(command));
  return {
    install: commands.slice(0, end).join('&&').trim(),
    rest: [...activating, ...commands.slice(end)].join('&&').trim(),
  };
}

function inputsOfCommand(command: string, project: Project): Inputs {
  if (command === '') return [];
  const unquoted = command.replaceAll(/'[^']*'|"[^"$`\\]*"/g, '');
  if (SHELL_SYNTAX.test(unquoted) || /['"]/.test(unquoted)) return null;
  const [program = '', ...args] = split(command);
  if (program.includes('/') && !/\/bin\/[^/]+$|^\.\/mvnw$/.test(program)) return null;
  const line = [basename(program), ...args].join(' ');
  if (WITHOUT_INPUTS.test(line)) return [];
  if (NODE_INSTALL.test(line)) return buildsPackages(project, args) ? null : [];
  if (PROJECT_INSTALL.test(line))
    return together(named(project, /^pyproject\.toml$/).map((path) => editableInputs(dirname(path), project)));
  return PIP_INSTALL.test(line) ? pipInputs(args.slice(args.indexOf('install') + 1), project.cwd, project, []) : null;
}

function buildsPackages(project: Project, args: readonly string[]): boolean {
  const texts = named(project, /^(?:package\.json|pnpm-workspace\.yaml|\.npmrc)$/).map(
    (path) => read(project, path) ?? '',
  );
  const hasScripts = texts.some((text) => INSTALL_SCRIPT.test(text)) || named(project, /^binding\.gyp$/).length > 0;
  return texts.some((text) => COPIED_PACKAGE.test(text)) || (hasScripts && !args.includes('--ignore-scripts'));
}

/**
 * Returns the files that `pip install` reads with these arguments.
 * @param from the folder of the file that has these arguments
 * @param seen the files that include that file
 */
function pipInputs(args: readonly string[], from: string, project: Project, seen: readonly string[]): Inputs {
  const inputs: Inputs[] = [];
  for (const rest = [...args]; rest.length > 0;) {
    const word = rest.shift() ?? '';
    if (/^(?:-[rc]|--requirement|--constraint)$/.test(word))
      inputs.push(requirementInputs(join(from, rest.shift() ?? ''), project, seen));
    else if (/^(?:-e|--editable)$/.test(word))
      inputs.push(editableInputs(join(project.cwd, (rest.shift() ?? '').replace(/\[.*/, '')), project));
    else if (ARCHIVE.test(word) || (!PIP_FLAG.test(word) && !FROM_INDEX.test(word))) return null;
  }
  return together(inputs);
}

function requirementInputs(path: string, project: Project, seen: readonly string[]): Inputs {
  const text = seen.includes(path) ? null : read(project, path);
  if (text === null) return null;
  const lines = text.split('\n').map((line) => line.replace(/(?:^|\s)#.*|\\\s*$/, '').trim());
  const args = lines.filter(Boolean).flatMap((line) => (line.startsWith('-') ? line.split(/\s+/) : [line]));
  return together([[path], pipInputs(args, dirname(path), project, [...seen, path])]);
}

function editableInputs(folder: string, project: Project): Inputs {
  const text = read(project, join(folder, 'pyproject.toml'));
  const hasSetup = ['setup.py', 'setup.cfg'].some((name) => read(project, join(folder, name)) !== null);
  if (text === null || hasSetup || BUILDS.test(text)) return null;
  return PLAIN_BACKEND.test(text) || !text.includes('build-backend') ? [] : null;
}

function together(inputs: readonly Inputs[]): Inputs {
  return inputs.includes(null) ? null : inputs.flatMap((some) => some ?? []);
}

function named({ sources }: Project, name: RegExp): readonly string[] {
  return sources.filter(({ kind, path }) => kind === 'file' && name.test(basename(path))).map(({ path }) => path);
}

function read({ sources }: Project, path: string): string | null {
  const wanted = normalize(path);
  const entry = sources.find((one) => one.path === wanted);
  return entry?.kind === 'file' ? readFileSync(entry.source, 'utf8') : null;
}
