// Reads which commands a script runs. Dividing its tests repeats the earlier ones on each worker, and hides the tests'
// effects from the later ones. Only plain lists of commands are understood; any other script may do anything.
import { existsSync, statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { commandText, mayBeValue } from '../common/invocation.ts';
import { isUsualShell, recipeOf } from './makefile.ts';
import { startsOwnProgram } from './own-program.ts';
import { textOfFiles } from './whole-command.ts';

const Manifest = z.object({ scripts: z.record(z.string(), z.unknown()) });

/** How many scripts may start each other, which also ends a cycle. */
const DEPTH_MAX = 5;
/** A larger file is a program, which is not read. */
const SCRIPT_BYTES_MAX = 1024 * 1024;
/** A command without operators, redirections or substitutions of commands. */
const SIMPLE_COMMAND = /^(?:[^;&|<>`()\n'"\\]|\\.|'[^']*'|"(?:[^"`\\$]|\\.|\$(?!\())*")*$/;
export const WORD = /(?:[^\s'"]|'[^']*'|"[^"]*")+/g;
/** The words before a program that only choose its variables or its installation. */
const LAUNCHERS =
  /^(?:(?:\w+=\S*|exec|env|cross-env|npx|(?:uv|poetry|pipenv|pdm) run(?: --\S+)*|(?:bundle|p?npm|yarn) exec) )*/;
const FRAMEWORKS = [
  /^(?:pytest|py\.test|tox|nox|jest|vitest|_?mocha|playwright|rspec|mvn|gradle)(?:\.[cm]?js)? /,
  /^(?:go test|cargo (?:\+\S+ )?(?:test|nextest)|(?:c8|nyc) (?:\S+ )*(?:jest|vitest|_?mocha|node (?:-\S+ )*--test)) /,
  /^(?:python[\d.]*|coverage run) (?:-\S+ )*(?:-m (?:coverage run (?:-\S+ )*-m )?(?:pytest|unittest)|\S*manage\.py test) /,
  /^(?:node|tsx) (?:(?:-r|--require|--import|--loader) [^-\s]\S* |-\S+ )*(?:--test|\S*node_modules\/\S*(?:jest|vitest|mocha)\S*) /,
];
/** The commands that change nothing outside of their shell. */
const NO_STEP = /^(?:echo(?: |$)|set [-+]|(?:export )?\w+=\S*$)/;
const ACTIVATION = /^(?:\.|source) (\S+)\/bin\/activate$/;
/** The commands after which the text no longer says what runs, or where. */
const CHANGES_FLOW = /^(?:trap|cd|pushd|eval|source|\.|if|for|while|until|case) /;
/** Matches what sets variables, expands words or may replace the exit code, as a final `echo` does. */
const USES_SHELL = /^(?:export |\w+=|\. |source |echo\b)|[#{$*?[~\\'"]/;

/** A command of a script that is no known script itself. */
interface Step {
  readonly words: readonly string[];
  /** Whether the script may give the command other variables than it gets itself, or expand its words. */
  readonly usesShell: boolean;
}

/** Where a command starts, and with which variables. */
type Place = Pick<FrameworkRequest, 'folder' | 'env'>;

/** What the text of a script shows about it. */
export interface ScriptShape {
  /** Whether the script may do anything besides starting one framework. */
  readonly hasOtherSteps: boolean;
  /** The command of a framework with which the script ends, as `describeStart` has it, or null. */
  readonly lastStart: string | null;
  /** The one program that the script starts, if starting that directly would do the same, or null. */
  readonly equivalent: readonly string[] | null;
}

export function shapeOf(command: readonly string[], place: Place): ScriptShape {
  const steps = stepsOf({ words: command, usesShell: false }, place, 0) ?? [];
  const last = steps.at(-1);
  const texts = steps.map(({ words }) => textOf(words));
  const isUnique = texts.indexOf(texts.at(-1) ?? '') === texts.length - 1;
  const lastStart = last !== undefined && isFramework(last.words) && isUnique ? textOf(last.words) : null;
  return {
    hasOtherSteps: steps.length > 1 || lastStart === null,
    lastStart,
    equivalent: steps.length === 1 && last?.usesShell === false ? last.words : null,
  };
}

/** Returns the scripts of the package in a folder. */
export function scriptsOfPackage(folder: string): Readonly<Record<string, unknown>> {
  return Manifest.safeParse(parseJsonOrNull(readTextOrEmpty(resolve(folder, 'package.json')))).data?.scripts ?? {};
}

/** Follows a command through the scripts that it starts. Returns null if one of them is not understood. */
function stepsOf({ words, usesShell }: Step, outer: Place, depth: number): readonly Step[] | null {
  const place = withAssignments(outer, words.join(' '));
  const own = withoutLaunchers(words);
  const code = codeOf(own, place);
  if (code === null) return startsOwnProgram({ command: own, folder: place.folder }) ? null : [{ words, usesShell }];
  // The launcher would start the script of another folder.
  if (words.slice(0, -own.length).some((word) => /^--directory\b/.test(word))) return null;
  const commands = code
    .replace(/^\s*#.*$/gm, '')
    .replace(/\\\r?\n/g, ' ')
    .split(/\n|&&|;/)
    .map((line) => line.trim())
    .filter((line) => line !== '');
  if (depth >= DEPTH_MAX || !commands.every((line) => SIMPLE_COMMAND.test(line))) return null;
  const lines = commands.filter((line) => !NO_STEP.test(line) && !activatesEnvironment(line, place.folder));
  if (lines.some((line) => CHANGES_FLOW.test(line))) return null;
  const isPlain = words.length <= 2 && own.length === words.length && !commands.some((line) => USES_SHELL.test(line));
  const steps = lines.map((line) => {
    const inner = (line.match(WORD) ?? []).map((word) => word.replace(/['"]/g, ''));
    return stepsOf({ words: inner, usesShell: usesShell || !isPlain }, withAssignments(place, code), depth + 1);
  });
  return steps.every((some) => some !== null) ? steps.flat() : null;
}

/** Returns whether a command activates a virtual environment, and not a script of the project with the same name. */
function activatesEnvironment(command: string, folder: string): boolean {
  const [, root] = ACTIVATION.exec(command) ?? [];
  if (root === undefined) return false;
  // A variable at the start usually names the project.
  const relative = root.replace(/['"]/g, '').replace(/^\$[^/]*/, '.');
  const has = (path: string): boolean => existsSync(resolve(folder, relative, path));
  return !has('bin/activate') || has('pyvenv.cfg') || has('conda-meta');
}

/** Adds the variables that shell code may set. Only their names matter. */
function withAssignments({ folder, env }: Place, code: string): Place {
  const assigned = Array.from(code.matchAll(/(\w+)=/g), ([, name = '']) => [name, ''] as const);
  return { folder, env: { ...env, ...Object.fromEntries(assigned) } };
}

/** Returns the shell code that a command runs, or null if the command is no known script. */
function codeOf([program = '', ...args]: readonly string[], { folder, env = {} }: Place): string | null {
  const name = basename(program);
  if (/^(?:p?npm|yarn)$/.test(name))
    return runsOtherCode({ folder, env }) ? null : codeOfPackageScript(name, args, folder);
  if (/^g?make$/.test(name)) return recipeOf(args, folder, Object.keys(env));
  return shellScriptOf([program, ...args], folder);
}

/** Returns the text of the shell script that a command starts, or null if it starts none. */
export function shellScriptOf([program = '', ...args]: readonly string[], folder: string): string | null {
  const isShell = /^(?:ba|da)?sh$/.test(basename(program));
  // Package managers install programs as shell scripts too.
  if (!isShell && (!program.includes('/') || /node_modules\/\.bin\//.test(program))) return null;
  const path = resolve(folder, isShell ? (args[0] ?? '') : program);
  const file = existsSync(path) ? statSync(path) : null;
  if (!file?.isFile() || file.size > SCRIPT_BYTES_MAX) return null;
  const text = readTextOrEmpty(path);
  return isShell || /^#!.*\b(?:ba|da)?sh\b/.test(text) ? text : null;
}

/** Returns whether a package manager is set to run the scripts of other packages, or to use a wrapper as its shell. */
function runsOtherCode({ folder, env = {} }: Place): boolean {
  const variables = Object.entries(env).map((pair) => pair.join('='));
  const settings = [textOfFiles(folder, ['.npmrc', '.yarnrc', 'pnpm-workspace.yaml']), ...variables].join('\n');
  const shells = settings.matchAll(/^(?:p?npm_config_)?"?script[-_]?shell"?[ =:]+(.*)/gim);
  const choosesPackages =
    /^workspace(?:s *= *true|(?:\[\])? *=)/m.test(textOfFiles(folder, ['.npmrc'])) ||
    variables.some((variable) => /^npm_config_workspaces?=(?!false$)/i.test(variable));
  return choosesPackages || shells.some(([, shell = '']) => !isUsualShell(shell));
}

function codeOfPackageScript(manager: string, args: readonly string[], folder: string): string | null {
  const words = args.filter((word) => !/^(?:run|run-script|--silent|--color)$/.test(word));
  const [name = '', ...rest] = words;
  const scripts = scriptsOfPackage(folder);
  const own = name === 't' ? 'test' : name;
  // Only npm reads the options after the name itself. One such as `--workspaces` runs other scripts.
  if (manager === 'npm' && /^-(?!-$)/.test(rest[0] ?? '')) return null;
  if (typeof scripts[own] !== 'string') return manager !== 'npm' && isFramework(words) ? commandText(words) : null;
  return [`pre${own}`, own, `post${own}`]
    .flatMap((one) => (typeof scripts[one] === 'string' ? scripts[one] : []))
    .join('\n');
}

function isFramework(words: readonly string[]): boolean {
  const [program = '', ...args] = withoutLaunchers(words);
  return FRAMEWORKS.some((pattern) => pattern.test(`${[basename(program), ...args].join(' ')} `));
}

function textOf(words: readonly string[]): string {
  const [program = '', ...args] = withoutLaunchers(words);
  return commandText([basename(program).replace(/^python[\d.]+$/, 'python'), ...args]);
}

/** Also replaces the blanks within words, so that patterns can rely on those between them. */
export function withoutLaunchers(words: readonly string[]): readonly string[] {
  const plain = words.map((word) => word.replace(/\s/g, '_'));
  const rest = `${plain.join(' ')} `.replace(LAUNCHERS, '').trim().split(' ');
  const launcher = plain.slice(0, -rest.length);
  // The pattern cannot tell the value of a launcher's option from its program, as in `uv run --with pytest ./ci.sh`.
  return mayBeValue(launcher) ? withoutLaunchers([...launcher.slice(0, -1), ...rest.slice(1)]) : rest;
}
