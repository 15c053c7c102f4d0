import type { MemberView, QueueView, RunnerView, StatsView } from '../../../../src/api/views/views.ts';
import {
  formatShortDuration,
  formatNumber,
  formatShare,
  formatSize,
  trimZero,
} from '../../../../src/api/wording/format.ts';
import { shortId } from '../../../../src/base/object-names.ts';
import { FINAL_STATES } from '../../../../src/jobs/job.ts';
import { formatAge, formatRunnerLabels } from '../../terminal/format-values.ts';
import type { Style } from '../../terminal/program-output.ts';
import { plain } from '../../terminal/plain-text.ts';
import { layOutTable } from '../../terminal/table.ts';
import { truncateToWidth } from '../../terminal/text-width.ts';
import type { Rates, TopSnapshot } from './top-snapshot.ts';

export type FrameSort = 'busiest' | 'name';

export interface FrameOptions {
  readonly columns: number;
  /** The height of the frame, or null for no limit. */
  readonly rows: number | null;
  readonly sort: FrameSort;
}

/** One line and its style. */
export interface FrameLine {
  readonly text: string;
  readonly style: Style;
}

/** A heading and its rows, of which as many are shown as fit. */
interface Block {
  readonly heading: string;
  readonly rows: readonly FrameLine[];
}

const BAR_WIDTH = 8;
const WARNINGS = 2;

const MEMBER_HEADING = ['MEMBER', 'ROLE', '', 'HEALTH', 'COMMITTED', 'APPLIED', 'LAG', 'SEEN', 'HTTP'];

const RUNNER_HEADING = ['RUNNER', 'STATE', 'JOBS', 'CPU', 'MEMORY', 'LOAD', 'LABELS'];

const QUEUE_HEADING = ['QUEUE', 'STATE', 'WEIGHT', 'QUEUED', 'RUNNING', 'SHARE'];

/** The number of lines that a block needs besides its rows: an empty line and the heading. */
const BLOCK_OVERHEAD = 2;

/** Renders a frame within the given rows and columns; what does not fit is cut. */
export function renderFrame(snapshot: TopSnapshot, { columns, rows, sort }: FrameOptions): FrameLine[] {
  const head = headLines(snapshot);
  const blocks = [
    membersBlock(snapshot, columns),
    runnersBlock(snapshot, columns, sort),
    queuesBlock(snapshot, columns, sort),
  ];
  const present = blocks.filter((tableBlock) => tableBlock !== null);
  const body = fitBlocks(present, rows === null ? null : Math.max(0, rows - head.length));
  return [...head, ...body]
    .slice(0, rows ?? undefined)
    .map(({ text, style }) => ({ text: truncateToWidth(text, columns), style }));
}

function headLines({ at, cluster, stats, rates }: TopSnapshot): FrameLine[] {
  const { jobs, totals, oldestQueued } = stats;
  const ended = FINAL_STATES.filter((state) => totals.ended[state] > 0).map(
    (state) => `${formatNumber(totals.ended[state])} ${state}`,
  );
  const warnings = cluster?.warnings ?? [];
  return [
    { text: formatTitle(at, cluster), style: 'bold' },
    line(
      `jobs    ${formatNumber(jobs.waiting)} waiting, ${formatNumber(jobs.queued)} queued, ${formatNumber(jobs.assigned)} assigned, ${formatNumber(jobs.running)} running`,
    ),
    line(`rates   ${describeRates(rates)}`),
    line(`ended   ${ended.length === 0 ? 'none yet' : ended.join(', ')}`),
    line(`oldest  ${oldestQueued === null ? 'none queued' : describeOldest(oldestQueued, at)}`),
    ...warnings
      .slice(0, WARNINGS)
      .map(({ code, detail }): FrameLine => ({ text: plain(`warning: ${detail} (${code})`), style: 'yellow' })),
  ];
}

function formatTitle(at: string, cluster: TopSnapshot['cluster']): string {
  const time = at.slice(11, 19);
  if (cluster === null) return `quorate  ${time}`;
  const { clusterId, leader, term, commitIndex } = cluster;
  const lead = leader === null ? 'no leader' : `leader ${shortId(leader)}`;
  return `quorate  ${time}Z  cluster ${shortId(clusterId)}  ${lead}  term ${term}  committed ${formatNumber(commitIndex)}`;
}

function describeRates({ submitted, started, ended }: Rates): string {
  const shown = (rate: number | null): string => (rate === null ? '?' : rate.toFixed(1));
  return `${shown(submitted)}/s submitted, ${shown(started)}/s started, ${shown(ended)}/s ended`;
}

function describeOldest(
  { id, name, queue, project, submittedAt }: NonNullable<StatsView['oldestQueued']>,
  at: string,
): string {
  const age = formatShortDuration(Math.max(0, Date.parse(at) - Date.parse(submittedAt)));
  return plain(`submitted ${age} ago: ${id}${name === null ? '' : ` ${name}`}, in ${queue} for ${project}`);
}

function membersBlock({ at, cluster }: TopSnapshot, columns: number): Block | null {
  if (cluster === null) return null;
  const now = Date.parse(at);
  const rows = cluster.members.map((member) => memberCells(member, cluster.leader, now));
  return tableBlock(MEMBER_HEADING, rows, columns, (i) => (cluster.members[i]?.health === 'alive' ? 'plain' : 'red'));
}

