import { existsSync } from 'node:fs';
import { delimiter, dirname, join, relative } from 'node:path';
import { isListedCheckout } from '../../../../node/client/folder-repository.ts';
import { nameSome } from '../results/describe-case.ts';
import { editableReferences, folderMentionedIn } from './corrections.ts';
import { frameworkMayUse, frameworkUses } from './languages.ts';
import { foldersFrom, isMissingOnWorkers } from './copied-folders.ts';
import type { ProjectFiles, ProjectFilesRequest } from './project-files.ts';
import { environmentsInUse } from './python-environments.ts';
import { withheldVariables } from './withheld.ts';

/** Notices on how workers differ from the user's shell. None of them affects the result of a run. */

const REPORT_FLAG = /^--(?:junit-?xml|html|report-log|json-report|outputFile|cov-report=(?:xml|html|json|lcov))\b/;
/** Matches what builds and installers leave, which is not worth a notice. */
const GENERATED =
  /(?:^|\/)(?:dist|build|lib|out|coverage|vendor|\.husky|[^/]*\.egg-info)\/|lock(?:\.json|\.yaml)?$|\.(?:s?o|a|d|map)$/;

/** Returns notices on the differences that can silently change a result. They are shown before the run. */
export function noticesBeforeRun(request: ProjectFilesRequest, files: ProjectFiles): readonly string[] {
  const above = about(
    settingsAbove(request),
    (list) => `workers do not get ${list}; add --root with a folder that contains it`,
  );
  const { root, command, workers, site } = request;
  const scripts = [...command, workers.setup, site === 'local' ? '' : workers.prepare?.script].join(' ');
  const original = root !== '/' && folderMentionedIn(scripts)({ source: root }) ? [root] : [];
  const everywhere = [
    ...above,
    ...about(
      isOutsideOfListedCheckout(request) ? [root] : [],
      (path) => `workers get only ${path}, which is not in the job's checkout; add --root to copy a folder above it`,
    ),
    ...about(original, (path) => `a command names ${path}, of which workers have only copies; use relative paths`),
    ...(request.framework.name === 'command' ? [] : commandNotices(command)),
  ];
  if (site === 'local') return everywhere;
  return [...everywhere, ...uploadNotices(request, files), ...environmentNotices(request, files)];
}

/** Names the ignored paths that are uploaded without being asked for, as not every private file looks like a secret. */
function uploadNotices({ framework, workers }: ProjectFilesRequest, files: ProjectFiles): readonly string[] {
  const { sources, ignored, cwd } = files;
  const asked = [...(workers.include ?? []), ...(framework.installed ?? [])].map((path) => join(cwd, path, '.'));
  const sent = sources
    .filter(({ path }) => ignored.has(path) && !ignored.has(dirname(path)) && !asked.includes(path))
    .map(({ path, kind }) => (kind === 'directory' ? `${path}/` : path))
    .filter((path) => !GENERATED.test(path));
  return about(sent, (list) => `uploading what git ignores: ${list}`);
}

/**
 * Returns hints about the variables, files and programs that the output names and that only this machine has.
 * @param output what failed tests or steps have printed, and the reasons of skips
 */
export function hintsFor(request: ProjectFilesRequest, files: ProjectFiles, output: string): readonly string[] {
  const { env, site } = request;
  const isNamed = (variable: string): boolean => new RegExp(`\\b${variable}\\b`).test(output);
  const lines = output.split('\n').filter((line) => /no such file|not found/i.test(line));
  const programs =
    site === 'local' ? [] : lines.flatMap((line) => /([\w.+-]{1,64}): (?:command )?not found/.exec(line)?.[1] ?? []);
  const here = (env['PATH'] ?? '').split(delimiter);
  return [
    ...about(
      withheldVariables({ ...request, files }).filter(isNamed),
      (list) => `the output names ${list}, which only your shell has; add --env NAME or --secret NAME`,
    ),
    ...about(
      rebuiltPaths(files).filter((path) => lines.some((line) => line.includes(`${path}/`))),
      (list) => `workers do not get ${list} without --include PATH`,
    ),
    ...about(
      /(?:EACCES|Permission denied).{0,500}(node_modules|site-packages)/.exec(output)?.slice(1) ?? [],
      (name) => `the files in ${name} are read-only; with --setup true, workers get writable copies`,
    ),
    ...about(
      programs.flatMap((name) => here.map((bin) => join(bin, name)).find(existsSync) ?? []),
      (list) =>
        `workers have the programs of their machines, not ${list}; use --image or --prepare, or --env PATH if they have the same folders (sandboxes need their node's --sandbox-path)`,
    ),
  ];
}

