import { existsSync, readFileSync } from 'node:fs';
import { basename, delimiter, dirname, join, relative } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';
import { UsageError } from '../../client/usage-error.ts';
import { nameSome } from '../results/describe-case.ts';
import { editableReferences, namedIn } from './corrections.ts';
import { type Omitted, TEST_FILE, TEST_FOLDER, walk } from './ignored-files.ts';
import { mayUse, uses } from './languages.ts';
import { foldersFrom, isMissing, isWithin } from './places.ts';
import type { ProjectFiles, ProjectRequest } from './project-files.ts';
import { environmentsInUse } from './python-environments.ts';
import { missingNames } from './variables.ts';

/** Explains what the user's shell has and workers lack. */

const TEST_CODE = /(?:test|spec)[^.]*(?:\.\w+)*\.(?:py|[cm]?[jt]sx?|go|rs|java|kt|cc|cpp|sh|rb)$|(?:^|\/)t\/[^/]+$/i;
const CONFIGURATION =
  /(?:^|\/)(?:[^/]*\.config\.[cm]?[jt]s|[^/]*settings[^/]*\.py|noxfile\.py|Makefile|tox\.ini|pom\.xml|[^/]*\.gradle(?:\.kts)?)$/;
/** The tests in these folders are those of other projects, or copies. */
const FOREIGN = /(?:^|\/)(?:\.[^/]+|node_modules|lib\/python[^/]*|pkg\/mod|vendor|target|build|_deps)\//;
const REPORT_FLAG = /^--(?:junit-?xml|html|report-log|json-report|outputFile|cov-report=(?:xml|html|json|lcov))\b/;
const VARIABLE =
  /(?:\benv\.|\benv:|\$[{(]?|(?:env|environ|Env|Variable|var|var_os|env!)(?:\.get)?\s*[([]\s*(?:named\s*=\s*)?["'`])(\w+)|["'](\w+)["'] (?:not )?in (?:os\.)?environ|\{([\w\s,]{1,200})\}\s*=\s*process\.env/g;
const SKIPS = /skip|\b(?:runIf|assume\w+|EnabledIf\w*)\b|exists|is_?(?:file|dir)/i;
const LISTS_FILES = /glob\b|globSync|(?:list|iter|scan|read_?)dir|\bwalk(?:dir)?\(|listFiles|Files\.list/i;
/** What builds and installers leave, and so is not worth a notice. */
const GENERATED =
  /(?:^|\/)(?:dist|build|lib|out|coverage|vendor|\.husky|[^/]*\.egg-info)\/|lock(?:\.json|\.yaml)?$|\.(?:s?o|a|d|map)$/;

/** A run must not pass without some of its tests, or without the data from which they are made. @throws UsageError */
export function expectAllTests({ folder, workers }: ProjectRequest, files: ProjectFiles): void {
  const isTest = ({ path }: { readonly path: string }): boolean =>
    !FOREIGN.test(`${path}/`) && (TEST_FILE.test(path) || TEST_FOLDER.test(path));
  const isNotCreated = (path: string): boolean =>
    ![workers.prepare?.script, workers.setup].join(' ').split(' ').includes(path);
  const large = omittedFor(files, 'large').filter((path) => !FOREIGN.test(`${path}/`) && isNotCreated(path));
  const secrets = omittedFor(files, 'secret').filter(isNotCreated);
  const code = large.length + secrets.length > 0 ? readCode(files, TEST_CODE) : [];
  for (const path of large)
    if (maySelectTests(path, code) || walk(folder, path).take(LIMITS.treeEntries).some(isTest))
      throw new UsageError(
        `${path} has tests or their data, but git ignores it and it is too large to copy unasked`,
        `add --include ${path}, or --include with the part of it that the tests need`,
      );
  const given = new Set([...Object.keys(files.env), ...files.unlisted.names, ...(workers.secrets ?? [])]);
  const words = new Set(code.flatMap((text) => (SKIPS.test(text) ? text.split(/\W+/) : [])));
  for (const path of secrets) {
    const text = basename(path).includes('.env') ? readFileSync(join(folder, path), 'latin1') : '';
    const names = new Set(text.match(/(?<=^(?:export )?)[A-Z]\w+(?= ?=)/gm));
    const [name] = names.intersection(words).difference(given);
    if (name !== undefined || (names.isDisjointFrom(given) && maySelectTests(path, code)))
      throw new UsageError(
        `tests may be skipped without ${path}, which is not uploaded because it is likely a secret`,
        `add --include ${path}${name === undefined ? '' : `, --secret ${name} or --env ${name}=VALUE`}, or use --local`,
      );
  }
}

/** Whether the tests may silently do without a path: they name it and can skip, or they list its folder. */
function maySelectTests(path: string, code: readonly string[]): boolean {
  const naming = (one: string): readonly string[] => {
    const name = RegExp.escape(basename(one));
    const asPath = new RegExp(
      `["'\`/]${name}/|(?:/|(?:/ |(?:path|dir|join|exists|file).{0,80})["'\`])${name}["'\`]`,
      'i',
    );
    return one.endsWith('.') ? [] : code.filter((text) => asPath.test(text));
  };
  const isListed = !basename(path).startsWith('.') && naming(dirname(path)).some((text) => LISTS_FILES.test(text));
  return isListed || (naming(path).length > 0 && code.some((text) => SKIPS.test(text) || LISTS_FILES.test(text)));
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
  const everywhere = [
    ...above,
    ...about(
      omittedFor(files, 'secret'),
      (list) => `workers do not get ${list} (likely secrets) without --include PATH`,
    ),
    ...about(
      omittedFor(files, 'large'),
      (list) => `workers do not get ${list} (ignored and large) without --include PATH`,
    ),
    ...about(original, (path) => `a command names ${path}, of which workers have only copies; use relative paths`),
    ...(request.framework.name === 'command' ? [] : commandNotices(command)),
  ];
  if (site === 'local') return everywhere;
  const code = [CONFIGURATION, TEST_CODE].flatMap((pattern) => readCode(files, pattern)).join('\n');
  return [...everywhere, ...uploadNotices(request, files), ...environmentNotices(request, files, code)];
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
        `workers have the programs of their machines, not ${list}; use --image or --prepare, or --env PATH if they have the same folders`,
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
    ...(uses(framework, 'node') && workers.prepare === undefined && lacks(['node_modules']) ? ['node_modules'] : []),
    ...(uses(framework, 'go') ? ['go.work'] : []),
  ];
  return foldersFrom(root)
    .slice(1)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .filter(existsSync);
}

function readCode({ sources, cwd }: ProjectFiles, pattern: RegExp): readonly string[] {
  let room: number = LIMITS.testScannedBytes;
  const isNear = (path: string) => isWithin(path, cwd) || isWithin(cwd, path.slice(0, -basename(path).length - 1));
  return sources
    .filter((entry) => entry.kind === 'file')
    .filter(({ path, size }) => isNear(path) && pattern.test(path) && size <= room && (room -= size) >= 0)
    .map(({ source }) => readFileSync(source, 'latin1'));
}

/** Relative to the folder of the command, as `--include` needs them. */
function omittedFor({ cwd, omitted }: ProjectFiles, reason: Omitted['reason']): readonly string[] {
  return omitted.filter((one) => one.reason === reason).map(({ path }) => relative(`/${cwd}`, `/${path}`));
}

function about(names: readonly string[], describe: (list: string) => string): readonly string[] {
  return names.length === 0 ? [] : [describe(nameSome(names))];
}
