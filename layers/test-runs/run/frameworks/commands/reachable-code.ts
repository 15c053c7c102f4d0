// Finds the shell code that a command may run. Unlike script-steps.ts, which must be sure of every step, this follows
// each call that it recognizes, under any condition, and skips the others.

import { existsSync, globSync } from 'node:fs';
import { basename, dirname, matchesGlob, resolve } from 'node:path';
import { commandText } from '../common/invocation.ts';
import { reachableRecipes } from './makefile.ts';
import { scriptsOfPackage, shellScriptOf, withoutLaunchers, WORD } from './script-steps.ts';

/** How many scripts are read. */
const SCRIPTS_MAX = 2000;
/** The keywords, assignments and wrappers before a program. */
const PREFIXES =
  /^\s*(?:(?:if|then|else|elif|do|while|until|[!{]|\w+=[\w./-]*|(?:time|nice|xvfb-run|timeout)(?: -s \w+| -\S+| [\d.]+[smh]?)*) +|(?:ba|da)?sh -\w*c +['"]?)*/;
/** The usual ways to name the folder in which a script begins, and the one in which it lies. */
const CURRENT_FOLDER = /\$(?:PWD\b|\{PWD\}|\(pwd\))/g;
const OWN_FOLDER = /\$\(dirname "?\$(?:0|\{?BASH_SOURCE(?:\[0\])?\}?)"?\)/g;
const NAMES_FOLDER = /^(?:-C|--(?:directory|prefix|dir|cwd|workspace))$/;
const RUNS_SCRIPTS = /^(?:g?make|p?npm|yarn)$/;
const ALL_PACKAGES = /^(?:--?ws|--workspaces|workspaces|-r|--recursive)$/;

/** Shell code, and the folder in which it begins. */
interface Script {
  readonly code: string;
  readonly folder: string;
}

/** Returns the shell code of the scripts, recipes and scripts of packages that a command calls or reads. */
export function reachableCode(command: readonly string[], folder: string): string {
  const scripts = new Map<string, Script>([['', { code: commandText(command), folder }]]);
  // The loop also visits the scripts that it adds.
  for (const script of scripts.values()) {
    for (const called of scriptsCalledBy(script))
      if (scripts.size < SCRIPTS_MAX) scripts.set(`${called.folder}\0${called.code}`, called);
  }
  return Array.from(scripts.values(), ({ code }) => code).join('\n');
}

function* scriptsCalledBy({ code, folder: first }: Script): Iterable<Script> {
  const functions = new Set(code.match(/^[\w-]+(?= *\(\))|(?<=^function )[\w-]+/gm));
  let latest = first;
  for (const line of code
    .replace(/^\s*#.*|\\\r?\n/gm, '')
    .replace(CURRENT_FOLDER, '.')
    .split(/[\n;&|()]+/)) {
    const words = (line.replace(PREFIXES, '').match(WORD) ?? []).map((word) => word.replace(/['"]/g, ''));
    // A function of the script may run its arguments.
    if (functions.has(words[0] ?? '') && !RUNS_SCRIPTS.test(words[0] ?? '')) words.shift();
    const [program = '', ...args] = words.slice(-withoutLaunchers(words).length);
    if (/^(?:cd|pushd)$/.test(program))
      latest = [latest, first].map((one) => resolve(one, args[0] ?? '')).find((one) => existsSync(one)) ?? first;
    const parts = words.flatMap((word) => word.split('='));
    const namesFolder = (option: string): boolean =>
      NAMES_FOLDER.test(option) || (program === 'npm' && option === '-w');
    const named = parts.find((_, at) => namesFolder(parts[at - 1] ?? '')) ?? '';
    // Whether a `cd` still applies is not known, so the first folder counts until the end.
    for (const folder of new Set([first, latest])) yield* scriptsOfCommand(program, args, folder, named);
  }
}

/** @param named the folder that an option names, which only make and package managers are known to change to */
function scriptsOfCommand(program: string, args: readonly string[], folder: string, named: string): readonly Script[] {
  const name = basename(program);
  const chosen = resolve(folder, named);
  if (/^g?make$/.test(name)) return [{ code: reachableRecipes(args, chosen), folder: chosen }];
  if (/^(?:run-[sp]|npm-run-all)$/.test(name))
    return namedScripts(folder, (script) => args.some((pattern) => matchesGlob(script, pattern)));
  if (/^(?:p?npm|yarn)$/.test(name)) {
    const own = args.slice(0, args.includes('--') ? args.indexOf('--') : undefined);
    const folders = [folder, chosen, ...(own.some((word) => ALL_PACKAGES.test(word)) ? packagesBelow(chosen) : [])];
    const isNamed = (script: string): boolean => own.includes(script) || (script === 'test' && own.includes('t'));
    return folders.flatMap((one) => namedScripts(one, isNamed));
  }
  const operands = args.filter((word) => !/^-|^pipefail$/.test(word));
  const command = [/^(?:\.|source)$/.test(program) ? 'sh' : program, ...operands];
  const path = resolve(folder, (/^(?:ba|da)?sh$/.test(basename(command[0] ?? '')) ? operands[0] : program) ?? '');
  const code = shellScriptOf(command, folder);
  return code === null ? [] : [{ code: code.replace(OWN_FOLDER, () => dirname(path)), folder }];
}

function packagesBelow(folder: string): readonly string[] {
  const manifests = globSync('{*,*/*}/package.json', { cwd: folder, exclude: ['node_modules'] });
  return manifests.map((path) => resolve(folder, dirname(path)));
}

/** Returns the named scripts of a package, and those that run before and after them. */
function namedScripts(folder: string, isNamed: (script: string) => boolean): readonly Script[] {
  return Object.entries(scriptsOfPackage(folder)).flatMap(([name, code]) =>
    typeof code === 'string' && (isNamed(name) || isNamed(name.replace(/^(?:pre|post)/, ''))) ? [{ code, folder }] : [],
  );
}
