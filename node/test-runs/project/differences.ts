import { existsSync, readFileSync } from 'node:fs';
import { basename, delimiter, join, relative } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';
import { nameSome } from '../results/describe-case.ts';
import { editableReferences, namedIn } from './corrections.ts';
import { mayUse, uses } from './languages.ts';
import { foldersFrom, isMissing, isWithin } from './places.ts';
import { type ProjectFiles, type ProjectRequest } from './project-files.ts';
import { environmentsInUse } from './python-environments.ts';
import { missingNames } from './variables.ts';

/** Explains what the user's shell has and workers lack. */

const TEST_CODE = /(?:test|spec)[^.]*(?:\.\w+)*\.(?:py|[cm]?[jt]sx?|go|rs|java|kt|cc|cpp|sh|rb)$|(?:^|\/)t\/[^/]+$/i;
const CONFIGURATION =
  /(?:^|\/)(?:[^/]*\.config\.[cm]?[jt]s|[^/]*settings[^/]*\.py|noxfile\.py|Makefile|tox\.ini|pom\.xml|[^/]*\.gradle(?:\.kts)?)$/;
/** Frameworks and their plugins read these without being asked. */
const READ_UNASKED = /^(?:\.env(?:\.test)?(?:\.local)?|conftest\.py|pytest\.ini|go\.work)$/;
const TEST_FILE = /^(?:test_.*\.py|.*_test\.(?:py|go)|.*\.(?:test|spec)\.[cm]?[jt]sx?)$/;
const REPORT_FLAG = /^--(?:junit-?xml|html|report-log|json-report|outputFile|cov-report=(?:xml|html|json|lcov))\b/;
const VARIABLE =
  /(?:\benv\.|\benv:|\$[{(]?|(?:env|environ|Env|Variable|var|var_os|env!)(?:\.get)?\s*[([]\s*(?:named\s*=\s*)?["'`])(\w+)|["'](\w+)["'] (?:not )?in (?:os\.)?environ|\{([\w\s,]{1,200})\}\s*=\s*process\.env/g;
const NOT_FOUND =
  /no such file|ENOENT|not found|NotFound|cannot find|can't open|could not (?:find|resolve)|failed to (?:load|resolve)|no module named|does not exist/i;
const NO_REGISTRY =
  /name resolution|ENOTFOUND|EAI_AGAIN|no such host|could not resolve host|no matching distribution|certificate.verify|\bE40[134]\b/i;
const OF_REGISTRIES = /PROXY$|INDEX|REGISTRY|CA_BUNDLE|CA_CERTS|^(?:SSL_CERT_|GOPRIVATE$|NPM_TOKEN$)/i;
const NEEDS_GIT = /not a git repository|setuptools.scm was unable|InvalidGitRepository/i;

/** The differences that can change a result without any sign, to be shown before the run. */
export function noticesOf(request: ProjectRequest, files: ProjectFiles): readonly string[] {
  const above = about(
    settingsAbove(request),
    (list) => `workers do not get ${list}; add --root with a folder that contains it`,
  );
  const { root, command, workers, site } = request;
  const scripts = [...command, workers.setup, site === 'local' ? '' : workers.prepare?.script].join(' ');
  const original = root !== '/' && namedIn(scripts)({ source: root }) ? [root] : [];
  const everywhere = [
    ...above,
    ...about(original, (path) => `a command names ${path}, of which workers have only copies; use relative paths`),
    ...(request.framework.name === 'command' ? [] : commandNotices(command)),
  ];
  if (site === 'local') return everywhere;
  const { tests, settings } = readCode(files);
  const isNamed = (path: string): boolean => new RegExp(`["'\`/]${RegExp.escape(basename(path))}["'\`/]`).test(tests);
  const isRebuilt = (path: string): boolean => /^(?:node_modules|target|build|\.?venv)$/.test(basename(path));
  const kindOf = (path: string): 'tests' | 'needed' | 'other' | 'none' => {
    if (TEST_FILE.test(basename(path))) return 'tests';
    if (isRebuilt(path) || request.framework.generated?.includes(fromCommand(files, [path])[0] ?? '')) return 'none';
    if (READ_UNASKED.test(basename(path)) || isNamed(path)) return 'needed';
    // A test may find files by a pattern, and pass if there are none.
    return path === '.git' ? 'none' : 'other';
  };
  const omitted = Object.groupBy([...files.omitted, ...gitFolder(files)], kindOf);
  const aboutFiles = (paths: readonly string[] | undefined, describe: (list: string) => string): readonly string[] =>
    about(fromCommand(files, paths ?? []), (list) => `${describe(list)}; add --include PATH`);
  return [
    ...aboutFiles(omitted.tests, (list) => `the tests in ${list} do not run, because git ignores them`),
    ...aboutFiles(omitted.needed, (list) => `the tests may read ${list}, which workers do not get`),
    ...aboutFiles(omitted.other, (list) => `tests that search for files do not find ${list}, which git ignores`),
    ...everywhere,
    ...environmentNotices(request, files, `${tests}\n${settings}`),
  ];
}

/** The likely causes of a failure. @param output what the failed tests or steps have printed */
export function hintsFor(request: ProjectRequest, files: ProjectFiles, output: string): readonly string[] {
  if (request.site === 'local') return [];
  const lines = output
    .split('\n')
    .filter((line) => NOT_FOUND.test(line))
    .join('\n');
  const isMentioned = (path: string): boolean =>
    new RegExp(`(?<![\\w-])${RegExp.escape(basename(path).replace(/(?<=.)\.\w+$/, ''))}(?![\\w-])`).test(lines);
  const paths = [
    ...files.omitted.filter(isMentioned),
    ...files.caches.filter((path) => lines.includes(path)),
    ...(NEEDS_GIT.test(output) ? gitFolder(files) : []),
  ];
  const lacksModule = /no module named/i.test(lines) && files.corrections.environments.length === 0;
  const programs = [...lines.matchAll(/([\w.+-]{1,64}): (?:command )?not found/g)];
  const present = [...Object.keys(files.env), ...files.unlisted.names, ...(request.workers.secrets ?? [])];
  const registries = missingNames(request.env, present).filter((name) => OF_REGISTRIES.test(name));
  const here = (request.env['PATH'] ?? '').split(delimiter);
  const installed = programs.flatMap(([, name = '']) => here.map((bin) => join(bin, name)).find(existsSync) ?? []);
  return [
    ...about(
      fromCommand(files, paths),
      (list) => `workers do not get ${list}; if the tests need that, add --include PATH`,
    ),
    ...about(
      installed,
      (list) =>
        `workers have the programs of their machines, not ${list}; use --image or --prepare, or --env PATH if they have the same folders`,
    ),
    ...(NO_REGISTRY.test(output)
      ? [
          `workers do not have your settings for registries and proxies, such as ${nameSome([...registries, 'files in HOME'])}; add --env NAME or --secret NAME`,
        ]
      : []),
    ...(lacksModule
      ? ['workers use the Python of their machines; activate a virtual environment, or create one with --prepare']
      : []),
  ];
}

/** What means something else for each batch than for the whole command. */
function commandNotices(command: readonly string[]): readonly string[] {
  return [
    ...(command[0] === 'timeout' ? ['timeout limits each batch; put it before quorate to limit the whole run'] : []),
    ...about(
      command.filter((word) => REPORT_FLAG.test(word)),
      (list) => `${list} writes no file; use --junit FILE, or the reports and coverage in the folder of the results`,
    ),
  ];
}

function environmentNotices(request: ProjectRequest, files: ProjectFiles, code: string): readonly string[] {
  const { env, command, framework, workers } = request;
  const read = new Set(code.matchAll(VARIABLE).flatMap(([, a, b, c]) => (a ?? b ?? c ?? '').split(/\W+/)));
  const present = [...Object.keys(files.env), ...files.unlisted.names, ...(workers.secrets ?? []), 'VIRTUAL_ENV'];
  const isJava = uses(framework, 'java');
  const matters = (name: string): boolean =>
    read.has(name) || (files.withheld.includes(name) && isJava === /JAVA|MAVEN|GRADLE/.test(name));
  const { places, environments } = files.corrections;
  const imported = [
    ...environments.flatMap(({ source }) => editableReferences(source).match(/^\/.*|(?<=': ')\/[^']*/gm) ?? []),
    ...[files.env['PYTHONPATH'], files.env['NODE_PATH']].flatMap((list) => list?.split(delimiter) ?? []),
  ];
  const usesPython = mayUse(framework, 'python') && environments.length === 0;
  const unused = [
    ...(workers.image === undefined ? [] : environmentsInUse(request, command, env)),
    ...(env['CONDA_PREFIX'] ? [env['CONDA_PREFIX']] : []),
  ];
  const script = workers.prepare?.script ?? '';
  const installsGlobally =
    environments.length === 0 &&
    /\bpip[\d.]* install/.test(script) &&
    !/venv|virtualenv|activate|--(?:user|target|prefix)| -t /.test(script);
  return [
    ...about(
      missingNames(env, present).filter(matters),
      (list) =>
        `workers do not get ${list} from your shell, which may change the result; add --env NAME or --secret NAME`,
    ),
    ...about(
      imported.filter((path) => isMissing(places, path)),
      (list) =>
        `modules are imported from ${list}, which workers do not get; add --root with a folder that contains it, or use --prepare`,
    ),
    ...about(
      usesPython && script === '' ? unused : [],
      (list) => `workers do not use the environment ${list}; install its packages with --prepare or in --image`,
    ),
    ...(installsGlobally
      ? [
          'workers do not get what --prepare installs into the Python of its machine; create a virtual environment in it, or add --user to pip',
        ]
      : []),
  ];
}

/** What the framework finds by looking upwards from the root. */
function settingsAbove({ root, framework, workers }: ProjectRequest): readonly string[] {
  const lacks = (names: readonly string[]): boolean => !names.some((name) => existsSync(join(root, name)));
  const names = [
    ...(framework.name.includes('pytest') && lacks(['pytest.ini', 'pyproject.toml', 'tox.ini', 'setup.cfg'])
      ? ['pytest.ini', 'pyproject.toml', 'tox.ini']
      : []),
    ...(framework.installed?.includes('node_modules') && workers.prepare === undefined && lacks(['node_modules'])
      ? ['node_modules']
      : []),
    ...(uses(framework, 'go') ? ['go.work'] : []),
  ];
  return foldersFrom(root)
    .slice(1)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .filter(existsSync);
}

function readCode({ sources, cwd }: ProjectFiles): { readonly tests: string; readonly settings: string } {
  let room: number = LIMITS.testScannedBytes;
  const read = (pattern: RegExp): string =>
    sources
      .filter(
        ({ path }) =>
          (isWithin(path, cwd) || isWithin(cwd, path.slice(0, -basename(path).length - 1))) && pattern.test(path),
      )
      .map((entry) =>
        entry.kind === 'file' && entry.size <= room && (room -= entry.size) >= 0
          ? readFileSync(entry.source, 'latin1')
          : '',
      )
      .join('\n');
  return { settings: read(CONFIGURATION), tests: read(TEST_CODE) };
}

function gitFolder({ root, sources }: ProjectFiles): readonly string[] {
  return existsSync(join(root, '.git')) && !sources.some(({ path }) => path === '.git') ? ['.git'] : [];
}

/** As `--include` needs them. */
function fromCommand({ cwd }: ProjectFiles, paths: readonly string[]): readonly string[] {
  return paths.map((path) => relative(`/${cwd}`, `/${path}`));
}

function about(names: readonly string[], describe: (list: string) => string): readonly string[] {
  return names.length === 0 ? [] : [describe(nameSome(names))];
}