function memberCells(member: MemberView, leader: string | null, now: number): readonly string[] {
  const { id, role, health, commitIndex, appliedIndex, lag, lastSeen, http } = member;
  const shown = (value: number | null): string => (value === null ? '?' : String(value));
  const seen = lastSeen === null ? '?' : formatAge(now - Date.parse(lastSeen));
  return [
    shortId(id),
    role,
    id === leader ? 'leader' : '',
    health,
    shown(commitIndex),
    shown(appliedIndex),
    shown(lag),
    seen,
    http ?? '',
  ];
}

function runnersBlock({ runners }: TopSnapshot, columns: number, sort: FrameSort): Block | null {
  if (runners === null) return null;
  const sorted = runners.toSorted(
    (a, b) => (sort === 'busiest' ? b.running.length - a.running.length : 0) || byText(a.id, b.id),
  );
  const styles = { ready: 'plain', paused: 'red', stopped: 'yellow', draining: 'yellow', lost: 'red' } as const;
  return tableBlock(RUNNER_HEADING, sorted.map(runnerCells), columns, (i) => styles[shownState(sorted[i])]);
}

function shownState(runner: RunnerView | undefined): RunnerView['state'] | 'paused' | 'stopped' {
  if (runner === undefined) return 'ready';
  if (runner.stopped !== undefined) return 'stopped';
  return runner.state === 'ready' && runner.paused !== undefined ? 'paused' : runner.state;
}

function runnerCells(runner: RunnerView): readonly string[] {
  const { id, running, total, free, load, labels, hosted } = runner;
  const isCounted = hosted?.resources !== 'uncounted';
  const cpu = total.cpu - free.cpu;
  const memory = total.memory - free.memory;
  return [
    shortId(id),
    shownState(runner),
    String(running.length),
    isCounted ? `${bar(cpu, total.cpu)} ${trimZero(cpu)}/${trimZero(total.cpu)}` : '',
    isCounted ? `${bar(memory, total.memory)} ${formatSize(Math.max(0, memory))}/${formatSize(total.memory)}` : '',
    load === null ? '?' : load.load1.toFixed(2),
    formatRunnerLabels(labels),
  ];
}

function queuesBlock({ queues }: TopSnapshot, columns: number, sort: FrameSort): Block {
  const work = ({ queued, running }: QueueView): number => queued + running;
  const sorted = queues.toSorted((a, b) => (sort === 'busiest' ? work(b) - work(a) : 0) || byText(a.name, b.name));
  return tableBlock(QUEUE_HEADING, sorted.map(queueCells), columns, (i) =>
    sorted[i]?.paused === true ? 'yellow' : 'plain',
  );
}

function queueCells({ name, paused, weight, queued, running, share }: QueueView): readonly string[] {
  const state = paused ? 'paused' : 'open';
  return [name, state, String(weight), formatNumber(queued), formatNumber(running), formatShare(share)];
}

function tableBlock(
  heading: readonly string[],
  cells: readonly (readonly string[])[],
  columns: number,
  styleOf: (row: number) => Style,
): Block {
  // A frame has only one line for each row, so a row that would wrap is cut after its first line.
  const laidOut = layOutTable(heading, cells, columns, heading.slice(1).toReversed());
  const [first = '', ...lines] = laidOut.lines.map(([text = '', more]) => (more === undefined ? text : `${text} …`));
  return { heading: first, rows: lines.map((text, i) => ({ text, style: styleOf(i) })) };
}

function bar(used: number, total: number): string {
  const part = total <= 0 ? 0 : Math.min(1, Math.max(0, used / total));
  const full = Math.round(part * BAR_WIDTH);
  return '█'.repeat(full) + '░'.repeat(BAR_WIDTH - full);
}

function byText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function line(text: string): FrameLine {
  return { text, style: 'plain' };
}

/**
 * Stacks blocks in the available rows. Each block gets an equal share, and rows that a block does not need go to the
 * other blocks. The last line of a truncated block says how many rows were omitted.
 */
function fitBlocks(blocks: readonly Block[], rows: number | null): FrameLine[] {
  const wanted = blocks.map((tableBlock) => Math.max(1, tableBlock.rows.length) + BLOCK_OVERHEAD);
  const given = rows === null ? wanted : divideRows(wanted, rows);
  return blocks.flatMap((tableBlock, i) => fitBlock(tableBlock, given[i] ?? 0));
}

function divideRows(wanted: readonly number[], rows: number): readonly number[] {
  const given = wanted.map(() => 0);
  let left = rows;
  while (left > 0) {
    const unsatisfied = wanted.flatMap((want, i) => (want > (given[i] ?? 0) ? [i] : []));
    if (unsatisfied.length === 0) break;
    const each = Math.max(1, Math.floor(left / unsatisfied.length));
    for (const i of unsatisfied) {
      const more = Math.min(each, left, (wanted[i] ?? 0) - (given[i] ?? 0));
      given[i] = (given[i] ?? 0) + more;
      left -= more;
    }
  }
  return given;
}

function fitBlock({ heading, rows }: Block, room: number): FrameLine[] {
  if (room <= BLOCK_OVERHEAD) return [];
  const shown = rows.length + BLOCK_OVERHEAD <= room ? rows : rows.slice(0, room - BLOCK_OVERHEAD - 1);
  const rest = rows.length - shown.length;
  return [
    { text: '', style: 'plain' },
    { text: heading, style: 'dim' },
    ...(rows.length === 0 ? [{ text: 'none', style: 'dim' } as const] : shown),
    ...(rest === 0 ? [] : [{ text: `… ${rest} more`, style: 'dim' } as const]),
  ];
}
