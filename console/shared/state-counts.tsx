import type { VNode } from 'preact';
import { formatCount, inWords } from '../ui/format.ts';
import { toneOf } from '../ui/state.tsx';

/** The shares of the states as one bar, and their numbers in words. Zeros are left out. */
export function StateCounts({ counts }: { readonly counts: Readonly<Record<string, number>> }): VNode {
  const shown = Object.entries(counts).filter(([, count]) => count > 0);
  return (
    <span class="state-counts">
      <span class="meter-track" aria-hidden="true">
        {shown.map(([state, count]) => (
          <span class={toneOf(state)} style={{ flexGrow: String(count) }} />
        ))}
      </span>
      {shown.map(([state, count]) => `${formatCount(count)} ${inWords(state)}`).join(', ') || 'none'}
    </span>
  );
}
