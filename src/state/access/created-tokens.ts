import type { TokenId } from '../../base/ids.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';

interface Created {
  readonly id: TokenId;
  readonly createdWith?: TokenId;
}

/**
 * The tokens and all that were created with them, directly or not, also join tokens. Left out are `kept` and those that
 * it created.
 */
export function withCreated(
  { tokens, joinTokens }: ClusterState,
  ids: Iterable<TokenId>,
  kept: TokenId | null,
): ReadonlySet<TokenId> {
  const all: readonly Created[] = [...tokens.values(), ...joinTokens.values()];
  const createdWith = Map.groupBy(all, (token) => token.createdWith);
  const found = new Set(ids);
  // The set grows while it is read.
  for (const parent of found) {
    for (const { id } of createdWith.get(parent) ?? []) if (id !== kept) found.add(id);
  }
  return found;
}

/** Lets the tokens that these have created count as created with `creator`, or with none. */
export function handOverCreated(changes: ChangeSet, ids: ReadonlySet<TokenId>, creator: TokenId | undefined): void {
  const { tokens, joinTokens } = changes.state;
  const isOrphan = ({ createdWith }: Created): boolean => createdWith !== undefined && ids.has(createdWith);
  for (const one of tokens.values()) if (isOrphan(one)) changes.put(tokens, one.id, adopted(one, creator));
  for (const one of joinTokens.values()) if (isOrphan(one)) changes.put(joinTokens, one.id, adopted(one, creator));
}

function adopted<One extends Created>({ createdWith: _, ...rest }: One, creator: TokenId | undefined) {
  return creator === undefined ? rest : { ...rest, createdWith: creator };
}
