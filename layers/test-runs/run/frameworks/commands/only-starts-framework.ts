// A script that does nothing but start a framework can be divided unasked: no step would run on each worker, and none
// would see what the tests have left. Whatever is not understood here counts as a further step.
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
const NO_STEP = /^(?:$|#|echo\b|set [-+]|(?:export )?\w+=\S*$|(?:\.|source) \S*\/activate$)/;

/** Returns the scripts of the package in a folder. */
export function scriptsOfPackage(folder: string): Readonly<Record<string, unknown>> {
  return Manifest.safeParse(parseJsonOrNull(readTextOrEmpty(resolve(folder, 'package.json')))).data?.scripts ?? {};
}

/** Returns whether a command starts one framework and does nothing else, if need be through several scripts. */
export function onlyStartsFramework(command: readonly string[], folder: string, depth = 0): boolean {
  const joined = `${command.map((word) => word.replace(/\s/g, '_')).join(' ')} `;
  const [program = '', ...args] = joined.replace(LAUNCHERS, '').trim().split(' ');
  const name = basename(program);
  if (FRAMEWORKS.some((pattern) => pattern.test(`${[name, ...args].join(' ')} `))) return true;
  const lines = depth < DEPTH_MAX ? linesOfScript(program, args, folder) : null;
  if (lines?.every((line) => line.startsWith('#') || SIMPLE_COMMAND.test(line)) !== true) return false;
  const [step, ...others] = lines.filter((line) => !NO_STEP.test(line));
  if (step === undefined || others.length > 0) return false;
  const words = (step.match(WORD) ?? []).map((word) => word.replace(/['"]/g, ''));
  return onlyStartsFramework(words, folder, depth + 1);
}

/** Returns the lines of shell code that a command runs, or null if they are not known. */
function linesOfScript(program: string, args: readonly string[], folder: string): readonly string[] | null {
  if (/^(?:p?npm|yarn)$/.test(basename(program))) return linesOfPackageScript(args, folder);
  if (/^g?make$/.test(basename(program))) return linesOfTarget(args, folder);
  const isShell = /^(?:ba|da)?sh$/.test(basename(program));
  if (!isShell && !program.includes('/')) return null;
  const text = readTextOrEmpty(resolve(folder, isShell ? (args[0] ?? '') : program));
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
  return linesOf(rule[3] ?? '').map((line) => expand(line.replace(/^[@-]+/, ''), 0).trim());
}

function linesOf(text: string): readonly string[] {
  return text
    .replace(/\\\r?\n/g, ' ')
    .split('\n')
    .map((line) => line.trim());
}
