/**
 * Returns a cycle as a path whose last node equals its first, or null if the graph has none. The search is iterative,
 * because chains can be long.
 * @param edges the successors of each node
 */
export function findCycle(edges: ReadonlyMap<string, readonly string[]>): readonly [string, ...string[]] | null {
  const states = new Map<string, 'open' | 'done'>();
  const path: { readonly node: string; readonly successors: Iterator<string, undefined> }[] = [];
  const roots = edges.keys();
  for (;;) {
    const node = (path.at(-1)?.successors ?? roots).next().value;
    if (node === undefined) {
      const finished = path.pop();
      if (finished === undefined) return null;
      states.set(finished.node, 'done');
    } else if (states.get(node) === 'open') {
      const nodes = path.map((step) => step.node);
      return [node, ...nodes.slice(nodes.indexOf(node) + 1), node];
    } else if (!states.has(node)) {
      states.set(node, 'open');
      path.push({ node, successors: (edges.get(node) ?? []).values() });
    }
  }
}
