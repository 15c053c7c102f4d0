import { fail, failOn, mapAll, type ConfigProblem } from './problem.ts';
import {
  checkDepth,
  checkSize,
  childOf,
  itemsOf,
  listTree,
  type ListTree,
  mapTree,
  type MapTree,
  mergeMaps,
  stringOf,
  formatTree,
  type Tree,
  withoutKey,
} from './tree.ts';

/** GitLab's limit on the length of a chain of `extends`. */
const EXTENDS_LEVELS = 11;

interface Extended {
  readonly map: MapTree;
  /** The length of the map's longest chain of bases. */
  readonly levels: number;
}

/** Merges each job into its bases and removes `extends`. */
export function resolveExtends(root: MapTree): MapTree {
  const resolved = new Map<string, Extended>();
  let copied = 0;

  function extend(name: string, own: MapTree, extenders: readonly string[]): Extended {
    const keyword = childOf(own, 'extends');
    if (keyword === undefined) return { map: own, levels: 0 };
    if (extenders.includes(name)) fail(keyword.at, `${name}: circular dependency detected in \`extends\``);
    const known = resolved.get(name);
    if (extenders.length + (known?.levels ?? 1) > EXTENDS_LEVELS) {
      fail(keyword.at, `${extenders[0] ?? name}: nesting too deep in \`extends\` (more than ${EXTENDS_LEVELS} levels)`);
    }
    if (known !== undefined) return known;
    const found = mapAll(itemsOf(keyword), (item) => findBase(root, name, item));
    const bases = found.map(([key, base]) => extend(key, base, [...extenders, name]));
    for (const { map } of bases) {
      copied += map.size;
      checkSize(copied, keyword.at);
    }
    const extended = {
      map: mergeMaps([...bases.map(({ map }) => map), withoutKey(own, 'extends')], own.at),
      levels: 1 + bases.reduce((most, { levels }) => Math.max(most, levels), 0),
    };
    resolved.set(name, extended);
    return extended;
  }

  const pairs = mapAll(
    root.entries,
    ([name, own]) => [name, own.kind === 'map' ? extend(name, own, []).map : own] as const,
  );
  return mapTree(pairs, root.at);
}

function findBase(root: MapTree, extender: string, item: Tree): readonly [string, MapTree] {
  const name = stringOf(item) ?? fail(item.at, `${extender}: extends should be an array of strings or a string`);
  const base = root.entries.get(name) ?? fail(item.at, `${extender}: unknown keys in \`extends\` (${name})`);
  if (base.kind !== 'map') fail(item.at, `${extender}: invalid base hashes in \`extends\` (${name})`);
  return [name, base];
}

/**
 * Replaces each `!reference` by the value that it names. As in GitLab, a path cannot lead through another reference.
 */
export function resolveReferences(root: MapTree): Tree {
  const resolved = new Map<Tree, Tree>();
  const following = new Set<Tree>();
  const problems: ConfigProblem[] = [];

  function resolve(tree: Tree, depth: number): Tree {
    if (tree.kind === 'scalar') return tree;
    checkDepth(depth, tree.at);
    const result = resolved.get(tree) ?? rebuild(tree, depth + 1);
    resolved.set(tree, result);
    return result;
  }

  function rebuild(tree: ListTree | MapTree, depth: number): Tree {
    switch (tree.kind) {
      case 'map':
        return mapTree(
          Array.from(tree.entries, ([key, value]) => [key, resolve(value, depth)]),
          tree.at,
        );
      case 'list':
        return listTree(
          tree.items.map((item) => resolve(item, depth)),
          tree.at,
        );
      case 'reference':
        return follow(tree, depth);
    }
  }

  function follow(reference: ListTree, depth: number): Tree {
    const target = reference.items.map(formatTree).reduce<Tree | undefined>(childOf, root);
    if (target === undefined || following.has(reference)) {
      const reason = target === undefined ? 'could not be found' : 'is part of a circular chain';
      problems.push({ ...reference.at, message: `!reference ${formatTree(reference)} ${reason}` });
      return reference;
    }
    following.add(reference);
    const value = resolve(target, depth);
    following.delete(reference);
    return { ...value, at: reference.at };
  }

  const result = resolve(root, 0);
  failOn(problems);
  return result;
}