/** Returns notices on the words of a command that mean something else for each batch than for the whole run. */
function commandNotices(command: readonly string[]): readonly string[] {
  return [
    ...(command[0] === 'timeout' ? ['timeout limits each batch; put it before quorate to limit the whole run'] : []),
    ...about(
      command.filter((word) => REPORT_FLAG.test(word)),
      (list) => `${list} writes no file; use --junit FILE, or the reports and coverage in the folder of the results`,
    ),
  ];
}

function environmentNotices(request: ProjectFilesRequest, files: ProjectFiles): readonly string[] {
  const { env, command, framework, workers } = request;
  const { places, environments } = files.corrections;
  const imported = [
    ...environments.flatMap(({ source }) => editableReferences(source).match(/^\/.*|(?<=': ')\/[^']*/gm) ?? []),
    ...[files.env['PYTHONPATH'], files.env['NODE_PATH']].flatMap((list) => list?.split(delimiter) ?? []),
  ];
  const usesPython = frameworkMayUse(framework, 'python') && environments.length === 0;
  const unused = [
    ...(workers.image === undefined ? [] : environmentsInUse(request, command, env)),
    ...(env['CONDA_PREFIX'] ? [env['CONDA_PREFIX']] : []),
  ];
  const ofMachine = [...new Set(framework.launchers?.flatMap(({ name, question }) => (question === null ? name : [])))];
  const script = workers.prepare?.script ?? '';
  const installsGlobally =
    environments.length === 0 &&
    /\bpip[\d.]* install/.test(script) &&
    !/venv|virtualenv|activate|--(?:user|target|prefix)| -t /.test(script);
  return [
    ...about(
      imported.filter((path) => isMissingOnWorkers(places, path)),
      (list) =>
        `modules are imported from ${list}, which workers do not get; add --root with a folder that contains it, or use --prepare`,
    ),
    ...about(
      usesPython && script === '' ? unused : [],
      (list) => `workers do not use the environment ${list}; install its packages with --prepare or in --image`,
    ),
    ...about(
      script === '' && workers.image === undefined ? ofMachine : [],
      (name) =>
        `${name} uses the environments of each worker's machine, not yours; create one with --prepare, or use --image`,
    ),
    ...(installsGlobally
      ? [
          'workers do not get what --prepare installs into the Python of its machine; create a virtual environment in it, or add --user to pip',
        ]
      : []),
  ];
}

/** Returns the files above the root that the framework would find by looking upwards, and that workers do not get. */
function settingsAbove({ root, framework, workers }: ProjectFilesRequest): readonly string[] {
  const lacks = (names: readonly string[]): boolean => !names.some((name) => existsSync(join(root, name)));
  const names = [
    ...(framework.name.includes('pytest') && lacks(['pytest.ini', 'pyproject.toml', 'tox.ini', 'setup.cfg'])
      ? ['pytest.ini', 'pyproject.toml', 'tox.ini']
      : []),
    ...(frameworkUses(framework, 'node') && workers.prepare === undefined && lacks(['node_modules'])
      ? ['node_modules']
      : []),
    ...(frameworkUses(framework, 'go') ? ['go.work'] : []),
  ];
  return foldersFrom(root)
    .slice(1)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .filter(existsSync);
}

/** A job that lists its inputs may lack `.git`, so a copy of its checkout has nothing that marks its root. */
function isOutsideOfListedCheckout({ root, env: { CI_PROJECT_DIR: checkout } }: ProjectFilesRequest): boolean {
  if (checkout === undefined || !isListedCheckout(checkout)) return false;
  return !foldersFrom(root).some(isListedCheckout) && !existsSync(join(root, '.git'));
}

/** Returns the paths that workers must rebuild, relative to the folder of the command, as `--include` needs them. */
function rebuiltPaths({ cwd, omitted }: ProjectFiles): readonly string[] {
  return omitted.filter(({ reason }) => reason === 'rebuilt').map(({ path }) => relative(`/${cwd}`, `/${path}`));
}

/** Returns one notice about these names, or none if there are no names. */
function about(names: readonly string[], describe: (list: string) => string): readonly string[] {
  return names.length === 0 ? [] : [describe(nameSome(names))];
}
