import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { formatShortDuration, formatNumber } from '../../src/api/wording/format.ts';
import { Empty } from '../ui/page.tsx';
import { State, type Tone, toneOf } from '../ui/state.tsx';
import { type Bar, barEnd, shownTimes } from './bar.ts';
import { collapseBars, type GraphNode } from './collapse.ts';
import { layOutGraph, GRAPH_NODE_SIZE } from './graph-layout.ts';

/** The tones from the most to the least urgent. A node of several bars shows and links to its most urgent bar. */
const URGENCY: readonly Tone[] = ['bad', 'active', 'warn', 'waiting', 'good', 'off'];
const SPOKEN_NEEDS = 5;

/**
 * Draws what waits for what, from left to right. The edges of the node under the pointer or with the focus stand out.
 */
export function Graph({ bars }: { readonly bars: readonly Bar[] }): VNode {
  const { width, height, nodes } = useMemo(() => layOutGraph(collapseBars(bars)), [bars]);
  const [chosen, setChosen] = useState<string>();
  const allEdges = useMemo(() => nodes.flatMap(({ edges }) => [...edges.values()]).join(''), [nodes]);
  const items = useMemo(
    () =>
      nodes.map(({ node, x, y, width: nodeWidth }) => (
        <li
          key={firstBarId(node)}
          style={{ left: `${x}px`, top: `${y}px`, width: `${nodeWidth}px`, height: `${GRAPH_NODE_SIZE.height}px` }}
          onPointerEnter={() => setChosen(firstBarId(node))}
          onPointerLeave={() => setChosen(undefined)}
          onFocusIn={() => setChosen(firstBarId(node))}
        >
          <Card node={node} />
        </li>
      )),
    [nodes],
  );
  if (nodes.length === 0) return <Empty title="No jobs yet" />;
  const chosenEdges = nodes.flatMap(({ node, edges }) =>
    [...edges].flatMap(([need, path]) => (firstBarId(node) === chosen || firstBarId(need) === chosen ? path : [])),
  );
  return (
    <>
      {nodes.length < bars.length && (
        <p class="muted">Similar jobs are shown as one, which leads to a failed or running one if there is any.</p>
      )}
      <div class="graph panel" role="region" aria-label="Dependency graph" tabIndex={0}>
        <div style={{ width: `${width}px`, height: `${height}px` }}>
          <svg width={width} height={height} aria-hidden="true">
            <path d={allEdges} />
            <path class="chosen" d={chosenEdges.join('')} />
          </svg>
          <ol>{items}</ol>
        </div>
      </div>
    </>
  );
}

function firstBarId({ bars }: GraphNode): string | undefined {
  return bars[0]?.id;
}

function Card({ node: { label, bars, needs } }: { readonly node: GraphNode }): VNode {
  const urgency = ({ state }: Bar): number => URGENCY.indexOf(toneOf(state));
  const bar = bars.reduce((first, one) => (urgency(one) < urgency(first) ? one : first));
  const alike = bars.filter(({ state }) => state === bar.state).length;
  const ran = barEnd(bar) === Infinity ? 0 : shownTimes(bar, Infinity).running;
  const count = `${alike < bars.length ? `${formatNumber(alike)} of ` : '× '}${formatNumber(bars.length)}`;
  const spoken = [...needs].slice(0, SPOKEN_NEEDS).map((need) => need.label);
  const content = (
    <>
      <State state={bar.state} isCompact />
      <span class="card-name">{label}</span>
      <small>{bars.length > 1 ? count : ran > 0 && formatShortDuration(ran)}</small>
      {needs.size > 0 && (
        <span class="visually-hidden">
          needs {spoken.join(', ')} {needs.size > SPOKEN_NEEDS && 'and others'}
        </span>
      )}
    </>
  );
  const look = { class: `card ${toneOf(bar.state)}`, title: label };
  return bar.href === undefined ? (
    <span {...look}>{content}</span>
  ) : (
    <a {...look} href={bar.href}>
      {content}
    </a>
  );
}
