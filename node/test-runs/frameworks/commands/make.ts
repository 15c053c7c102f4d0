import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Makefile } from './makefile.ts';
import { calledBy, dividedOrKept, inFolder, pathOf, type Piece, type Reader, withVariables } from './piece.ts';
import { literalWords, NotDivided, textOf } from './shell-chain.ts';
import { textOfFiles } from './whole-command.ts';

export const MAKEFILES = ['GNUmakefile', 'makefile', 'Makefile'];
const IGNORED_FLAG = /^(-[sk]|-j\d+|--jobs=\d+|--silent|--keep-going|--no-print-directory)$/;

/** The Makefile is only read, because even `make -n` runs some of its commands. */
export const readMake: Reader = async (words, outer, divide) => {
  const [program = '', ...args] = words.map(({ value }) => value);
  if (!/^g?make$/.test(basename(program))) return null;
  const [folder = '.', ...rest] = args[0] === '-C' ? args.slice(1) : ['.', ...args];
  const assignments = rest.filter((arg) => /^\w+=[^$]*$/.test(arg));
  const goals = rest.filter((arg) => !assignments.includes(arg) && !IGNORED_FLAG.test(arg));
  if (
    goals.length === 0 ||
    goals.some((goal) => /^-|=/.test(goal)) ||
    words.some(({ expands }) => expands !== 'nothing')
  )
    throw new NotDivided(`\`${textOf(words)}\` is not understood`);
  if (outer.env['MAKEFLAGS'] || outer.env['MAKEFILES']) throw new NotDivided('variables change how make runs');
  const start = calledBy(inFolder(outer, folder), `make ${goals.join(' ')}`);
  const overrides = Object.fromEntries(assignments.map((one) => one.split(/=(.*)/s, 2) as [string, string]));
  const makefile = new Makefile(
    textOfFiles(pathOf(start), MAKEFILES.filter((name) => existsSync(pathOf(start, name))).slice(0, 1)),
    start.env,
    overrides,
  );
  const scope = withVariables(start, makefile.environment());
  const make = textOf(literalWords([program, ...assignments]));
  const phony = makefile.rules.get('.PHONY')?.prerequisites ?? [];
  for (const file of builtFor(goals, makefile))
    if (!phony.includes(file)) scope.generated.add(join(scope.folder, file));
  const done = new Set<string>();

  const run = async (target: string): Promise<readonly Piece[]> => {
    const rule = makefile.rules.get(target);
    if (rule === undefined || (!phony.includes(target) && existsSync(pathOf(scope, target))))
      throw new NotDivided(`only make knows whether ${target} is up to date`);
    const pattern = [...makefile.rules.keys()].find((name) => name.includes('%') && matchesPattern(target, name));
    if (pattern !== undefined && rule.recipe.length === 0 && !phony.includes(target))
      throw new NotDivided(`the pattern rule ${pattern} may apply to ${target}`);
    const pieces = [...(await runAll(rule.prerequisites.map((name) => makefile.expand(name))))];
    for (const line of rule.recipe) {
      const script = makefile.expand(line, { '@': target, MAKE: make }).replace(/^[\s@+]+/, '');
      if (script.startsWith('-')) throw new NotDivided(`make ignores the failure of \`${script.slice(1)}\``);
      if (assignments.length > 0 && /(^|&& )g?make /.test(script) && !script.includes(make))
        throw new NotDivided(`make passes its variables on to \`${script}\``);
      pieces.push(...(await divide(script, scope)));
    }
    // A file is left to make, which knows when to build it.
    if (!phony.includes(target) && !pieces.some(({ role }) => role === 'tests') && !goals.includes(target))
      throw new NotDivided(`${target} is a file`);
    return pieces;
  };
  const runAll = async (targets: readonly string[]): Promise<readonly Piece[]> => {
    const pieces: Piece[] = [];
    for (const target of targets) {
      if (done.has(target)) continue;
      done.add(target);
      pieces.push(...(await dividedOrKept(start, `${make} ${textOf(literalWords([target]))}`, () => run(target))));
    }
    return pieces;
  };
  return await runAll(goals);
};

/** The goals and their prerequisites that have a recipe. Names that only make can expand are left out. */
function builtFor(goals: readonly string[], makefile: Makefile): readonly string[] {
  const needed = new Set(goals);
  for (const target of needed)
    for (const name of makefile.rules.get(target)?.prerequisites ?? []) if (!name.includes('$')) needed.add(name);
  const recipes = [...makefile.rules].filter(([, { recipe }]) => recipe.length > 0).map(([name]) => name);
  return [...needed].filter((target) =>
    recipes.some((name) => (name.includes('%') ? matchesPattern(target, name) : name === target)),
  );
}

/** For a pattern without a slash, make ignores the folder of the target. */
function matchesPattern(target: string, pattern: string): boolean {
  const [start = '', end = ''] = pattern.split(/%(.*)/s);
  const name = pattern.includes('/') ? target : basename(target);
  return name.startsWith(start) && name.endsWith(end);
}
