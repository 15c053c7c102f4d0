import type { VNode } from 'preact';
import { formatCount } from '../../ui/format.ts';
import { Meter } from '../../ui/page.tsx';

interface UseProps {
  readonly used: number;
  readonly limit: number | null;
  readonly format?: (amount: number) => string;
}

/** An amount, and how much of its limit that is. */
export function Use({ used, limit, format = formatCount }: UseProps): VNode {
  if (limit === null) return <span class={used === 0 ? 'muted' : undefined}>{format(used)}</span>;
  return <Meter used={used} total={limit} text={`${format(used)} of ${format(limit)}`} />;
}

export function formatShare(share: number): string {
  return `${Math.round(100 * share)}%`;
}
