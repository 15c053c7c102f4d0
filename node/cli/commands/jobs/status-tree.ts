import { formatShortDuration } from '../../../../src/api/wording/format.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import {
  type Counts,
  type Folded,
  JOB_TREE_LIMITS,
  timesOfNode,
  type TreeNode,
} from '../../../../src/client/job-tree/tree-node.ts';
import { resolveTreeNode } from '../../flags/resolve-id.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { Result } from '../../terminal/result.ts';
import { table } from '../../terminal/table.ts';
import { truncateToWidth } from '../../terminal/text-width.ts';

const HEADING = ['WHAT', 'STATE', 'STARTED', 'TOOK', 'ID', 'DETAILS'];
const OPTIONAL = ['STARTED', 'TOOK'];
/** The minimum width to which a name is truncated. That is done here, because `table` never cuts its first column. */
const NAME_COLUMNS_MIN = 50;
const COLUMNS_BESIDE_NAME = 50;

/** Implements `quorate status --tree`: loads the object with the id or name `text`, and all that it has started. */
export async function loadStatusTree(client: QuorateClient, text: string): Promise<Result> {
  const root = await client.jobTree.load(await resolveTreeNode(client, text));
  return { value: root, text: (columns) => describeTree(root, Date.now(), columns) };
}

/**
 * Formats the tree as a table with one row for each node.
 * @param columns the width of the terminal, or null for no limit
 */
export function describeTree(root: TreeNode, now: number, columns: number | null): string {
  /**
   * Returns the rows of a node and its descendants.
   * @param branch the prefix of the node's own line
   * @param indent the prefix of the lines below it
   */
  function rowsOf(node: TreeNode, branch: string, indent: string): string[][] {
    const { nodes = [], folded = null } = node.children ?? {};
    const below = nodes.flatMap((child, at) => {
      const isLast = at === nodes.length - 1 && folded === null;
      return rowsOf(child, `${indent}${isLast ? '└─' : '├─'} `, `${indent}${isLast ? '  ' : '│ '} `);
    });
    const rest = folded === null ? [] : [[`${indent}└─ …`, '', '', '', '', describeFolded(folded)]];
    const room = Math.max(NAME_COLUMNS_MIN, (columns ?? 0) - COLUMNS_BESIDE_NAME);
    const name = columns === null ? node.name : truncateToWidth(plain(node.label ?? node.name ?? ''), room);
    return [treeRow({ ...node, name }, branch, now), ...below, ...rest];
  }
  return table(HEADING, rowsOf(root, '', ''), columns, OPTIONAL);
}

function treeRow(node: TreeNode, branch: string, now: number): string[] {
  const { kind, id, name, state, detail, counts, children } = node;
  const what = `${kind === 'testRun' ? 'test run' : kind} ${name ?? ''}`;
  const { startedAt = null, endedAt = null } = timesOfNode(node) ?? {};
  const end = endedAt === null ? now : Date.parse(endedAt);
  const unloaded = children === null ? 'children not loaded: the tree is too large' : null;
  return [
    `${branch}${what}`,
    state,
    startedAt?.replace(/\.\d+/, '') ?? '',
    startedAt === null ? '' : formatShortDuration(end - Date.parse(startedAt)),
    id ?? '',
    [describeCounts(counts), detail, unloaded].filter(Boolean).join('; '),
  ];
}

function describeFolded({ counts, more }: Folded): string {
  const uncounted = more ? `only the newest ${JOB_TREE_LIMITS.countedItems} were counted` : '';
  return [describeCounts(counts), uncounted].filter(Boolean).join('; ');
}

function describeCounts(counts: Counts): string {
  return Object.entries(counts)
    .map(([what, count]) => `${count} ${what === 'notRun' ? 'not run' : what}`)
    .join(', ');
}
