import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../src/base/parse-json.ts';
import { foldersFrom } from '../../project/places.ts';
import { NotDivided } from '../common/not-divided.ts';
import { SET_PATH } from '../javascript/node-plugin.ts';
import { calledBy, type Piece, type Reader, roleOfName, type Scope, withVariables } from './piece.ts';
import { literalWords, matchesName, textOf, type Word } from './shell-chain.ts';
import { textOfFiles } from './whole-command.ts';

/** `berry` is Yarn from version 2. */
type Manager = 'npm' | 'pnpm' | 'yarn' | 'berry';

const Manifest = z.looseObject({ scripts: z.record(z.string(), z.unknown()).default({}) }).catch({ scripts: {} });
type Manifest = z.infer<typeof Manifest>;

/** Commands of pnpm or Yarn that hide a script with the same name. */
const BUILT_IN =
  /^(add|audit|bin|cache|check|ci|config|create|dedupe|deploy|dlx|doctor|env|exec|fetch|i|import|info|init|install|licenses|link|list|node|outdated|pack|patch|prune|publish|rebuild|remove|root|setup|store|up|update|upgrade|version|why)$/;
const QUIET = /^(-s|--silent|-q|--quiet)$/;
const OTHER_PACKAGES = /^(workspaces?|recursive|-[rFCw]|--?ws|--(recursive|filter|dir|cwd|prefix|workspaces?)(=.*)?)$/;
/** With Plug'n'Play only Yarn can start programs, and only these frameworks ask it to. */
const RUNS_WITH_PNP = /^(\w+=\S* |cross-env )*(vitest|jest|playwright|yarn)\b[^&]*$/;
const RUNNER_FLAG =
  /^(-[splnc]|--parallel|--silent|--serial|--sequential|--print-label|--print-name|--continue-on-error|--aggregate-output)$/;

