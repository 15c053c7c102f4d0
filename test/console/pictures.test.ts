import { describe, expect, it } from 'vitest';
import { type Bar, criticalPath, sumPathTimes } from '../../console/pictures/bar.ts';
import { collapseBars, GRAPH_NODES_MAX } from '../../console/pictures/collapse.ts';
import { layOutGraph, GRAPH_NODE_SIZE } from '../../console/pictures/graph-layout.ts';
import { ticksOf } from '../../console/pictures/time-axis.ts';

/** @param times when it began to wait, began to run, and ended */
function bar(id: string, needs: readonly string[] = [], times?: readonly [number, number, number | null]): Bar {
  const spans: Bar['spans'] = times
    ? [
        { kind: 'waiting', from: times[0], to: times[1] },
        { kind: 'running', from: times[1], to: times[2] },
      ]
    : [];
  return { id, label: id, state: 'succeeded', needs, spans };
}

const many = (count: number, make: (at: number) => Bar) => Array.from({ length: count }, (_, at) => make(at));
const idsOf = (bars: readonly Bar[]) => bars.map(({ id }) => id);

describe('the critical path', () => {
  const builds = [bar('api', [], [0, 1, 9]), bar('web', [], [0, 2, 4])];

  it('follows the needs that ended last, and sums up their times', () => {
    const path = criticalPath([bar('e2e', ['web', 'api', 'gone'], [10, 13, 15]), ...builds, bar('deploy', ['e2e'])]);
    expect(idsOf(path)).toEqual(['api', 'e2e']);
    expect(sumPathTimes(path, 100)).toMatchObject({ waiting: 4, running: 10, between: 1, longest: { id: 'api' } });
  });

  it('ends at what still runs', () => {
    const path = criticalPath([...builds, bar('preview', ['web'], [4, 5, null])]);
    expect(idsOf(path)).toEqual(['web', 'preview']);
    expect(sumPathTimes(path, 20)).toMatchObject({ waiting: 3, running: 17 });
  });

  it('counts overlapping time once', () => {
    const path = [bar('trigger', [], [0, 0, 10]), bar('child', ['trigger'], [1, 2, 10])];
    expect(sumPathTimes(path, 100)).toMatchObject({ waiting: 1, running: 9 });
  });

  it('is empty before anything began, and finite in a cycle', () => {
    expect(criticalPath([bar('a')])).toEqual([]);
    expect(criticalPath([bar('a', ['b'], [0, 1, 2]), bar('b', ['a'], [0, 1, 3])])).toHaveLength(2);
  });
});

describe('collapsing', () => {
  const summary = (bars: readonly Bar[]) =>
    collapseBars(bars).map(({ label, bars: members, layer, needs }) => [label, members.length, layer, needs.size]);

  it('keeps each bar of a small graph, in the layer after its longest chain', () => {
    expect(summary([bar('c', ['a', 'b']), bar('b', ['a']), bar('a', ['gone'])])).toEqual([
      ['c', 1, 2, 2],
      ['b', 1, 1, 1],
      ['a', 1, 0, 0],
    ]);
  });

  it('joins names that differ in numbers', () => {
    const shards = many(GRAPH_NODES_MAX, (at) => bar(`test ${at}/300`, ['build']));
    expect(summary([bar('build'), ...shards, bar('lint', ['build']), bar('merge', idsOf(shards))])).toEqual([
      ['build', 1, 0, 0],
      ['test *', GRAPH_NODES_MAX, 1, 1],
      ['lint', 1, 1, 1],
      ['merge', 1, 2, 1],
    ]);
  });

  it.for([
    ['unrelated names', (at: number) => bar(at.toString(2).replaceAll('0', 'a').replaceAll('1', 'b'))],
    ['one chain', (at: number) => bar(`step ${at}`, [`step ${at + 1}`])],
  ] as const)('loses none of 20,000 bars with %s', ([, make]) => {
    const nodes = collapseBars(many(20_000, make));
    expect(nodes.length).toBeLessThanOrEqual(GRAPH_NODES_MAX);
    expect(nodes.flatMap(({ bars }) => bars)).toHaveLength(20_000);
  });
});

describe('the layout', () => {
  it('has every edge from left to right, and no nodes that overlap or stick out', () => {
    const bars = many(60, (at) =>
      bar(`n${at}`, [`n${Math.floor(at / 3) - 1}`, `n${((at * 7) % 11) * (at > 10 ? 1 : -1) - 1}`]),
    );
    const { nodes, width, height } = layOutGraph(collapseBars(bars));
    expect(nodes).toHaveLength(60);
    for (const { node, x, y, edges } of nodes) {
      expect(nodes.filter((other) => other.x === x && Math.abs(other.y - y) < GRAPH_NODE_SIZE.height)).toHaveLength(1);
      expect(y >= 0).toBe(true);
      expect(y + GRAPH_NODE_SIZE.height <= height).toBe(true);
      expect(x + GRAPH_NODE_SIZE.width <= width).toBe(true);
      expect(new Set(edges.keys())).toEqual(node.needs);
      for (const from of nodes.filter((other) => edges.has(other.node))) {
        expect(from.x).toBeLessThan(x);
        const start = `M${from.x + GRAPH_NODE_SIZE.width} ${from.y + GRAPH_NODE_SIZE.height / 2}C`;
        const end = ` ${x} ${y + GRAPH_NODE_SIZE.height / 2}`;
        expect(edges.get(from.node)).toMatch(new RegExp(`^${start}.*${end}$`));
      }
    }
  });

  it('leads a long edge past the nodes between its ends', () => {
    const [, between, last] = layOutGraph(collapseBars([bar('a'), bar('b', ['a']), bar('c', ['a', 'b'])])).nodes;
    const lane = Number(/ (\d+)h/.exec([...(last?.edges.values() ?? [])].join(''))?.[1]);
    expect(lane).toBeGreaterThan((between?.y ?? NaN) + GRAPH_NODE_SIZE.height);
  });
});

it('labels the time axis with round times', () => {
  expect(ticksOf(3200).map(({ text }) => text)).toEqual(['0', '500ms', '1s', '1.5s', '2s', '2.5s', '3s']);
  expect(ticksOf(20 * 60_000).map(({ text }) => text)).toEqual(['0', '5m', '10m', '15m']);
});
