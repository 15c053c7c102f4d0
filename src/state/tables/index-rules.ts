// The indexes of the tables that grow with history. Commands and lists use them instead of reading a whole table.
import type { TokenExchange } from '../../access/identity-provider.ts';
import type { Secret } from '../../access/secret.ts';
import type { ContentName } from '../../content/content-name.ts';
import { type Group, heldLeaseMs } from '../../jobs/group.ts';
import type { IndexRule } from './record-index.ts';

/** The definitions of a table's indexes, by the name of the index. */
export type IndexRules<Value> = Readonly<Record<string, IndexRule<Value>>>;

/** The index term under which an index lists all its records, if it does not distinguish between them. */
export const SINGLE_TERM = '';

/** The number of leading characters of a hash that form its index term. */
export const HASH_PREFIX_LENGTH = 3;

/** Returns the index term for a hash that is searched by its beginning. */
export function hashPrefixTerm(hash: string): string {
  return hash.slice(0, HASH_PREFIX_LENGTH);
}

/**
 * Returns the index term for a short id. About a hundred ids share one term, which needs much less memory than a term
 * for each.
 */
export function idEndTerm(id: string): string {
  return id.slice(-3);
}

/** The indexes that every list of records needs. */
export const LIST_INDEXES = {
  all: { termOf: () => SINGLE_TERM },
  project: { termOf: ({ project }) => project },
  idEnd: { termOf: ({ id }) => idEndTerm(id) },
} satisfies IndexRules<{ readonly id: string; readonly project: string }>;

export const GROUP_INDEXES = {
  ...LIST_INDEXES,
  name: { termOf: ({ name }) => name },
  leased: { termOf: (group) => (heldLeaseMs(group) === null ? null : SINGLE_TERM) },
} satisfies IndexRules<Group>;

export const SECRET_INDEXES = {
  /** The secrets that are not part of a pipeline or of another record. */
  ordinary: { termOf: ({ partOf }) => (partOf === undefined ? SINGLE_TERM : null) },
} satisfies IndexRules<Secret>;

export const EXCHANGE_INDEXES = {
  identity: { termOf: ({ identity }) => identity },
} satisfies IndexRules<TokenExchange>;

/** A key consists of the space, the project and the name, so the names of one space and project follow each other. */
export const NAME_INDEXES = { project: { termOf: ({ project }) => project } } satisfies IndexRules<ContentName>;
