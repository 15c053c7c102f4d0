import { existsSync } from 'node:fs';
import { basename, delimiter, dirname, join, relative } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';
import type { CaseReport } from '../../../src/testing/report.ts';
import { readTextOrEmpty } from '../../platform/fs/files.ts';
import { nameSome } from '../results/describe-case.ts';
import { editableReferences, namedIn } from './corrections.ts';
import { listFolder, type Omitted, TEST_FILE, TEST_FOLDER, walk } from './ignored-files.ts';
import { mayUse, uses } from './languages.ts';
import { foldersFrom, isMissing, isWithin } from './places.ts';
import type { ProjectFiles, ProjectRequest } from './project-files.ts';
import { environmentsInUse } from './python-environments.ts';
import { certificateExports, missingNames } from './variables.ts';
import { expectUnneeded, withoutUnneeded } from './withheld-paths.ts';

/** Explains what the user's shell has and workers lack. */

const TEST_CODE = /(?:test|spec)[^.]*(?:\.\w+)*\.(?:py|[cm]?[jt]sx?|go|rs|java|kt|cc|cpp|sh|rb)$|(?:^|\/)t\/[^/]+$/i;
const CONFIGURATION =
  /(?:^|\/)(?:[^/]*\.config\.[cm]?[jt]s|[^/]*settings[^/]*\.py|noxfile\.py|Makefile|tox\.ini|pom\.xml|[^/]*\.gradle(?:\.kts)?)$/;
