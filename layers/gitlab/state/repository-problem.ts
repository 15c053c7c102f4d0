import { isRefusal } from '../../../src/base/refusal.ts';
import { type ClusterState, identify } from '../../../src/state/index.ts';
import type { Repository } from '../rules/forges/repository.ts';

export const OWNER_ENDED = 'the token that connected the repository has ended: connect it again';

/** Returns why the changes of a repository get no pipeline or no status, or null if they do. */
export function problemOfRepository(state: ClusterState, { owner, problems }: Repository): string | null {
  if (isRefusal(identify(state, owner, state.cluster?.clock ?? 0))) return OWNER_ENDED;
  return problems.reading ?? (problems.reporting && `statuses are not posted: ${problems.reporting}`);
}
