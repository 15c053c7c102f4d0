import { createHash, type Hash } from 'node:crypto';
import { decodeContent, type StateTable, Tables } from '../../../src/state/member.ts';
import type { StateDigest } from './ports.ts';
import type { DatabaseRow } from './state-database.ts';
import { tableOf } from './state-keys.ts';

/**
 * The number of characters that one digest covers. That is about fifty thousand jobs, and takes less than two seconds
 * of processor time.
 */
const DIGEST_CHARACTERS = 32 * 1024 * 1024;
/** Records are hashed in steps of this size. Between two of them, the caller may let the event loop run. */
const STEP_CHARACTERS = 64 * 1024;

/** The function of each table that completes records which earlier versions wrote. */
const UPGRADES = new Map<StateTable, ((stored: never) => unknown) | undefined>(
  Object.values(new Tables()).map(({ name, options }) => [name, options.upgrade]),
);

/**
 * Computes a digest that is equal on all members with equal records. It does not depend on how records are encoded:
 * members that loaded a record from disk may write its fields in another order than those that created it.
 *
 * @param rows in the order of their keys
 * @param pause called between two steps; it may throw to end the computation
 * @param limit of characters, for tests
 * @throws Fault `corrupt` for a row of an unknown table
 */
export async function digestRows(
  rows: AsyncIterable<DatabaseRow>,
  pause: () => Promise<void>,
  limit = DIGEST_CHARACTERS,
): Promise<StateDigest> {
  const hashes = new Map<StateTable, Hash>();
  let total = 0;
  let step = 0;
  let next = '';
  for await (const [key, value] of rows) {
    if (total >= limit) {
      next = key;
      break;
    }
    const table = tableOf(key);
    const hash = hashes.get(table) ?? createHash('sha256');
    hashes.set(table, hash);
    const text = JSON.stringify([key, withSortedKeys(contentOf(table, value))]);
    hash.update(text);
    total += text.length;
    step += text.length;
    if (step < STEP_CHARACTERS) continue;
    step = 0;
    await pause();
  }
  return { tables: Object.fromEntries([...hashes].map(([table, hash]) => [table, hash.digest('hex')])), next };
}

function contentOf(table: StateTable, value: Uint8Array): unknown {
  const content = decodeContent(table, value);
  return UPGRADES.get(table)?.(content as never) ?? content;
}

function withSortedKeys(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(withSortedKeys);
  const sorted: Record<string, unknown> = {};
  for (const key of Object.keys(value).sort()) sorted[key] = withSortedKeys((value as Record<string, unknown>)[key]);
  return sorted;
}
