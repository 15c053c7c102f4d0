import { fail } from './problem.ts';
import { childOf, isNull, itemsOf, listTree, mapTree, type MapTree, scalarTree, type Tree } from './tree.ts';

const SCRIPTS = ['script', 'before_script', 'after_script', 'pre_get_sources_script'];
const FLATTENED = new Set([...SCRIPTS, 'rules', 'stages', 'needs', 'services', 'cache', 'tags']);
/** GitLab's limit on how deeply lists may be nested. */
const LIST_LEVELS = 10;

/** Brings the value of a keyword into the form of the schema: without null and nested lists, and variables as text. */
export function normalize(keyword: string, tree: Tree): Tree {
  if (keyword === 'inputs') return tree;
  if (tree.kind === 'scalar') return keyword === 'exists' ? listTree([tree], tree.at) : tree;
  if (tree.kind !== 'map') {
    const written = FLATTENED.has(keyword) ? flatten(keyword, tree, 0) : tree.items;
    const items = keyword === 'needs' ? written.filter((item) => !isNull(item)) : written;
    // A rule whose keys are all null is valid, so blank rules must be found before null keys are removed.
    const blank = keyword === 'rules' && items.find((item) => item.kind === 'map' && item.entries.size === 0);
    if (blank) fail(blank.at, "rules:rule config can't be blank");
    return listTree(items.map(keyword === 'matrix' ? normalizeMatrix : normalizeKeywords), tree.at);
  }
  if (keyword === 'variables') return mapValues(tree, normalizeVariable);
  return keyword === 'needs' ? listTree([normalizeKeywords(tree)], tree.at) : normalizeKeywords(tree);
}

/** Normalizes each value in a map of keywords, such as a job, and removes the keywords that are null. */
export function normalizeKeywords(tree: Tree): Tree {
  if (tree.kind !== 'map') return tree;
  const given = tree.entries.entries().filter(([, value]) => !isNull(value));
  return mapTree(
    given.map(([key, value]) => [key, normalize(key, value)]),
    tree.at,
  );
}

function flatten(keyword: string, tree: Tree, level: number): readonly Tree[] {
  if (tree.kind !== 'list') return [tree];
  if (level > LIST_LEVELS) fail(tree.at, `${keyword} config should be a nested array up to ${LIST_LEVELS} levels deep`);
  return tree.items.flatMap((item) => flatten(keyword, item, level + 1));
}

function normalizeVariable(tree: Tree): Tree {
  if (tree.kind !== 'map') return asText(tree);
  const value = asText(childOf(tree, 'value') ?? scalarTree('', tree.at));
  return normalizeKeywords(mapTree([...tree.entries, ['value', value]], tree.at));
}

function normalizeMatrix(tree: Tree): Tree {
  if (tree.kind !== 'map') return tree;
  return mapValues(tree, (value) =>
    value.kind === 'list' ? listTree(itemsOf(value).map(asText), value.at) : asText(value),
  );
}

function asText(tree: Tree): Tree {
  return tree.kind === 'scalar' ? scalarTree(tree.text, tree.at) : tree;
}

function mapValues({ entries, at }: MapTree, convert: (value: Tree) => Tree): MapTree {
  return mapTree(
    Array.from(entries, ([key, value]) => [key, convert(value)]),
    at,
  );
}
