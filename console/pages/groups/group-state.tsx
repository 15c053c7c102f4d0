import type { VNode } from 'preact';
import type { GroupView } from '../../../src/api/views/group-view.ts';
import { outcomeOf } from '../../shared/state-counts.tsx';
import { State } from '../../ui/state.tsx';

/** Shows the state of a group or, once it is finished, how its jobs ended. */
export function GroupState({ group: { state, counts } }: { readonly group: GroupView }): VNode {
  if (state !== 'finished') return <State state={state} tone="active" />;
  return <State state={outcomeOf(counts)} />;
}
