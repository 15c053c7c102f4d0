import { CHARACTER_PX } from './bar.ts';
import type { GraphNode } from './collapse.ts';

/** In pixels. The nodes of a layer are wider if a label needs it. */
export const NODE = { width: 232, height: 34 } as const;
const NODE_WIDTH_MAX = 800;
/** The state and the duration beside a label. */
const BESIDE_LABEL = 110;
const LAYER_GAP = 52;
const GAP = 10;

/** A node, or the lane in which its edges pass a layer. `y` is its middle. */
interface Place {
  readonly node: GraphNode;
  readonly x: number;
  y: number;
  readonly height: number;
  readonly before: readonly Place[];
}

export interface Layout {
  readonly width: number;
  readonly height: number;
  /** Layer by layer, from the top. `edges` has an SVG path from each of its needs. */
  readonly nodes: readonly {
    readonly node: GraphNode;
    readonly x: number;
    readonly y: number;
    readonly width: number;
    readonly edges: ReadonlyMap<GraphNode, string>;
  }[];
}

/** Layers from left to right, each node near the middle of its needs. No edge passes behind a node. */
export function layOut(nodes: readonly GraphNode[]): Layout {
  const lastUse = new Map<GraphNode, number>();
  for (const { needs, layer } of nodes)
    for (const need of needs) lastUse.set(need, Math.max(layer, lastUse.get(need) ?? 0));
  const layers = [...Map.groupBy(nodes, ({ layer }) => layer)].toSorted(([a], [b]) => a - b);
  const placed: Layout['nodes'][number][] = [];
  /** Where the edges of each node leave the previous layer, and their path up to there. */
  let exits = new Map<GraphNode, { readonly place: Place; readonly path: string }>();
  let nextX = 0;
  let height = 0;
  for (const [layer, members] of layers) {
    const wanted = members.map(({ label }) => label.length * CHARACTER_PX + BESIDE_LABEL);
    const x = nextX;
    const width = Math.min(NODE_WIDTH_MAX, Math.max(NODE.width, ...wanted));
    nextX += width + LAYER_GAP;
    const previous = exits;
    const placeOf = (node: GraphNode, size: number, sources: Iterable<GraphNode>): Place => {
      const before = [...sources].flatMap((source) => previous.get(source)?.place ?? []);
      return { node, x, height: size, before, y: before.reduce((sum, { y }) => sum + y / before.length, 0) };
    };
    const passing = [...previous.keys()].filter((node) => (lastUse.get(node) ?? 0) > layer);
    const places = [
      ...members.map((node) => placeOf(node, NODE.height, node.needs)),
      ...passing.map((node) => placeOf(node, 0, [node])),
    ].toSorted((a, b) => a.y - b.y);
    height = Math.max(height, spread(places));
    exits = new Map();
    for (const place of places) {
      const { node, y, before } = place;
      const edges = new Map(before.map((from) => [from.node, `${previous.get(from.node)?.path}${curve(from, place)}`]));
      if (place.height > 0) placed.push({ node, x, y: y - NODE.height / 2, width, edges });
      const path = place.height > 0 ? `M${x + width} ${y}` : `${edges.get(node)}h${width}`;
      exits.set(node, { place, path });
    }
  }
  return { width: Math.max(0, nextX - LAYER_GAP), height, nodes: placed };
}

/** Moves the places apart, and keeps their middle where possible. @returns the lower end of the last */
function spread(places: readonly Place[]): number {
  let bottom = -Infinity;
  let moved = 0;
  for (const place of places) {
    const y = Math.max(place.y, bottom + GAP + place.height / 2);
    moved += (y - place.y) / places.length;
    place.y = y;
    bottom = y + place.height / 2;
  }
  const shift = Math.min(moved, (places[0]?.y ?? 0) - NODE.height / 2);
  for (const place of places) place.y = Math.round(place.y - shift);
  return Math.ceil(bottom - shift);
}

function curve(from: Place, { x, y }: Place): string {
  return `C${x - LAYER_GAP / 2} ${from.y} ${x - LAYER_GAP / 2} ${y} ${x} ${y}`;
}
