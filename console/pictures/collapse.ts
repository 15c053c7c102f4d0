import type { Bar } from './bar.ts';

/** The maximum number of nodes in a dependency graph. */
export const GRAPH_NODES_MAX = 300;

/** A node of the dependency graph, which stands for one bar or for several of one layer. */
export interface GraphNode {
  readonly label: string;
  readonly bars: readonly Bar[];
  /** The column of the node. It is higher than the layers of all the node's needs. */
  readonly layer: number;
  readonly needs: ReadonlySet<GraphNode>;
}

/**
 * Merges any number of bars into at most `most` graph nodes. If there are too many bars, the bars of a layer whose
 * labels differ only in numbers or matrix values become one node. If there are still too many nodes, one or more whole
 * layers become one node.
 */
export function collapseBars(bars: readonly Bar[], most: number = GRAPH_NODES_MAX): readonly GraphNode[] {
  const depths = depthsOf(bars);
  const depthOf = ({ id }: Bar): number => depths.get(id) ?? 0;
  let sets = Map.groupBy(bars, (bar) => (bars.length <= most ? bar.id : `${depthOf(bar)} ${stemOf(bar)}`));
  let perLayer = 1;
  if (sets.size > most) {
    perLayer = Math.ceil((1 + bars.reduce((deepest, bar) => Math.max(deepest, depthOf(bar)), 0)) / most);
    sets = Map.groupBy(bars, (bar) => String(Math.floor(depthOf(bar) / perLayer)));
  }
  const nodeOf = new Map<string, GraphNode>();
  const nodes = [...sets.values()].map((members) => {
    const layer = Math.floor(depthOf(members[0] as Bar) / perLayer);
    const node = { label: labelOf(members), bars: members, layer, needs: new Set<GraphNode>() };
    for (const { id } of members) nodeOf.set(id, node);
    return node;
  });
  for (const node of nodes) {
    for (const needs of new Set(node.bars.map((bar) => bar.needs))) {
      for (const id of needs ?? []) {
        const need = nodeOf.get(id);
        if (need !== undefined && need.layer < node.layer) node.needs.add(need);
      }
    }
  }
  return nodes;
}

/** Returns a label without its variable parts: `test 3/20` and `test: [linux, 22]` become `test *` and `test: *`. */
function stemOf({ label }: Bar): string {
  return label.replace(/: \[.*/s, ': *').replaceAll(/\d+(\/\d+)?/g, '*');
}

function labelOf(bars: readonly Bar[]): string {
  const first = bars[0] as Bar;
  if (bars.every(({ label }) => label === first.label)) return first.label;
  const stem = stemOf(first);
  return bars.every((bar) => stemOf(bar) === stem) ? stem : `${first.label} and others`;
}

/** Returns the length of the longest chain of needs before each bar. Uses no recursion, because chains can be long. */
function depthsOf(bars: readonly Bar[]): ReadonlyMap<string, number> {
  const byId = new Map(bars.map((bar) => [bar.id, bar]));
  const depths = new Map<string, number>();
  const entered = new Set<string>();
  const stack = bars.toReversed();
  for (let bar = stack.pop(); bar !== undefined; bar = stack.pop()) {
    const { id, needs = [] } = bar;
    if (depths.has(id)) continue;
    const open = entered.has(id) ? [] : needs.filter((need) => !entered.has(need) && byId.has(need));
    entered.add(id);
    if (open.length === 0)
      depths.set(
        id,
        needs.reduce((depth, need) => Math.max(depth, 1 + (depths.get(need) ?? -1)), 0),
      );
    else stack.push(bar, ...open.map((need) => byId.get(need) as Bar));
  }
  return depths;
}
