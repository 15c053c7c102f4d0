import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';

export const MAKEFILES = ['GNUmakefile', 'makefile', 'Makefile'];
/** How many variables may refer to each other, which also ends a cycle. */
const DEPTH_MAX = 5;
/** Stands for a variable whose value is not certain. */
const UNKNOWN = '$UNKNOWN';
/** The targets, prerequisites and recipe of a rule. Blank lines, comments and conditions do not end a recipe. */
const RULE =
  /^ *([^\s#=:][^\n#=:]*):(?![:=])([^\n#]*).*\n((?:(?:\t| *(?:#|ifn?(?:eq|def)\b|else\b|endif\b)).*\n?|\s*\n)*)/gm;
/** The ways in which a Makefile changes the environment of its recipes, or fails before they start. */
const EXPORTS = /^\s*(?:export|\.EXPORT_ALL|(?:LD_\w+|PATH|SHELL) *[:?+]*=)|\$[({]error\s/m;
/**
 * The ways in which reading a Makefile runs a command, writes a file, defines further rules, adds to each recipe, or
 * remakes the Makefile with `%::`.
 */
const ACTS_WHEN_READ =
  /\$[({](?:shell|eval|file)\s|^[\w. ]+!=|\.EXTRA_PREREQS|\bBASH_ENV\b|^% *::.*\w|^\s*[-s]?include\s/m;
const DEFAULT_OF_VARIABLE = /^(?:(?:export +)?\w+ *\?=|ifndef +\w+)/gm;
/** The usual calls of the shell that only ask for something. */
const QUESTION =
  /\$\(shell (?:pwd|date|uname|nproc|which|command -v|ls|cat|go (?:list|env)|git (?:describe|rev-parse|log))(?: [^()<>|;&`\n]*)?\)/g;

/**
 * Returns the shell code that make runs for these arguments. Returns null unless they name one target, which has one
 * rule and no prerequisites, and reading the Makefile does nothing else.
 * @param variables the names of the variables that make may get, which replace the defaults of `?=`
 */
export function recipeOf(args: readonly string[], folder: string, variables: readonly string[]): string | null {
  const [target, ...others] = args.filter((word) => !/^(?:-s|-j\d*|\w+=.*)$/.test(word));
  const text = readMakefile(folder);
  const outsideRecipes = text.replace(RULE, (rule) => rule.replace(/^\t.*/gm, '')).replace(/^\s*#.*/gm, '');
  if (target === undefined || others.length > 0 || ACTS_WHEN_READ.test(outsideRecipes.replace(QUESTION, '')))
    return null;
  const shells = [outsideRecipes, ...args].join('\n').matchAll(/\bSHELL *[:?]*=(.*)/g);
  if (shells.some(([, shell = '']) => !isUsualShell(shell))) return null;
  const replaced = Array.from(text.matchAll(/(\w+) *\?=/g), ([, name = '']) => name).filter((name) =>
    variables.includes(name),
  );
  // `expand` counts a line with only a name as a further definition.
  const definitions = [text, ...args, ...replaced].join('\n');
  // make brings a Makefile up to date before any other target.
  const mayBeMade = (name: string): boolean => name === target || MAKEFILES.includes(name) || /^\$[^./]*$/.test(name);
  const [rule, ...further] = text.matchAll(RULE).filter(([, names = '', needed = '']) => {
    const makesMakefile = names.trim() === '%' && mayOutdateMakefile(needed, folder);
    return makesMakefile || expand(names, definitions, 0).split(/\s+/).some(mayBeMade);
  });
  const [, names = '', prerequisites = '', recipe = ''] = rule ?? [];
  if (!names.split(/\s+/).includes(target) || further.length > 0 || prerequisites.trim() !== '') return null;
  // The environment can override a variable too, so using one counts as exporting it.
  const exports = EXPORTS.test(text) || recipe.includes('$') ? `export VARIABLES=${UNKNOWN}\n` : '';
  return exports + expand(recipe.replace(/^\t\s*@*/gm, ''), definitions, 0);
}

/**
 * Returns the recipes that make may run for these arguments: those of their targets and of all prerequisites. The
 * Makefile's defaults for variables precede them.
 */
export function reachableRecipes(args: readonly string[], folder: string): string {
  const text = readMakefile(folder, args.includes('-f') ? [args[args.indexOf('-f') + 1] ?? ''] : MAKEFILES);
  const definitions = [text, ...args].join('\n');
  const values = new Map<string, string>();
  const expanded = (code: string): string =>
    code.replace(/\$[({]\w+[)}]/g, (use) => values.getOrInsertComputed(use, () => expand(use, definitions, 0)));
  const namesIn = (code: string): readonly string[] =>
    expanded(code)
      .split(/\s+/)
      .filter((name) => name !== '' && name !== UNKNOWN);
  const rules = Array.from(text.matchAll(RULE), ([, names = '', rest = '', recipe = '']) => {
    const [needed = '', ...inline] = rest.split(';');
    return { names: namesIn(names), needed, recipe: `\t${inline.join(';')}\n${recipe}` };
  });
  const rulesOf = (target: string): typeof rules => {
    const explicit = rules.filter(({ names }) => names.includes(target));
    if (explicit.some(({ recipe }) => recipe.trim() !== '')) return explicit;
    return [...explicit, ...rules.filter(({ names }) => names.some((name) => fitsPattern(target, name)))];
  };
  const isTarget = (word: string, at: number): boolean =>
    /^[a-z_][\w./:-]*$/i.test(word) && !/^(?:-[Cf]|\d?>>?)$/.test(args[at - 1] ?? '');
  const targets = args.filter(isTarget);
  const goal = /^\.DEFAULT_GOAL *[:?]*= *(\S+)/m.exec(text)?.[1];
  const first = rules.filter(({ names }) => !names[0]?.startsWith('.')).slice(0, 1);
  const byDefault = goal === undefined ? first : rulesOf(goal);
  const reached = new Set(targets.length > 0 ? targets.flatMap(rulesOf) : byDefault);
  // The loop also visits the rules that it adds.
  for (const { needed } of reached) for (const rule of namesIn(needed).flatMap(rulesOf)) reached.add(rule);
  const recipes = Array.from(reached, ({ recipe }) => recipe)
    .join('\n')
    .replace(/^\t\s*[-+@]*/gm, '')
    .replace(/\$[({]MAKE[)}]/g, 'make')
    .replace(/\$[({]CURDIR[)}]/g, '.');
  return [...(text.match(DEFAULT_OF_VARIABLE) ?? []), expanded(recipes).replaceAll('$$', '$')].join('\n');
}

function fitsPattern(target: string, pattern: string): boolean {
  const [start = '', end] = pattern.split('%');
  return end !== undefined && target.startsWith(start) && target.slice(start.length + 1).endsWith(end);
}

/** Returns the Makefile of a folder with its continued lines joined, or an empty string if there is none. */
function readMakefile(folder: string, names: readonly string[] = MAKEFILES): string {
  // Reading a device such as /dev/stdin could block.
  const paths = names
    .map((name) => resolve(folder, name))
    .filter((path) => !path.startsWith('/dev/') && existsSync(path) && statSync(path).isFile());
  const found = paths.map((path) => readTextOrEmpty(path)).find((text) => text !== '') ?? '';
  return found.replace(/\\\r?\n/g, ' ');
}

/** Returns whether the prerequisites of a rule for any name can make the Makefile out of date. */
function mayOutdateMakefile(prerequisites: string, folder: string): boolean {
  const names = prerequisites.replace(/;.*/, '').match(/\S+/g) ?? [];
  return names.some((name) =>
    name.includes('%')
      ? MAKEFILES.some((makefile) => existsSync(resolve(folder, name.replace('%', makefile))))
      : !MAKEFILES.includes(name),
  );
}

/** Returns whether a setting names a shell of the system, and not a wrapper that may do anything. */
export function isUsualShell(setting: string): boolean {
  const program = setting
    .replace(/#.*|["']/g, '')
    .trim()
    .replace(/^\$\(shell (?:which|command -v) (\w+)\)/, '$1');
  return /^(?:(?:\/usr)?(?:\/local)?\/bin\/)?(?:env )?(?:ba|da|z)?sh(?: -\w+| pipefail| errexit| nounset)*$/.test(
    program,
  );
}

function expand(code: string, definitions: string, depth: number): string {
  return code.replace(/\$[({](\w+)[)}]/g, (_, name: string) => {
    const definition = new RegExp(String.raw`^(.*?)\b${name} *([:?+!]*=|$)(.*)$`, 'gm');
    const [only, ...others] = definitions.matchAll(definition);
    const [, before = '', operator = '', value = ''] = only ?? [];
    const isCertain = others.length === 0 && /^(?:export )?$/.test(before) && /^[:?]?=$/.test(operator);
    return isCertain && depth < DEPTH_MAX ? expand(value.trim(), definitions, depth + 1) : UNKNOWN;
  });
}
