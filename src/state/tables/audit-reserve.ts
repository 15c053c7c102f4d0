import { AUDIT_CHAINS, type AuditAction, type AuditChain, ofEachChain } from '../../access/audit/entry.ts';
import { shareHolder } from '../../access/auth.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { NO_PROJECT, Shares, withReserve } from '../../base/shares.ts';
import type { TokenRecord } from './records.ts';
import { Table } from './table.ts';

/** An entry of the audit log that is kept even when it is older than the limit of its chain allows. */
export interface ReservedEntry {
  readonly chain: AuditChain;
  readonly number: number;
  /** The project whose share the entry uses. */
  readonly project: string;
}

/**
 * The newest entries of each project in each chain, so that a project that causes many entries does not remove all
 * those of the others. A record has the same key as its entry.
 */
export class AuditReserve extends Table<'auditReserve', string, ReservedEntry> {
  readonly #chains = ofEachChain(() => new Map<string, ReservedEntry>());

  constructor() {
    super('auditReserve');
  }

  /** Returns the reserved entries of a chain, the oldest first. */
  in(chain: AuditChain): readonly ReservedEntry[] {
    return [...this.#chains[chain].values()].toSorted((a, b) => a.number - b.number);
  }

  /**
   * Returns the entries that must leave the reserve. This is decided for many at once, because it reads the chain's
   * whole reserve.
   */
  surplus(chain: AuditChain): readonly ReservedEntry[] {
    if (this.#chains[chain].size <= withReserve(LIMITS.auditReserve)) return [];
    const entries = this.in(chain);
    const shares = new Shares();
    for (const [project, own] of Map.groupBy(entries, (entry) => entry.project)) shares.add(project, own.length);
    const surplus = shares.surplus(LIMITS.auditReserve);
    return entries.filter(({ project }) => surplus.take(project));
  }

  override set(key: string, entry: ReservedEntry): this {
    this.#chains[entry.chain].set(key, entry);
    return super.set(key, entry);
  }

  override delete(key: string): boolean {
    for (const chain of AUDIT_CHAINS) this.#chains[chain].delete(key);
    return super.delete(key);
  }

  override clear(): void {
    for (const chain of AUDIT_CHAINS) this.#chains[chain].clear();
    super.clear();
  }
}

/**
 * Returns the project whose share of the reserve an action uses. This is the action's own project, or else that of the
 * acting token. For a login, it is that of the new token.
 */
export function holderOfAction(
  tokens: ReadonlyMap<TokenId, TokenRecord>,
  { project, token, action, objects }: AuditAction,
): string {
  if (project !== null) return project;
  const id = action === 'exchangeToken' ? (objects[0] as TokenId | undefined) : token;
  const rights = id === null || id === undefined ? undefined : tokens.get(id);
  return rights === undefined ? NO_PROJECT : shareHolder(rights);
}
