import type { TokenId } from '../../base/ids.ts';
import { handOverCreated } from '../access/created-tokens.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { removeRunner } from './members.ts';
import { workersOf } from './workers.ts';

/**
 * Removes tokens of clients and join tokens, and the workers that have registered with them.
 * @param creator what those that stay count as created with from now on, if a removed one created them
 */
export function removeTokens(changes: ChangeSet, ids: ReadonlySet<TokenId>, creator?: TokenId): void {
  const { tokens, joinTokens } = changes.state;
  for (const id of ids) {
    if (tokens.has(id)) changes.put(tokens, id, null);
    else changes.put(joinTokens, id, null);
  }
  for (const worker of workersOf(changes.state, ids))
    removeRunner(changes, worker, 'the token of its worker was revoked');
  handOverCreated(changes, ids, creator);
}
