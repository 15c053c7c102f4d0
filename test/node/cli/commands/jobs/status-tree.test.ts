import { expect, it } from 'vitest';
import { describeTree } from '../../../../../node/cli/commands/jobs/status-tree.ts';
import { TREE_NODE_DEFAULTS, NO_CHILDREN, type TreeNode } from '../../../../../src/client/job-tree/tree-node.ts';

const START = '2026-01-01T00:00:00.250Z';

function node(name: string, changes: Partial<TreeNode> = {}): TreeNode {
  return {
    ...TREE_NODE_DEFAULTS,
    kind: 'job',
    id: name,
    project: 'p',
    name,
    state: 'running',
    children: NO_CHILDREN,
    ...changes,
  };
}

it('prints a line for each node, and says what is left out', () => {
  const folded = { counts: { succeeded: 7, queued: 2 }, more: true };
  const run = node('unit', { kind: 'testRun', counts: { passed: 3 }, children: { nodes: [node('w')], folded } });
  const root = node('a', { startedAt: START, children: { nodes: [run, node('b', { children: null })], folded: null } });
  expect(describeTree(root, Date.parse(START) + 5000, null).split('\n')).toEqual([
    'WHAT              STATE    STARTED               TOOK  ID    DETAILS',
    'job a             running  2026-01-01T00:00:00Z  5s    a',
    '├─ test run unit  running                              unit  3 passed',
    '│  ├─ job w       running                              w',
    '│  └─ …                                                      7 succeeded, 2 queued; only the newest 1000 were counted',
    '└─ job b          running                              b     children not loaded: the tree is too large',
  ]);
});

it('prints no escapes or line breaks of users', () => {
  const text = '\u001b]0;title\u0007\u001b[2Jx\n\u009b31m\u202ey';
  const printed = describeTree(node(text, { detail: text, state: text }), 0, null);
  expect(printed.split('\n')).toHaveLength(2);
  expect(printed.replace('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u);
});

it('cuts a name only where there is no room for it', () => {
  const name = 'n'.repeat(80);
  const isWhole = (columns: number | null) => describeTree(node(name, { id: 'a' }), 0, columns).includes(name);
  expect([100, 140, null].map(isWhole)).toEqual([false, true, true]);
});