const SETTINGS_FILES = ['.npmrc', '.yarnrc', '.yarnrc.yml', 'pnpm-workspace.yaml'];
const CHANGES_SCRIPTS =
  /^["-]*(script.?shell|shell.?emulator|node.?options|include.?workspace.?root|workspaces?|use.?node.?version|injectEnvironmentFiles)\b/im;
const CHANGES_HOOKS = /^["-]*(ignore.?scripts\W+true|enable.?pre.?post.?scripts\W+false)/im;
const EXPORTED_FIELDS = ['name', 'version', 'config', 'engines', 'bin'];

/** `npm test`, `pnpm run NAME`, `yarn NAME` and their relatives, with their `pre` and `post` scripts. */
export const readPackageScript: Reader = async (words, outer, divide) => {
  const program = (['npm', 'pnpm', 'yarn'] as const).find((name) => name === basename(words[0]?.value ?? ''));
  if (program === undefined) return null;
  const manifest = manifestOf(outer);
  const isBerry = isBelow(outer, '.yarnrc.yml') || /^yarn@(?!1\.)/.test(String(manifest['packageManager']));
  const manager = program === 'yarn' && isBerry ? 'berry' : program;
  const call = readCall(manager, words);
  const hasScript = (name: string): boolean => typeof manifest.scripts[name] === 'string';
  if (call !== null && manager === 'npm' && !hasScript(call.script))
    throw new NotDivided(`its folder has no script ${call.script}`);
  if (call === null || !hasScript(call.script)) return null;
  const { script, args } = call;
  const role = roleOfName(script);
  if (role !== null && outer.callers.length > 0) return [{ scope: outer, text: textOf(words), role }];
  const scope = calledBy(outer, `the script ${script}`);
  const names = (manager === 'berry' ? [script] : [`pre${script}`, script, `post${script}`]).filter(hasScript);
  expectDefaultSettings(scope, 'scripts');
  if (names.length > 1) expectDefaultSettings(scope, 'hooks');
  const pieces: Piece[] = [];
  for (const name of names) {
    const text = `${String(manifest.scripts[name])} ${name === script ? textOf(args) : ''}`.trim();
    if (isBelow(scope, '.pnp.cjs') && !RUNS_WITH_PNP.test(text))
      throw new NotDivided(`only Yarn can run \`${text}\` with Plug'n'Play`);
    pieces.push(...(await divide(text, scopeOfScript(scope, manager, manifest, name))));
  }
  return pieces;
};

/** Null: it runs no script. @throws NotDivided */
function readCall(manager: Manager, command: readonly Word[]): { script: string; args: readonly Word[] } | null {
  const end = command.findIndex(({ value }) => value === '--');
  const own = command.slice(1, end < 0 ? undefined : end);
  // Yarn passes on all that follows the name of a script or program.
  const flags = manager.endsWith('npm') ? own : own.filter(({ value }) => !QUIET.test(value)).slice(0, 1);
  if (flags.some(({ value }) => OTHER_PACKAGES.test(value)))
    throw new NotDivided('it runs the scripts of other packages');
  const takeName = (): string => {
    while (QUIET.test(own[0]?.value ?? '')) own.shift();
    return own.shift()?.value ?? '';
  };
  const name = takeName();
  const isRun = /^run(-script)?$/.test(name);
  const isTest = name === 'test' || (/^(t|tst)$/.test(name) && manager.endsWith('npm'));
  if (!isRun && !isTest && (manager === 'npm' || BUILT_IN.test(name))) return null;
  const script = isRun ? takeName() : isTest ? 'test' : name;
  // npm reads all flags before `--`. The others differ in whether they pass `--` on to the script.
  const args = manager === 'npm' ? own.filter(({ value }) => !QUIET.test(value)) : own;
  const isClear =
    manager === 'npm'
      ? !args.some(({ value }) => value.startsWith('-'))
      : end < 0 || (manager === 'yarn' && args.length === 0);
  if (!isClear || script.startsWith('-'))
    throw new NotDivided(`the flags of \`${textOf(command)}\` are not understood`);
  return { script, args: end < 0 ? args : [...args, ...command.slice(end + 1)] };
}

/** `run-s`, `run-p` and `npm-run-all`, inside of a script. */
export const readScriptRunner: Reader = async (words, scope, divide) => {
  const [program = '', ...args] = words.map(({ value }) => value);
  const manager = /^(npm|pnpm|yarn)\//.exec(scope.env['npm_config_user_agent'] ?? '')?.[1];
  if (!/^(run-[sp]|npm-run-all2?)$/.test(program) || manager === undefined) return null;
  const scripts = Object.keys(manifestOf(scope).scripts);
  const patterns = args.filter((arg) => !RUNNER_FLAG.test(arg));
  const matches = patterns.map((pattern) => scripts.filter((name) => matchesName(name, pattern, '[^:]*')));
  const names = matches.flat();
  if (matches.some(({ length }) => length === 0) || new Set(names).size < names.length)
    throw new NotDivided(`\`${textOf(words)}\` is not understood`);
  return await divide(names.map((name) => textOf(literalWords([manager, 'run', name]))).join(' && '), scope);
};

function manifestOf({ folder }: Scope): Manifest {
  return Manifest.parse(parseJsonOrNull(textOfFiles(folder, ['package.json'])));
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
export INIT_CWD="$PWD" npm_package_json="$PWD/package.json" NODE="$(command -v node)" npm_execpath="$(command -v ${program})"
export npm_node_execpath="$NODE" npm_execpath="$(realpath "$npm_execpath" 2>/dev/null || echo "$npm_execpath")"`;
  return { ...inner, prelude: [...inner.prelude, paths] };
}

/** @throws NotDivided if the user has configured how scripts run */
function expectDefaultSettings(scope: Scope, of: 'scripts' | 'hooks'): void {
  const folders = [...foldersFrom(scope.folder), scope.env['HOME'] ?? '/'];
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
  return foldersFrom(scope.folder).some((folder) => existsSync(join(folder, name)));
}

function flattened(name: string, value: unknown): readonly (readonly [string, string])[] {
  if (typeof value === 'object' && value !== null)
    return Object.entries(value).flatMap(([key, inner]) => flattened(`${name}_${key}`, inner));
  return [[name.replace(/\W/g, '_'), typeof value === 'string' ? value : JSON.stringify(value ?? '')]];
}