const TEST_CONFIGURATION = /(?:^|\/)(?:(?:jest|playwright|vite)\.config\.[cm]?[jt]s|noxfile\.py)$/;
const OF_LIBRARY = /(?:^|\/)(?:vendor|third[-_]party|_deps|pkg\/mod|\.cargo|\.cache)\//;
const NOT_SHELL = /\.(?:py|[cm]?[jt]sx?|go|rs|java|kt|cc|cpp|rb)$/;
const NO_READ = /\$|(?:set|del|stub|put)env|(?:set|remove)_var|\benv(?:iron)?(?:\.\w+|\[["']\w+["']\]) ?=(?!=)/gi;
const OWN_FILE = /^(?!.*(?:node_modules|site-packages|\.git)\/).*(?<!ignore|\.md)$/;
/** A name such as `.env`, or a tool that loads these files without being told to. */
const LOADS_ENV = /(?<!\w)\.env|dotenv|env[-_]?file|read_env|decouple|pipenv|VITE_|loadEnv|next\/(?:jest|env)|\bbun\b/i;
const LISTS_FILES = /\br?glob\b|globSync|(?:list|iter|scan|read_?)dir|\bwalk(?:dir)?\(|listFiles|Files\.list/i;
const REPORT_FLAG = /^--(?:junit-?xml|html|report-log|json-report|outputFile|cov-report=(?:xml|html|json|lcov))\b/;
const VARIABLE =
  /(?:\benv\.|\benv:|\$[{(]?|(?:env|environ|Env|Variable|var|var_os|env!)(?:\.get)?\s*[([]\s*(?:named\s*=\s*)?["'`])(\w+)|["'](\w+)["'] (?:not )?in (?:os\.)?environ|\{([\w\s,]{1,200})\}\s*=\s*process\.env/g;
/** The credentials and the state of package managers, shells and bundlers, which tests do not read. */
const OF_TOOLS = /(?:^|\/)\.(?:npmrc|pypirc|git-credentials|\w*history|direnv|next|nuxt|angular|parcel-cache)(?:\/|$)/;
/** Where CI jobs keep the downloads of package managers. */
const PACKAGE_CACHE =
  /(?:^|\/)(?:\.(?:npm|yarn|pnpm-store|m2|cargo|rustup|go|terraform|s?ccache|(?:pip|uv|npm|yarn|go)[-_]?cache)|pkg\/mod|\.cache\/(?:pip|uv|pypoetry|pre-commit|go-build|yarn))(?:\/|$)/;
const SKIPS = /skip|\b(?:runIf|assume\w+|EnabledIf\w*)\b/i;
const SKIP_CALL = /\b(?:skip|runIf|assume|EnabledIf)\w*\(/i;
const UPPER_CASE = /\b[A-Z][A-Z\d_]+\b/g;
/** What builds and installers leave, and so is not worth a notice. */
const GENERATED =
  /(?:^|\/)(?:dist|build|lib|out|coverage|vendor|\.husky|[^/]*\.egg-info)\/|lock(?:\.json|\.yaml)?$|\.(?:s?o|a|d|map)$/;

/** @throws UsageError unless the user has decided about each secret or large path that the project may read */
export function expectAllTests(request: ProjectRequest, files: ProjectFiles): void {
  const isOfTools = (path: string): boolean => OF_TOOLS.test(path) || PACKAGE_CACHE.test(path);
  const paths = files.omitted
    .filter(({ path, reason }) => reason !== 'rebuilt' && !isOfTools(path) && !isReplaced(path, request, files))
    .map(({ path }) => path)
    .filter((path) => {
      const inside = listFolder(join(files.root, path));
      return inside.length === 0 || !inside.every(({ name }) => isOfTools(join(path, name)));
    });
  const undecided = withoutUnneeded(files, paths);
  if (undecided.length === 0) return;
  const listsFiles = readCode(files, TEST_CODE).some((text) => LISTS_FILES.test(text));
  const isTest = ({ path }: { readonly path: string }): boolean => TEST_FILE.test(path) || TEST_FOLDER.test(path);
  const unnamed = listsFiles ? [] : unnamedAmong(undecided, request, files);
  const mayBeRead = (path: string): boolean =>
    !unnamed.includes(path) || isTest({ path }) || walk(files.root, path).take(LIMITS.treeEntries).some(isTest);
  expectUnneeded(files, undecided.filter(mayBeRead), 'ignored, and large or likely secret');
}

/** Those of the paths that neither the command nor a file of the project mentions. */
function unnamedAmong(paths: readonly string[], { command }: ProjectRequest, files: ProjectFiles): readonly string[] {
  let unnamed = paths.map((path) => {
    const names = path.split('/').map((name) => new RegExp(`(?<!\\w)${RegExp.escape(name)}(?!\\w)`));
    return { path, signs: path.includes('.env') ? [...names, LOADS_ENV] : names };
  });
  for (const texts of [[command.join(' ')], readCode({ ...files, cwd: '' }, OWN_FILE)])
    for (const text of texts) {
      unnamed = unnamed.filter(({ signs }) => !signs.some((sign) => sign.test(text)));
      if (unnamed.length === 0) return [];
    }
  return unnamed.map(({ path }) => path);
}

/** Whether the path is a file of variables that workers all get in another way. */
function isReplaced(path: string, { workers }: ProjectRequest, files: ProjectFiles): boolean {
  const given = new Set([...Object.keys(files.env), ...files.unlisted.names, ...(workers.secrets ?? [])]);
  const lines = basename(path).includes('.env') ? readTextOrEmpty(join(files.root, path)).split('\n') : [];
  const settings = lines.filter((line) => /^\s*[^\s#]/.test(line));
  return settings.length > 0 && settings.every((line) => given.has(/(\w+) ?=/.exec(line)?.[1] ?? ''));
}

/** Why these cases do not show that the command passes. A test that is never defined leaves no trace in them. */
export function doubtsAbout(cases: readonly CaseReport[], request: ProjectRequest, files: ProjectFiles): string[] {
  const { unknownSteps = [] } = request.framework;
  const skipped = cases.filter((one) => one.verdict === 'skipped' && isSelected(one, request));
  // A command that reports no cases does not report its skips either.
  const mayHaveSkips = (): boolean =>
    skipped.length > 0 ||
    (cases.some(({ test, suite, name }) => suite === test && test.endsWith(name)) &&
      readCode(files, TEST_CODE).some((text) => SKIPS.test(text)));
  const variables = (): string[] => [
    ...variablesOfTests(files),
    ...(mayHaveSkips() ? namedBySkips(skipped, files) : []),
  ];
  return [
    ...about(
      request.site === 'local' ? [] : missingAmong(variables(), request, files),
      (list) => `${list} from your shell; add --env NAME or --secret NAME, or unset it`,
    ),
    ...about(
      unknownSteps.length > 0 && mayHaveSkips() ? unknownSteps : [],
      (list) => `a service that ${list} starts; move that to --setup, or to --prepare if it only writes files`,
    ),
  ].map((text) => `the run does not pass, because tests may have been skipped for lack of ${text}`);
}

/** Those that the project's own tests read. Outside of a shell, `$NAME` is only text. */
function variablesOfTests(files: ProjectFiles): readonly string[] {
  const sources = files.sources.filter(
    ({ path }) => !OF_LIBRARY.test(path) && (TEST_CODE.test(path) || TEST_CONFIGURATION.test(path)),
  );
  const { shell = [], other = [] } = Object.groupBy(sources, ({ path }) => (NOT_SHELL.test(path) ? 'other' : 'shell'));
  const read = (some: typeof sources): IteratorObject<string> => readCode({ ...files, sources: some }, OWN_FILE);
  return [
    ...read(shell).flatMap(variablesIn),
    ...read(other).flatMap((text) => variablesIn(text.replaceAll(NO_READ, ' '))),
  ];
}

/** A helper may read a variable, or compute its name. Then only the condition or the reason of a skip shows it. */
function namedBySkips(skipped: readonly CaseReport[], files: ProjectFiles): readonly string[] {
  const sources = files.sources.filter(({ path }) => !OF_LIBRARY.test(path) && OWN_FILE.test(path));
  const lines = readCode({ ...files, sources }, TEST_CODE).flatMap((text) => text.split('\n'));
  const reasons = skipped.flatMap(({ attempts }) =>
    attempts.flatMap(({ message = '', output = '' }) => [message, output]),
  );
  return [...reasons, ...lines.filter((line) => SKIP_CALL.test(line))].flatMap((text) => text.match(UPPER_CASE) ?? []);
}

/** jest and vitest report the cases that `-t` leaves out as skipped. It may not apply to a labelled part of a script. */
function isSelected({ test, name }: CaseReport, { command, framework }: ProjectRequest): boolean {
  const args = command.slice(command.findLastIndex((word) => /^(?:jest|vitest|p?npm|yarn)$/.test(basename(word))));
  const pattern = args.findLast((_, at) => args[at - 1] === '-t');
  if (pattern === undefined || !/^(?:jest|vitest)$/.test(framework.name) || test?.startsWith('[')) return true;
  const spellings = [name, name.replace(/ \(\d+\)$/, '')].flatMap((one) => [one, one.replaceAll(' > ', ' ')]);
  return [pattern, pattern.replaceAll(' > ', ' ')].some((text) => spellings.some((one) => RegExp(text, 'i').test(one)));
}

/** The differences that can change a result without any sign, to be shown before the run. */
export function noticesOf(request: ProjectRequest, files: ProjectFiles): readonly string[] {
  const above = about(
    settingsAbove(request),
    (list) => `workers do not get ${list}; add --root with a folder that contains it`,
  );
  const { root, command, workers, site } = request;
  const scripts = [...command, workers.setup, site === 'local' ? '' : workers.prepare?.script].join(' ');
  const original = root !== '/' && namedIn(scripts)({ source: root }) ? [root] : [];
  const withheld = [...omittedFor(files, 'secret'), ...omittedFor(files, 'large')];
  const everywhere = [
    ...above,
    ...about(withheld, (list) => `workers do not get ${list} (likely secrets or large) without --include PATH`),
    ...about(original, (path) => `a command names ${path}, of which workers have only copies; use relative paths`),
    ...(request.framework.name === 'command' ? [] : commandNotices(command)),
  ];
  if (site === 'local') return everywhere;
  return [...everywhere, ...uploadNotices(request, files), ...environmentNotices(request, files)];
}

/** Not every private file looks like a secret, so this names the ignored paths that the user has not asked for. */
function uploadNotices({ framework, workers }: ProjectRequest, files: ProjectFiles): readonly string[] {
  const { sources, ignored, cwd } = files;
  const asked = [...(workers.include ?? []), ...(framework.installed ?? [])].map((path) => join(cwd, path, '.'));
  const sent = sources
    .filter(({ path }) => ignored.has(path) && !ignored.has(dirname(path)) && !asked.includes(path))
    .map(({ path, kind }) => (kind === 'directory' ? `${path}/` : path))
    .filter((path) => !GENERATED.test(path));
  return about(sent, (list) => `uploading what git ignores: ${list}`);
}

/** What a failure reports as missing, and this machine has. @param output what the failed tests or steps have printed */
export function hintsFor({ env, site }: ProjectRequest, files: ProjectFiles, output: string): readonly string[] {
  const lines = output.split('\n').filter((line) => /no such file|not found/i.test(line));
  const programs =
    site === 'local' ? [] : lines.flatMap((line) => /([\w.+-]{1,64}): (?:command )?not found/.exec(line)?.[1] ?? []);
  const here = (env['PATH'] ?? '').split(delimiter);
  return [
    ...about(
      omittedFor(files, 'rebuilt').filter((path) => lines.some((line) => line.includes(`${path}/`))),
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

function variablesIn(code: string): readonly string[] {
  return [...code.matchAll(VARIABLE)].flatMap(([, a, b, c]) => (a ?? b ?? c ?? '').split(/\W+/));
}

/** Those of the variables that the user's shell has and workers lack. */
function missingAmong(names: readonly string[], { env, workers }: ProjectRequest, files: ProjectFiles): string[] {
  const present = [...Object.keys(files.env), ...files.unlisted.names, ...(workers.secrets ?? []), 'VIRTUAL_ENV'];
  const isExported = (name: string): boolean => certificateExports({ [name]: env[name] }).length > 0;
  return missingNames(env, present).filter((name) => names.includes(name) && !isExported(name));
}

function environmentNotices(request: ProjectRequest, files: ProjectFiles): readonly string[] {
  const named = [CONFIGURATION, TEST_CODE].values().flatMap((pattern) => readCode(files, pattern).flatMap(variablesIn));
  const { env, command, framework, workers } = request;
  const settings = files.withheld.filter((name) => uses(framework, 'java') === /JAVA|MAVEN|GRADLE/.test(name));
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
      missingAmong([...named, ...settings], request, files),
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
    ...(uses(framework, 'node') && workers.prepare === undefined && lacks(['node_modules']) ? ['node_modules'] : []),
    ...(uses(framework, 'go') ? ['go.work'] : []),
  ];
  return foldersFrom(root)
    .slice(1)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .filter(existsSync);
}

/** Reads one file at a time, so that a large project is searched completely. */
function readCode({ sources, cwd }: ProjectFiles, pattern: RegExp): IteratorObject<string> {
  const isNear = (path: string) => isWithin(path, cwd) || isWithin(cwd, path.slice(0, -basename(path).length - 1));
  return sources
    .values()
    .filter((entry) => entry.kind === 'file')
    .filter(({ path }) => isNear(path) && pattern.test(path))
    .filter(({ path, size }) => size <= LIMITS.testScannedBytes || NOT_SHELL.test(path))
    .map(({ source }) => readTextOrEmpty(source));
}

/** Relative to the folder of the command, as `--include` needs them. */
function omittedFor({ cwd, omitted }: ProjectFiles, reason: Omitted['reason']): readonly string[] {
  return omitted.filter((one) => one.reason === reason).map(({ path }) => relative(`/${cwd}`, `/${path}`));
}

function about(names: readonly string[], describe: (list: string) => string): readonly string[] {
  return names.length === 0 ? [] : [describe(nameSome(names))];
}
