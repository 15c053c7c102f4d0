import type { VNode } from 'preact';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import { State } from '../../ui/state.tsx';

export function PoolState({ pool: { state, problem, mismatch } }: { readonly pool: PoolView }): VNode {
  return state === 'active' && (problem ?? mismatch) !== null ? (
    <State state="problem" tone="bad" />
  ) : (
    <State state={state} />
  );
}
