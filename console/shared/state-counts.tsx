import type { VNode } from 'preact';
import { formatStateCounts } from '../../src/api/wording/format.ts';
import { toneOf } from '../ui/state.tsx';

/** Shows the shares of the states as one bar, and their numbers in words. Zeros are left out. */
export function StateCounts({ counts }: { readonly counts: Readonly<Record<string, number>> }): VNode {
  const shown = Object.entries(counts).filter(([, count]) => count > 0);
  return (
    <span class="state-counts">
      <span class="meter-track" aria-hidden="true">
        {shown.map(([state, count]) => (
          <span class={toneOf(state)} style={{ flexGrow: String(count) }} />
        ))}
      </span>
      {formatStateCounts(counts) || 'none'}
    </span>
  );
}

/** Returns the overall outcome of jobs that have all ended, from their numbers by state. */
export function outcomeOf(counts: Readonly<Record<string, number>>): string {
  const states = Object.keys(counts).filter((state) => counts[state] !== 0);
  if (states.some((state) => toneOf(state) === 'bad')) return 'failed';
  return states.includes('cancelled') ? 'cancelled' : 'succeeded';
}
