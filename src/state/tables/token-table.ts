import type { TokenId } from '../../base/ids.ts';
import type { TokenRecord } from './records.ts';
import { Table } from './table.ts';

/** The tokens of clients, which can also be found by the id that they had before they were rotated. */
export class TokenTable extends Table<'token', TokenId, TokenRecord> {
  /** The ids of the tokens that have replaced a token, by its `firstId`. */
  readonly #successors = new Map<TokenId, Set<TokenId>>();

  override set(id: TokenId, token: TokenRecord): this {
    const { firstId } = token;
    if (firstId !== undefined) this.#successors.set(firstId, (this.#successors.get(firstId) ?? new Set()).add(id));
    return super.set(id, token);
  }

  override delete(id: TokenId): boolean {
    const { firstId = id } = this.get(id) ?? {};
    const successors = this.#successors.get(firstId);
    if (successors?.delete(id) === true && successors.size === 0) this.#successors.delete(firstId);
    return super.delete(id);
  }

  /**
   * Returns the token that is valid longest among a token and those that have replaced it, which all have the same
   * rights.
   */
  longestValid(firstId: TokenId): TokenRecord | undefined {
    const ids = [firstId, ...[...(this.#successors.get(firstId) ?? [])].toSorted()];
    let longest: TokenRecord | undefined;
    for (const token of ids.flatMap((id) => this.get(id) ?? [])) {
      if (longest === undefined || (token.expiresAt ?? Infinity) >= (longest.expiresAt ?? Infinity)) longest = token;
    }
    return longest;
  }
}
