import { JOB_TREE_LIMITS } from './limits.ts';
import { type Counts, type TreeLevel, type TreeNode, withoutZeros } from './tree-node.ts';

export const FAILED_JOB_STATES = ['failed', 'timedOut', 'lost', 'expired'] as const;
export const RUNNING_JOB_STATES = ['assigned', 'running'] as const;

const FAILED: readonly string[] = [...FAILED_JOB_STATES, 'incomplete'];
const RUNNING: readonly string[] = RUNNING_JOB_STATES;

/** What is known of the nodes that were not read: there are none, there are some, or the counts of all by state. */
export type Unread = 'none' | 'some' | Counts;

/** Of a large level, keeps what has failed, then what runs, then what is not a job, in the given order. */
export function foldLevel(all: readonly TreeNode[], unread: Unread = 'none'): TreeLevel {
  const { levelNodes } = JOB_TREE_LIMITS;
  if (all.length <= levelNodes && unread === 'none') return { nodes: all, folded: null };
  const wanted = [all.filter(hasFailed), all.filter(isRunning), all.filter(({ kind }) => kind !== 'job')];
  const shown = new Set([...new Set(wanted.flat())].slice(0, levelNodes));
  const counts = typeof unread === 'string' ? countStates(all) : { ...unread };
  for (const { state } of shown) counts[state] = (counts[state] ?? 0) - 1;
  return {
    nodes: all.filter((node) => shown.has(node)),
    folded: { counts: withoutZeros(counts), more: unread === 'some' },
  };
}

function hasFailed({ kind, state, counts }: TreeNode): boolean {
  return kind === 'group' ? FAILED.some((failed) => failed in counts) : FAILED.includes(state);
}

function isRunning({ kind, state }: TreeNode): boolean {
  return kind === 'group' ? state !== 'finished' : RUNNING.includes(state);
}

function countStates(nodes: readonly TreeNode[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { state } of nodes) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}
