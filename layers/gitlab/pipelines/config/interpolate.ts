import { LIMITS } from '../../../../src/base/limits.ts';
import { fail, LimitExceeded, mapAll, type Position } from './problem.ts';
import {
  checkSize,
  entriesOf,
  fromJson,
  listTree,
  mapTree,
  scalarTree,
  type ScalarTree,
  stringOf,
  formatTree,
  type Tree,
} from './tree.ts';

/**
 * Matches an interpolation block, which ends at the first `]]` that does not close an index. GitLab limits its text to
 * 1 KB. Blocks that begin with `matrix.` do not match, because they are resolved later for each job.
 */
export const INTERPOLATION_BLOCK = /\$\[\[(?!\s*matrix\.)(.{1,1024}?)(?<!\[\d{1,9})\]\]/g;
const VARIABLE = /\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\}|%([A-Za-z_]\w*)%/g;
/** GitLab's limit on the number of functions in one block. */
const FUNCTIONS_PER_BLOCK = 3;

type Variables = ReadonlyMap<string, string>;

/** Replaces blocks such as `$[[ inputs.name | truncate(0,8) ]]` in keys and values by values from the context. */
export function interpolate(body: Tree, context: Tree, variables: Variables): Tree {
  let inserted = 0;

  function insert(scalar: ScalarTree): Tree {
    const { text, at } = scalar;
    const [first] = text.matchAll(INTERPOLATION_BLOCK);
    if (first === undefined) return scalar;
    const valueOf = ([, expression = '']: RegExpExecArray): Tree => evaluate(expression, context, variables, at);
    // A block that stands alone keeps the type of its value.
    const result =
      first[0] === text
        ? valueOf(first)
        : scalarTree(
            replace(text, INTERPOLATION_BLOCK, at, (block) => formatTree(valueOf(block))),
            at,
          );
    inserted += result.size;
    checkSize(inserted, at);
    return { ...result, at };
  }

  function visit(tree: Tree): Tree {
    if (tree.kind === 'scalar') return insert(tree);
    if (tree.kind !== 'map') return listTree(mapAll(tree.items, visitItem).flat(), tree.at, tree.kind);
    const pairs = mapAll(
      tree.entries,
      ([key, value]) => [formatTree(insert(scalarTree(key, value.at))), visit(value)] as const,
    );
    return mapTree(pairs, tree.at);
  }

  /** The items of an array input become items of the list that it is inserted into. */
  function visitItem(item: Tree): readonly Tree[] {
    const result = visit(item);
    return item.kind === 'scalar' && result.kind === 'list' ? result.items : [result];
  }

  return visit(body);
}

/**
 * Expands the variable references in a text, but not those in their values. A reference for which `lookUp` has no value
 * stays as it is.
 */
export function expandVariables(text: string, at: Position, lookUp: (key: string) => string | undefined): string {
  return replace(
    text,
    VARIABLE,
    at,
    ([written, plain, braced, windows]) => lookUp(plain ?? braced ?? windows ?? '') ?? written,
  );
}

function evaluate(expression: string, context: Tree, variables: Variables, at: Position): Tree {
  const [access = '', ...calls] = expression.split('|').map((part) => part.trim());
  const keys = access.replaceAll(/\[(\d+)\]/g, '.$1').split('.');
  if (keys.length < 2) fail(at, `invalid interpolation access pattern: \`${access}\``);
  if (calls.length > FUNCTIONS_PER_BLOCK)
    fail(at, `too many functions in interpolation block: at most ${FUNCTIONS_PER_BLOCK} are allowed`);
  let value = context;
  for (const key of keys) {
    const child = value.kind === 'list' ? value.items[Number(key)] : entriesOf(value).get(key);
    value = child ?? fail(at, `unknown interpolation key: \`${key}\` in \`${access}\``);
  }
  for (const call of calls) {
    const text = stringOf(value) ?? fail(at, `invalid input type: \`${call}\` can only be used with string inputs`);
    value = fromJson(applyFunction(call, text, variables, at), at);
  }
  return value;
}

function applyFunction(call: string, text: string, variables: Variables, at: Position): string | string[] {
  const [, separator] = /^split\('([^']+)'\)$/.exec(call) ?? [];
  if (separator !== undefined) return text.split(separator).flatMap((part) => part.trim() || []);
  if (call === 'expand_vars') return expandVariables(text, at, (key) => variables.get(key));
  if (call === 'posix_escape') return text.replaceAll(/[^\w.,:+/@\n-]/gu, '\\$&').replaceAll('\n', "'\n'") || "''";
  const [, offset, length] =
    /^truncate\(\s*(\d+)\s*,\s*(\d+)\s*\)$/.exec(call) ?? fail(at, `no function matching \`${call}\``);
  return Array.from(text)
    .slice(Number(offset), Number(offset) + Number(length))
    .join('');
}

function replace(text: string, pattern: RegExp, at: Position, convert: (match: RegExpExecArray) => string): string {
  let result = '';
  let end = 0;
  for (const match of text.matchAll(pattern)) {
    result += text.slice(end, match.index) + convert(match);
    end = match.index + match[0].length;
    if (result.length > LIMITS.pipelineFileBytes) {
      throw new LimitExceeded(
        at,
        `a value expands to more than ${LIMITS.pipelineFileBytes} characters (pipelineFileBytes)`,
      );
    }
  }
  return result + text.slice(end);
}
