import type { VNode } from 'preact';
import type { GroupView } from '../../../src/api/views/group-view.ts';
import { State } from '../../ui/state.tsx';

/** A finished group is shown by how its jobs ended. */
export function GroupState({ group: { state, counts, cancelledBy } }: { readonly group: GroupView }): VNode {
  if (state !== 'finished') return <State state={state} tone="active" />;
  if (counts.failed + counts.timedOut + counts.lost + counts.expired > 0) return <State state="failed" />;
  return <State state={cancelledBy !== null || counts.cancelled > 0 ? 'cancelled' : 'succeeded'} />;
}
