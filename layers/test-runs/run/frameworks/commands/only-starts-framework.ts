// A script that does nothing but start a framework can be divided unasked: no step would run on each worker, and none
// would see what the tests have left. Whatever is not understood here counts as a further step.
import { existsSync, statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';

const Manifest = z.object({ scripts: z.record(z.string(), z.unknown()) });

export const MAKEFILES = ['GNUmakefile', 'makefile', 'Makefile'];
/** How many scripts may start each other, which also ends a cycle. */
const DEPTH_MAX = 5;
/** A command without operators, redirections or substitutions of commands. */
const SIMPLE_COMMAND = /^(?:[^;&|<>`()\n'"\\]|\\.|'[^']*'|"(?:[^"`\\$]|\\.|\$(?!\())*")*$/;
const WORD = /(?:[^\s'"]|'[^']*'|"[^"]*")+/g;
/** The words before a program that only choose its variables or its installation. */
const LAUNCHERS = /^(?:(?:\w+=\S*|exec|env|cross-env|npx|(?:uv|poetry|pipenv|pdm) run|(?:bundle|p?npm|yarn) exec) )*/;
const FRAMEWORKS = [
  /^(?:pytest|py\.test|tox|nox|jest|vitest|_?mocha|playwright|rspec|mvn|gradle)(?:\.[cm]?js)? /,
  /^(?:go test|cargo (?:\+\S+ )?(?:test|nextest)|(?:c8|nyc) (?:\S+ )*(?:jest|vitest|_?mocha|node (?:\S+ )*--test)) /,
  /^(?:python[\d.]*|coverage run) (?:-\S+ )*(?:-m (?:coverage run (?:-\S+ )*-m )?(?:pytest|unittest)|\S*manage\.py test) /,
  /^(?:node|tsx) (?:-\S+ (?:[^-\s]\S* )?)*(?:--test|\S*node_modules\/\S*(?:jest|vitest|mocha)\S*) /,
];
/** The lines of a script that change nothing outside of its shell. */
const NO_STEP = /^(?:echo\b|set [-+]|(?:export )?\w+=\S*$|(?:\.|source) \S*\/activate$)/;
const USES_SHELL = /^(?:export |\w+=|\. |source )|[$*?[~\\'"]/;
/** A larger file is a program, which is not read. */
const SCRIPT_BYTES_MAX = 1024 * 1024;

/** Returns the scripts of the package in a folder. */
export function scriptsOfPackage(folder: string): Readonly<Record<string, unknown>> {
  return Manifest.safeParse(parseJsonOrNull(readTextOrEmpty(resolve(folder, 'package.json')))).data?.scripts ?? {};
}

/** The one command that a script runs. */
interface OnlyStep {
  readonly words: readonly string[];
  /** Whether the script may give the command other variables than it gets itself, or expand its words. */
  readonly usesShell: boolean;
}

/** Returns whether a command starts one framework and does nothing else, if need be through several scripts. */
export function onlyStartsFramework(command: readonly string[], folder: string): boolean {
  const step = findOnlyStep({ words: command, usesShell: false }, folder, 0);
  return step !== null && isFramework(step.words);
}

/** Returns the words of the one program that a script starts, if starting that directly would do the same. */
export function findEquivalentCommand(command: readonly string[], folder: string): readonly string[] | null {
  const step = findOnlyStep({ words: command, usesShell: false }, folder, 0);
  return step === null || step.usesShell ? null : step.words;
}

/** Follows a command through scripts to one that is no known script. Returns null if any of them has several steps. */
function findOnlyStep({ words, usesShell }: OnlyStep, folder: string, depth: number): OnlyStep | null {
  const own = withoutLaunchers(words);
  const [program = '', ...args] = own;
  const lines = isFramework(words) ? null : linesOfScript(program, args, folder);
  if (lines === null) return { words, usesShell };
  const code = lines.filter((line) => !/^(?:$|#)/.test(line));
  const [step, ...others] = code.filter((line) => !NO_STEP.test(line));
  if (step === undefined || others.length > 0 || depth >= DEPTH_MAX) return null;
  if (!code.every((line) => SIMPLE_COMMAND.test(line))) return null;
  const next = {
    words: (step.match(WORD) ?? []).map((word) => word.replace(/['"]/g, '')),
    usesShell: usesShell || words.length > 2 || own.length < words.length || code.some((line) => USES_SHELL.test(line)),
  };
  return findOnlyStep(next, folder, depth + 1);
}

function isFramework(words: readonly string[]): boolean {
  const [program = '', ...args] = withoutLaunchers(words);
  return FRAMEWORKS.some((pattern) => pattern.test(`${[basename(program), ...args].join(' ')} `));
}

/** Also replaces the blanks within words, so that patterns can rely on those between them. */
function withoutLaunchers(words: readonly string[]): readonly string[] {
  const joined = `${words.map((word) => word.replace(/\s/g, '_')).join(' ')} `;
  return joined.replace(LAUNCHERS, '').trim().split(' ');
}

/** Returns the lines of shell code that a command runs, or null if they are not known. */
function linesOfScript(program: string, args: readonly string[], folder: string): readonly string[] | null {
  if (/^(?:p?npm|yarn)$/.test(basename(program))) return linesOfPackageScript(args, folder);
  if (/^g?make$/.test(basename(program))) return linesOfTarget(args, folder);
  const isShell = /^(?:ba|da)?sh$/.test(basename(program));
  if (!isShell && !program.includes('/')) return null;
  const path = resolve(folder, isShell ? (args[0] ?? '') : program);
  if (!existsSync(path) || statSync(path).size > SCRIPT_BYTES_MAX) return null;
  const text = readTextOrEmpty(path);
  return isShell || /^#!.*\b(?:ba|da)?sh\b/.test(text) ? linesOf(text) : null;
}

function linesOfPackageScript(args: readonly string[], folder: string): readonly string[] | null {
  const [name = '', next = '--'] = args.filter((word) => !/^(?:run|run-script|--silent|--color)$/.test(word));
  const scripts = scriptsOfPackage(folder);
  const own = name === 't' ? 'test' : name;
  const text = scripts[own];
  // An option such as `--workspaces` runs other scripts.
  if (typeof text !== 'string' || /^-(?!-$)/.test(next)) return null;
  return `pre${own}` in scripts || `post${own}` in scripts ? null : linesOf(text);
}

function linesOfTarget(args: readonly string[], folder: string): readonly string[] | null {
  const [target, ...others] = args.filter((word) => !/^(?:-s|-j\d*|\w+=.*)$/.test(word));
  const found = MAKEFILES.map((name) => readTextOrEmpty(resolve(folder, name))).find((text) => text !== '') ?? '';
  const text = found.replace(/\\\r?\n/g, ' ');
  if (target === undefined || others.length > 0 || /^\s*[-s]?include\s/m.test(text)) return null;
  // Lines without a tab may follow within a recipe, if they are blank, comments or conditions.
  const rules = text.matchAll(/^([^\s#=:][^\n#=:]*):(?![:=])([^\n#]*).*\n((?:(?:\t|#|if|else|endif).*\n?|\s*\n)*)/gm);
  const [rule, ...further] = rules.filter(([, names = '']) => names.trim().split(/\s+/).includes(target));
  if (rule === undefined || further.length > 0 || rule[2]?.trim() !== '') return null;
  const definitions = [text, ...args].join('\n').matchAll(/^(?:export )?(\w+) *[:?]?= *(.*)$/gm);
  const values = new Map(definitions.map(([, name, value]) => [name, value]));
  const expand = (line: string, depth: number): string =>
    line.replace(/\$[({](\w+)[)}]/g, (all, name: string) =>
      depth < DEPTH_MAX ? expand(values.get(name) ?? '', depth + 1) : all,
    );
  const recipe = linesOf(rule[3] ?? '').map((line) => expand(line.replace(/^@+/, ''), 0).trim());
  // Any variable of the file may reach the recipe's environment. One line stands for them all.
  return /^(?:export|\.EXPORT_ALL|[\w ]+:.*=)|^(?:LD_\w+|PATH|SHELL) *[:?+]?=/m.test(text)
    ? ['export ANY=', ...recipe]
    : recipe;
}

function linesOf(text: string): readonly string[] {
  return text
    .replace(/\\\r?\n/g, ' ')
    .split('\n')
    .map((line) => line.trim());
}
