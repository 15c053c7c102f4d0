import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SET_PATH } from '../javascript/node-invocation.ts';
import type { Manager } from './package-call.ts';
import { pathOf, type Scope, withVariables } from './piece.ts';
import { NotDivided } from './shell-chain.ts';
import type { Manifest } from './workspace-packages.ts';

const SETTINGS_FILES = ['.npmrc', '.yarnrc', '.yarnrc.yml', 'pnpm-workspace.yaml'];
const CHANGES_SCRIPTS =
  /^["-]*(script.?shell|shell.?emulator|node.?options|include.?workspace.?root|workspaces?|use.?node.?version|injectEnvironmentFiles)\b/im;
const CHANGES_HOOKS = /^["-]*(ignore.?scripts\W+true|enable.?pre.?post.?scripts\W+false)/im;
const EXPORTED_FIELDS = ['name', 'version', 'config', 'engines', 'bin'];

/** The variables with which the manager runs a script of the package in the folder of the scope. */
export function scopeOfScript(scope: Scope, manager: Manager, manifest: Manifest, name: string): Scope {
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
export function expectDefaultSettings(scope: Scope, of: 'scripts' | 'hooks'): void {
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
export function isBelow(scope: Scope, name: string): boolean {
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
