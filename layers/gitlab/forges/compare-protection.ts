import { SYSTEM } from '../../../src/access/auth.ts';
import type { ListedRefs } from '../rules/forges/list-refs.ts';
import { trustOfRef } from '../rules/forges/preparation.ts';
import { headKey, parseRef, type Repository } from '../rules/forges/repository.ts';
import { pipelinesOfProtectedRefs, preparingAsProtected } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeContext } from './forge-context.ts';
import { OutsideFailure } from './outside-requests.ts';

/**
 * Withdraws the trust of the pipelines whose ref is deleted or no longer protected, and restores it if that changes
 * back. Otherwise a retry would give their code the present protected variables.
 * @throws OutsideFailure
 */
export async function compareProtection(
  context: ForgeContext,
  repository: Repository,
  current: ListedRefs['commits'],
  signal: AbortSignal,
): Promise<void> {
  const { replica, forges } = context;
  const { id, settings } = repository;
  const trusted = [
    ...pipelinesOfProtectedRefs(replica.state, id).map(({ event, group }) => ({ event, trust: group.trust })),
    ...preparingAsProtected(replica.state, id).map((event) => ({ event, trust: 'protected' })),
  ];
  for (const [ref, ofRef] of Map.groupBy(trusted, ({ event }) => event.ref ?? '')) {
    const parsed = parseRef(ref);
    if (parsed.kind === 'pullRequest') continue;
    // GitHub answers with a redirect for the old name of a renamed branch.
    const isProtectedBranch =
      parsed.kind === 'branch' &&
      current.has(ref) &&
      (await forges.clientOf(repository).isProtected(parsed.name, signal));
    const isProtected = current.has(ref) && trustOfRef(parsed, settings, isProtectedBranch) === 'protected';
    if (ofRef.every(({ trust }) => (trust === 'protected') === isProtected)) continue;
    // Another branch may have been renamed to this name.
    const head = replica.state.of(GitlabTables).repositoryHeads.get(headKey({ repository: id, ref }));
    if (isProtected && (head === undefined || head.isDoubted)) continue;
    const [result] = await replica.propose(SYSTEM, [{ kind: 'noteRefProtection', id, ref, isProtected }]);
    if (result?.ok === false) throw new OutsideFailure(result.message);
  }
}
