import type { Problem } from './problem.ts';
import { failOn } from './report.ts';
import { checkDepth, childOf, listTree, type ListTree, mapTree, type MapTree, textOf, type Tree } from './tree.ts';

/** Replaces each `!reference` by the value that it names. As in GitLab, a path cannot lead through another reference. */
export function resolveReferences(root: MapTree): Tree {
  const resolved = new Map<Tree, Tree>();
  const following = new Set<Tree>();
  const problems: Problem[] = [];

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
    const target = reference.items.map(textOf).reduce<Tree | undefined>(childOf, root);
    if (target === undefined || following.has(reference)) {
      const reason = target === undefined ? 'could not be found' : 'is part of a circular chain';
      problems.push({ ...reference.at, message: `!reference ${textOf(reference)} ${reason}` });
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
