// Finds the shell code that a command may run. Unlike script-steps.ts, which must be sure of every step, this follows
// each call that it recognizes, under any condition, and skips the others.

import { globSync } from 'node:fs';
import { basename, dirname, matchesGlob, resolve } from 'node:path';
import { reachableRecipes } from './makefile.ts';
import { scriptsOfPackage, shellScriptOf, withoutLaunchers } from './script-steps.ts';

/** How many scripts are read. */
const SCRIPTS_MAX = 100;
/** The keywords and wrappers before a program. */
const PREFIXES =
  /^(?:(?:if|then|else|elif|do|while|until|[!{]|(?:time|nice|xvfb-run|timeout)(?: -\S+| [\d.]+[smh]?)*|(?:ba|da)?sh -\w*c) )*/;
const RUNS_PACKAGE_SCRIPTS = /^(?:p?npm|yarn|run-[sp]|npm-run-all)$/;
const NAMES_FOLDER = /^(?:cd|pushd|-C|-w|--(?:directory|prefix|dir|cwd|workspace))$/;
const ALL_PACKAGES = /^(?:--?ws|--workspaces|workspaces?|-r|--recursive|-F|--filter)$/;

/** Shell code, and the folder in which it begins. */
interface Script {
  readonly code: string;
  readonly folder: string;
}

/** Returns the shell code of the scripts, recipes and scripts of packages that a command calls or reads. */
export function reachableCode(command: readonly string[], folder: string): string {
  const scripts = new Map<string, Script>([['', { code: command.join(' '), folder }]]);
  // The loop also visits the scripts that it adds.
  for (const script of scripts.values()) {
    for (const called of scriptsCalledBy(script))
      if (scripts.size < SCRIPTS_MAX) scripts.set(`${called.folder}\0${called.code}`, called);
  }
  return Array.from(scripts.values(), ({ code }) => code).join('\n');
}

function* scriptsCalledBy({ code, folder: first }: Script): Iterable<Script> {
  // Whether a `cd` still applies is not known, so each folder counts until the end.
  const folders = new Set([first]);
  for (const line of code.replace(/^\s*#.*|['"]|\\\r?\n/gm, '').split(/[\n;&|()]+/)) {
    const words = `${line.trim().replace(/\s+/g, ' ')} `.replace(PREFIXES, '').trim().split(' ');
    const parts = words.flatMap((word) => word.split('='));
    for (const named of parts.filter((_, at) => NAMES_FOLDER.test(parts[at - 1] ?? '')))
      folders.add(resolve(first, named));
    for (const folder of folders) yield* scriptsOfCommand(withoutLaunchers(words), folder);
  }
}

function scriptsOfCommand([program = '', ...args]: readonly string[], folder: string): readonly Script[] {
  const name = basename(program);
  if (/^g?make$/.test(name)) return [{ code: reachableRecipes(args, folder), folder }];
  if (RUNS_PACKAGE_SCRIPTS.test(name)) {
    const packages = args.some((word) => ALL_PACKAGES.test(word.replace(/=.*/, ''))) ? packagesBelow(folder) : [];
    return [folder, ...packages].flatMap((one) => namedScripts(args, one));
  }
  const operands = args.filter((word) => !word.startsWith('-'));
  const code = shellScriptOf([/^(?:\.|source)$/.test(program) ? 'sh' : program, ...operands], folder);
  return code === null ? [] : [{ code, folder }];
}

function packagesBelow(folder: string): readonly string[] {
  const manifests = globSync('{*,*/*}/package.json', { cwd: folder, exclude: ['node_modules'] });
  return manifests.map((path) => resolve(folder, dirname(path)));
}

/** Returns the scripts of a package that the arguments name, also by a pattern such as `test:*`, with their hooks. */
function namedScripts(args: readonly string[], folder: string): readonly Script[] {
  const patterns = args.map((word) => (word === 't' ? 'test' : word));
  const isNamed = (name: string): boolean => patterns.some((pattern) => matchesGlob(name, pattern));
  return Object.entries(scriptsOfPackage(folder)).flatMap(([name, code]) =>
    typeof code === 'string' && (isNamed(name) || isNamed(name.replace(/^(?:pre|post)/, ''))) ? [{ code, folder }] : [],
  );
}
