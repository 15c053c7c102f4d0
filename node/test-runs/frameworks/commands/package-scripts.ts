import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SET_PATH } from '../javascript/node-plugin.ts';
import { type Manager, managerOf, type PackageCall, readPackageCall } from './package-call.ts';
import {
  calledBy,
  type Divide,
  dividedOrKept,
  inFolder,
  pathOf,
  type Piece,
  type Reader,
  type Scope,
  withVariables,
} from './piece.ts';
import { NotDivided } from '../common/not-divided.ts';
import { literalWords, textOf, type Word } from './shell-chain.ts';
import { wholeCommand } from './whole-command.ts';
import {
  dependsOn,
  isSelected,
  type Manifest,
  matchesName,
  type Package,
  readManifest,
  selectPackages,
} from './workspace-packages.ts';

/** With Plug'n'Play only Yarn can start programs, and only these frameworks ask it to. */
const RUNS_WITH_PNP = /^(\w+=\S* |cross-env )*(vitest|jest|playwright|yarn)\b[^&]*$/;
const RUNNER_FLAG =
  /^(-s|-l|-n|-c|--silent|--serial|--sequential|--print-label|--print-name|--continue-on-error|--aggregate-output)$/;

const SETTINGS_FILES = ['.npmrc', '.yarnrc', '.yarnrc.yml', 'pnpm-workspace.yaml'];
const CHANGES_SCRIPTS =
  /^["-]*(script.?shell|shell.?emulator|node.?options|include.?workspace.?root|workspaces?|use.?node.?version|injectEnvironmentFiles)\b/im;
const CHANGES_HOOKS = /^["-]*(ignore.?scripts\W+true|enable.?pre.?post.?scripts\W+false)/im;
const EXPORTED_FIELDS = ['name', 'version', 'config', 'engines', 'bin'];

interface Caller {
  readonly manager: Manager;
  readonly divide: Divide;
}

/** `npm test`, `pnpm -r test`, `yarn workspace NAME test` and their relatives. */
export const readPackageScript: Reader = async (words, outer, divide) => {
  const program = managerOf(words);
  if (program === undefined) return null;
  const declared = String((await readManifest(pathOf(outer)))?.['packageManager']);
  const isBerry = program === 'yarn' && (isBelow(outer, '.yarnrc.yml') || /^yarn@(?!1\.)/.test(declared));
  const caller = { manager: isBerry ? 'berry' : program, divide } as const;
  const call = readPackageCall(caller.manager, words);
  if (call === null) return null;
  const scope = inFolder({ ...outer, prelude: [...outer.prelude, 'export INIT_CWD="$PWD"'] }, call.folder);
  const manifest = await readManifest(pathOf(scope));
  if (call.filters !== null) return await inWorkspace(caller, scope, manifest, { ...call, filters: call.filters });
  if (manifest !== null && hasScript(manifest, call.script)) return await withHooks(caller, scope, manifest, call);
  if (manifest !== null && call.ifMissing === 'skip') return [];
  if (call.isScript && program !== 'yarn')
    throw new NotDivided(`${scope.folder}/package.json has no script ${call.script}`);
  return null;
};

/** `run-s`, `run-p` and `npm-run-all`, inside of a script. */
export const readScriptRunner: Reader = async (words, scope, divide) => {
  const [program = '', ...args] = words.map(({ value }) => value);
  const manager = /^(npm|pnpm|yarn)\//.exec(scope.env['npm_config_user_agent'] ?? '')?.[1];
  if (!/^(run-[sp]|npm-run-all2?)$/.test(program) || manager === undefined) return null;
  const isParallel = (arg: string): boolean => /^(run-p|-p|--parallel)$/.test(arg);
  const scripts = Object.keys((await readManifest(pathOf(scope)))?.scripts ?? {});
  const patterns = args.filter((arg) => !RUNNER_FLAG.test(arg) && !isParallel(arg));
  const matches = patterns.map((pattern) => scripts.filter((name) => matchesName(name, pattern, '[^:]*')));
  const names = matches.flat();
  if (matches.some(({ length }) => length === 0) || new Set(names).size < names.length)
    throw new NotDivided(`\`${textOf(words)}\` is not understood`);
  const pieces = await divide(names.map((name) => textOf(literalWords([manager, 'run', name]))).join(' && '), scope);
  if ([program, ...args].some(isParallel) && pieces.some(({ role }) => role === 'other'))
    throw new NotDivided(`the scripts of \`${textOf(words)}\` may need to run at the same time`);
  return pieces;
};

function hasScript({ scripts }: Manifest, name: string): boolean {
  return typeof scripts[name] === 'string';
}

async function withHooks(
  caller: Caller,
  outer: Scope,
  manifest: Manifest,
  { script, args }: PackageCall,
): Promise<readonly Piece[]> {
  const { manager, divide } = caller;
  const scope = calledBy(outer, `the script ${script}`);
  const names = (manager === 'berry' ? [script] : [`pre${script}`, script, `post${script}`]).filter((name) =>
    hasScript(manifest, name),
  );
  expectDefaultSettings(scope, 'scripts');
  if (names.length > 1) expectDefaultSettings(scope, 'hooks');
  const pieces: Piece[] = [];
  for (const name of names) {
    const text = [String(manifest.scripts[name]), ...(name === script && args.length > 0 ? [textOf(args)] : [])].join(
      ' ',
    );
    if (isBelow(scope, '.pnp.cjs') && !RUNS_WITH_PNP.test(text))
      throw new NotDivided(`only Yarn can run \`${text}\` with Plug'n'Play`);
    const inner = scopeOfScript(scope, manager, manifest, name);
    pieces.push(
      ...(await (name === script ? divide(text, inner) : dividedOrKept(inner, text, () => divide(text, inner)))),
    );
  }
  return pieces;
}

async function inWorkspace(
  caller: Caller,
  scope: Scope,
  root: Manifest | null,
  call: PackageCall & { readonly filters: readonly string[] },
): Promise<readonly Piece[]> {
  const { manager } = caller;
  const { script, filters } = call;
  expectDefaultSettings(scope, 'scripts');
  const selected = await selectPackages(pathOf(scope), manager, filters);
  const packages = selected.filter(({ manifest }) => hasScript(manifest, script));
  if (packages.length < selected.length && call.ifMissing === 'fail' && manager !== 'pnpm')
    throw new NotDivided(`a package has no script ${script}`);
  if (root !== null && hasScript(root, script) && mayIncludeRoot({ folder: '.', manifest: root }, manager, scope, call))
    throw new NotDivided(`it may also run the script ${script} of the root`);
  if (packages.length === 0) throw new NotDivided(`no package has a script ${script}`);
  const pieces: Piece[] = [];
  for (const one of packages) {
    const inner = inFolder(scope, one.folder);
    const text = textOf([
      ...literalWords([manager === 'berry' ? 'yarn' : manager, 'run', script]),
      ...argsFor(manager, call.args),
    ]);
    const own = await dividedOrKept(inner, text, () => withHooks(caller, inner, one.manifest, call));
    const isNeeded = packages.some((other) => dependsOn(other, one));
    pieces.push(...arranged(own, { scope: inner, text }, isNeeded ? 'needed' : 'independent'));
  }
  return pieces;
}

function mayIncludeRoot(root: Package, manager: Manager, { env }: Scope, { script, filters }: PackageCall): boolean {
  if (manager === 'berry') return filters?.length === 0 && env['npm_lifecycle_event'] !== script;
  return manager === 'pnpm' && (filters ?? []).some((filter) => isSelected(root, filter, manager));
}

function argsFor(manager: Manager, args: readonly Word[]): readonly Word[] {
  return manager === 'npm' && args.length > 0 ? [...literalWords(['--']), ...args] : args;
}

/**
 * What precedes the tests of a package runs before all tests. A package that cannot be divided is one test.
 * @throws NotDivided if others may need its files
 */
function arranged(
  pieces: readonly Piece[],
  call: Pick<Piece, 'scope' | 'text'>,
  use: 'needed' | 'independent',
): readonly Piece[] {
  const first = pieces.findIndex(({ role }) => role === 'tests');
  const last = pieces.findLastIndex(({ role }) => role === 'tests');
  if (first < 0 && pieces.every(({ role }) => role === 'check' || (role === 'build' && use === 'needed')))
    return pieces.map((piece) => ({ ...piece, isHoisted: true }));
  const obstacle = pieces.findLast(
    ({ role }, at) => at > first && (role === 'other' || (role === 'build' && (use === 'needed' || at < last))),
  );
  if (obstacle === undefined && first >= 0) {
    // Nothing reads what it builds after its tests.
    const placed = (piece: Piece): Piece => (piece.role === 'build' ? { ...piece, role: 'check' } : piece);
    return pieces.map((piece, at) => (at < first ? { ...piece, isHoisted: true } : placed(piece)));
  }
  if (use === 'needed')
    throw new NotDivided(`other packages may need what \`${call.text}\` builds in ${call.scope.folder}`);
  const reason = obstacle?.role === 'other' ? obstacle.reason : 'its script cannot be divided';
  const whole = {
    id: call.text,
    script: call.text,
    source: pieces.map(({ text }) => text).join('\n'),
    folder: pathOf(call.scope),
  };
  return [{ ...call, role: 'tests', framework: wholeCommand(whole, `in ${call.scope.folder}, ${reason}`) }];
}

/** The variables with which the manager runs a script of the package in the folder of the scope. */
function scopeOfScript(scope: Scope, manager: Manager, manifest: Manifest, name: string): Scope {
  const program = manager === 'berry' ? 'yarn' : manager;
  const fields = Object.entries(manifest).filter(
    ([field]) => EXPORTED_FIELDS.includes(field) || (manager === 'yarn' && field !== 'readme'),
  );
  const inner = withVariables(scope, {
    ...Object.fromEntries(fields.flatMap(([field, value]) => flattened(`npm_package_${field}`, value))),
    npm_lifecycle_event: name,
    npm_lifecycle_script: String(manifest.scripts[name]),
    npm_config_user_agent: `${program}/${/@(\d[\d.]*)/.exec(String(manifest['packageManager']))?.[1] ?? '?'}`,
    ...(program !== 'yarn' && { npm_command: program === 'npm' && name === 'test' ? 'test' : 'run-script' }),
  });
  const paths = `${SET_PATH}
export npm_package_json="$PWD/package.json" NODE="$(command -v node)" npm_execpath="$(command -v ${program})"
export npm_node_execpath="$NODE" npm_execpath="$(realpath "$npm_execpath" 2>/dev/null || echo "$npm_execpath")"`;
  return { ...inner, prelude: [...inner.prelude, paths] };
}

/** @throws NotDivided if the user has configured how scripts run */
function expectDefaultSettings(scope: Scope, of: 'scripts' | 'hooks'): void {
  const folders = [...foldersUpwards(pathOf(scope)), scope.env['HOME'] ?? '/'];
  const files = folders.flatMap((folder) => SETTINGS_FILES.map((name) => join(folder, name))).filter(existsSync);
  const variables = Object.entries(scope.env).flatMap(
    ([name, value]) => /^p?npm_config_(.+)/is.exec(`${name}=${value}`)?.[1] ?? [],
  );
  const settings = [...files.map((file) => readFileSync(file, 'utf8')), ...variables].join('\n');
  const setting = (of === 'scripts' ? CHANGES_SCRIPTS : CHANGES_HOOKS).exec(settings)?.[1];
  if (setting !== undefined) throw new NotDivided(`the setting ${setting} changes how scripts run`);
}

/** Whether the folder or one above it has this file. */
function isBelow(scope: Scope, name: string): boolean {
  return foldersUpwards(pathOf(scope)).some((folder) => existsSync(join(folder, name)));
}

function foldersUpwards(folder: string): readonly string[] {
  return folder === dirname(folder) ? [folder] : [folder, ...foldersUpwards(dirname(folder))];
}

function flattened(name: string, value: unknown): readonly (readonly [string, string])[] {
  if (typeof value === 'object' && value !== null)
    return Object.entries(value).flatMap(([key, inner]) => flattened(`${name}_${key}`, inner));
  return [[name.replace(/\W/g, '_'), typeof value === 'string' ? value : JSON.stringify(value ?? '')]];
}
