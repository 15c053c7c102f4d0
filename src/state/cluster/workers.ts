import type { NodeId, TokenId } from '../../base/ids.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { TokenRecord } from '../tables/records.ts';
import type { ClusterState } from '../tables/state.ts';
import { noteLeft } from './machines.ts';

/** Removes the credential of a worker, if there is one. The caller removes its runner. */
export function removeWorkerCredential(changes: ChangeSet, id: NodeId): void {
  const { workerCredentials, tokens } = changes.state;
  const credential = workerCredentials.get(id);
  if (credential === undefined) return;
  changes.put(workerCredentials, id, null);
  if (credential.machine !== undefined) noteLeft(changes, credential.machine);
  const token = credential.token && tokens.get(credential.token);
  if (token !== undefined) countWorkers(changes, token, { used: 0, present: -1 });
}

/** Adds to the counts in the token of a pool. */
export function countWorkers(changes: ChangeSet, token: TokenRecord, more: { used: number; present: number }): void {
  const { workers } = token;
  if (workers === undefined) return;
  const counts = { used: workers.used + more.used, present: workers.present + more.present };
  changes.put(changes.state.tokens, token.id, { ...token, workers: { ...workers, ...counts } });
}

/** The workers that have registered with these tokens, in the same order at every replica. */
export function workersOf({ workerCredentials }: ClusterState, tokens: ReadonlySet<TokenId>): readonly NodeId[] {
  return [...workerCredentials]
    .flatMap(([id, { token }]) => (token !== undefined && tokens.has(token) ? [id] : []))
    .toSorted();
}
