import { CHARACTER_PX } from './bar.ts';
import type { GraphNode } from './collapse.ts';

/** The size of a node in pixels. The nodes of a layer are wider if a label needs it. */
export const GRAPH_NODE_SIZE = { width: 232, height: 34 } as const;
const NODE_WIDTH_MAX = 800;
/** The width in pixels of the state and the duration beside a label. */
const BESIDE_LABEL = 110;
const LAYER_GAP = 52;
const GAP = 10;

/** The position of a node, or of the lane in which its edges pass through a later layer. `y` is its middle. */
interface Position {
  readonly node: GraphNode;
  readonly x: number;
  y: number;
  readonly height: number;
  readonly before: readonly Position[];
}

export interface GraphLayout {
  readonly width: number;
  readonly height: number;
  /** The nodes layer by layer, and in each from the top. `edges` has an SVG path from each need of the node. */
  readonly nodes: readonly {
    readonly node: GraphNode;
    readonly x: number;
    readonly y: number;
    readonly width: number;
    readonly edges: ReadonlyMap<GraphNode, string>;
  }[];
}

/** Places the layers from left to right, and each node near the middle of its needs. No edge passes behind a node. */
export function layOutGraph(nodes: readonly GraphNode[]): GraphLayout {
  const lastUse = new Map<GraphNode, number>();
  for (const { needs, layer } of nodes)
    for (const need of needs) lastUse.set(need, Math.max(layer, lastUse.get(need) ?? 0));
  const layers = [...Map.groupBy(nodes, ({ layer }) => layer)].toSorted(([a], [b]) => a - b);
  const placed: GraphLayout['nodes'][number][] = [];
  /** Where the edges of each node leave the previous layer, and their path up to there. */
  let exits = new Map<GraphNode, { readonly position: Position; readonly path: string }>();
  let nextX = 0;
  let height = 0;
  for (const [layer, members] of layers) {
    const wanted = members.map(({ label }) => label.length * CHARACTER_PX + BESIDE_LABEL);
    const x = nextX;
    const width = Math.min(NODE_WIDTH_MAX, Math.max(GRAPH_NODE_SIZE.width, ...wanted));
    nextX += width + LAYER_GAP;
    const previous = exits;
    const positionOf = (node: GraphNode, size: number, sources: Iterable<GraphNode>): Position => {
      const before = [...sources].flatMap((source) => previous.get(source)?.position ?? []);
      return { node, x, height: size, before, y: before.reduce((sum, { y }) => sum + y / before.length, 0) };
    };
    const passing = [...previous.keys()].filter((node) => (lastUse.get(node) ?? 0) > layer);
    const positions = [
      ...members.map((node) => positionOf(node, GRAPH_NODE_SIZE.height, node.needs)),
      ...passing.map((node) => positionOf(node, 0, [node])),
    ].toSorted((a, b) => a.y - b.y);
    height = Math.max(height, spread(positions));
    exits = new Map();
    for (const position of positions) {
      const { node, y, before } = position;
      const edges = new Map(
        before.map((from) => [from.node, `${previous.get(from.node)?.path}${curve(from, position)}`]),
      );
      if (position.height > 0) placed.push({ node, x, y: y - GRAPH_NODE_SIZE.height / 2, width, edges });
      const path = position.height > 0 ? `M${x + width} ${y}` : `${edges.get(node)}h${width}`;
      exits.set(node, { position, path });
    }
  }
  return { width: Math.max(0, nextX - LAYER_GAP), height, nodes: placed };
}

/**
 * Moves the positions of a layer apart so that they do not overlap, and keeps their average `y` where possible. Returns
 * the bottom edge of the last position.
 */
function spread(positions: readonly Position[]): number {
  let bottom = -Infinity;
  let moved = 0;
  for (const position of positions) {
    const y = Math.max(position.y, bottom + GAP + position.height / 2);
    moved += (y - position.y) / positions.length;
    position.y = y;
    bottom = y + position.height / 2;
  }
  const shift = Math.min(moved, (positions[0]?.y ?? 0) - GRAPH_NODE_SIZE.height / 2);
  for (const position of positions) position.y = Math.round(position.y - shift);
  return Math.ceil(bottom - shift);
}

function curve(from: Position, { x, y }: Position): string {
  return `C${x - LAYER_GAP / 2} ${from.y} ${x - LAYER_GAP / 2} ${y} ${x} ${y}`;
}
