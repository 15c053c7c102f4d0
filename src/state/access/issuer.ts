import type { ChangeSet } from '../tables/change-set.ts';

/** From now on jobs have no identity, and the keys of those that they had are no longer published. */
export function removeIssuer(changes: ChangeSet): void {
  const { state } = changes;
  for (const id of state.signingKeys.keys()) changes.put(state.signingKeys, id, null);
  if (state.cluster?.issuerUrl === undefined) return;
  const { issuerUrl: _, ...rest } = state.cluster;
  state.cluster = rest;
}
