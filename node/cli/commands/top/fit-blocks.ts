import type { Block, Line } from './frame.ts';

/** The empty line before a block, and its heading. */
const OVERHEAD = 2;

/**
 * Stacks blocks in the available rows. Each gets an equal share, and what one does not need goes to the others. The last
 * line of a truncated block says how many rows were omitted.
 */
export function fitBlocks(blocks: readonly Block[], rows: number | null): Line[] {
  const wanted = blocks.map((block) => Math.max(1, block.rows.length) + OVERHEAD);
  const given = rows === null ? wanted : divide(wanted, rows);
  return blocks.flatMap((block, i) => fitted(block, given[i] ?? 0));
}

function divide(wanted: readonly number[], rows: number): readonly number[] {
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

function fitted({ heading, rows }: Block, room: number): Line[] {
  if (room <= OVERHEAD) return [];
  const shown = rows.length + OVERHEAD <= room ? rows : rows.slice(0, room - OVERHEAD - 1);
  const rest = rows.length - shown.length;
  return [
    { text: '', style: 'plain' },
    { text: heading, style: 'dim' },
    ...(rows.length === 0 ? [{ text: 'none', style: 'dim' } as const] : shown),
    ...(rest === 0 ? [] : [{ text: `… ${rest} more`, style: 'dim' } as const]),
  ];
}
