import { resolve } from 'node:path';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';

export const MAKEFILES = ['GNUmakefile', 'makefile', 'Makefile'];
/** How many variables may refer to each other, which also ends a cycle. */
const DEPTH_MAX = 5;
/** Stands for a variable whose value is not certain. */
const UNKNOWN = '$UNKNOWN';
/** The targets, prerequisites and recipe of a rule. Blank lines, comments and conditions do not end a recipe. */
const RULE = /^([^\s#=:][^\n#=:]*):(?![:=])([^\n#]*).*\n((?:(?:\t|#|if|else|endif).*\n?|\s*\n)*)/gm;
/** The ways in which a Makefile changes the environment of its recipes. */
const EXPORTS = /^\s*(?:export|\.EXPORT_ALL|(?:LD_\w+|PATH|SHELL) *[:?+]*=)/m;

/**
 * Returns the shell code that make runs for these arguments. Returns null unless they name one target, which has one
 * rule and no prerequisites.
 */
export function recipeOf(args: readonly string[], folder: string): string | null {
  const [target, ...others] = args.filter((word) => !/^(?:-s|-j\d*|\w+=.*)$/.test(word));
  const found = MAKEFILES.map((name) => readTextOrEmpty(resolve(folder, name))).find((text) => text !== '') ?? '';
  const text = found.replace(/\\\r?\n/g, ' ');
  if (target === undefined || others.length > 0 || /^\s*[-s]?include\s/m.test(text)) return null;
  const [rule, ...further] = text.matchAll(RULE).filter(([, names = '']) => names.trim().split(/\s+/).includes(target));
  const [, , prerequisites = '', recipe = ''] = rule ?? [];
  if (rule === undefined || further.length > 0 || prerequisites.trim() !== '') return null;
  // The environment can override a variable too, so using one counts as exporting it.
  const exports = EXPORTS.test(text) || recipe.includes('$') ? `export VARIABLES=${UNKNOWN}\n` : '';
  return exports + expand(recipe.replace(/^\t\s*@*/gm, ''), [text, ...args].join('\n'), 0);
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
