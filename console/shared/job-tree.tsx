import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { formatStateCounts, inWords } from '../../src/api/wording/format.ts';
import { shortId } from '../../src/base/object-names.ts';
import {
  groupNode,
  jobNode,
  pipelineNode,
  timesOfNode,
  type TreeLevel,
  type TreeNode,
} from '../../src/client/job-tree/tree-node.ts';
import { client } from '../api/client.ts';
import { useQuery } from '../api/use-query.ts';
import { pathTo } from '../routing/location.ts';
import { Loaded } from '../ui/problem.tsx';
import { State } from '../ui/state.tsx';
import { RunTime } from './job-table.tsx';
import { outcomeOf } from './state-counts.tsx';

/** No event says what a job has started, so open levels are read again until their node has ended. */
const REFRESH_MS = 3000;
const AREAS: Partial<Record<TreeNode['kind'], string>> = {
  pipeline: 'pipelines',
  job: 'jobs',
  group: 'groups',
  testRun: 'tests',
  build: 'builds',
};

/**
 * The functions that read the root of a tree, by its kind. `jobTree.find` is avoided, because it tries each kind and
 * the browser logs each 404 as an error.
 */
const ROOTS = {
  job: async (id: string, signal: AbortSignal) => jobNode(await client.jobs.get(id, { signal })),
  group: async (id: string, signal: AbortSignal) => groupNode(await client.groups.get(id, { signal })),
  pipeline: async (id: string, signal: AbortSignal) => pipelineNode(await client.pipelines.get(id, { signal })),
};

/** Shows what a job, group or pipeline has started. Each level is loaded when it is opened. */
export function JobTree({ id, kind = 'job' }: { readonly id: string; readonly kind?: keyof typeof ROOTS }): VNode {
  const root = useQuery([id, kind], (signal) => ROOTS[kind](id, signal), { on: ({ subject }) => subject === id });
  return (
    <Loaded query={root}>
      {(node) => (
        <ul class="tree panel" aria-label="Job tree">
          <Branch node={node} isRoot />
        </ul>
      )}
    </Loaded>
  );
}

function Branch({ node, isRoot = false }: { readonly node: TreeNode; readonly isRoot?: boolean }): VNode {
  const { kind, id, project, state, detail, counts, children } = node;
  const [isOpen, setOpen] = useState(isRoot || children !== null);
  const name = node.label ?? node.name ?? shortId(id ?? '');
  const area = AREAS[kind];
  const isLeaf = children?.nodes.length === 0;
  return (
    <li>
      <div class="tree-row">
        {isLeaf ? (
          <span class="tree-toggle" />
        ) : (
          <button
            type="button"
            class="tree-toggle quiet"
            aria-label={`Below ${name}`}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          />
        )}
        <State state={state === 'finished' && kind === 'group' ? outcomeOf(counts) : state} isCompact />
        {id === null || area === undefined ? (
          <span class="tree-name">{name}</span>
        ) : (
          <a class="tree-name" href={pathTo([area, id], kind === 'build' ? { project } : {})}>
            {name}
          </a>
        )}
        {kind !== 'job' && <span class="tag optional">{inWords(kind)}</span>}
        <small class="tree-name optional">{[detail, formatStateCounts(counts)].filter(Boolean).join(', ')}</small>
        <small class="actions">
          <RunTime attempt={timesOfNode(node)} />
        </small>
      </div>
      {isOpen && !isLeaf && (children === null ? <LoadedLevel node={node} /> : <Level level={children} />)}
    </li>
  );
}

function LoadedLevel({ node }: { readonly node: TreeNode }): VNode {
  const isLive = node.finishedAt === null;
  const level = useQuery(
    [node.id, isLive],
    (signal) => client.jobTree.children(node, { signal }),
    isLive ? { everyMs: REFRESH_MS } : {},
  );
  return <Loaded query={level}>{(value) => <Level level={value} />}</Loaded>;
}

function Level({ level: { nodes, folded } }: { readonly level: TreeLevel }): VNode {
  return (
    <ul>
      {nodes.map((node) => (
        <Branch key={`${node.kind} ${node.id ?? node.name}`} node={node} />
      ))}
      {folded !== null && (
        <li class="tree-note">
          Not shown:{' '}
          {[formatStateCounts(folded.counts), folded.more && 'more that were not counted']
            .filter(Boolean)
            .join(', and ')}
        </li>
      )}
      {nodes.length === 0 && folded === null && <li class="tree-note">It has started nothing.</li>}
    </ul>
  );
}
