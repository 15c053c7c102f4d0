import { AUDIT_CHAINS, AUDIT_OBJECTS_MAX, type AuditEntry } from '../../../../src/access/audit/entry.ts';
import {
  type ChecksOf,
  isCount,
  isString,
  isTime,
  listOf,
  oneOf,
  orNull,
  shape,
} from '../../../../src/state/checks/checks.ts';

const isEntry = shape({
  principal: isString,
  token: orNull(isString),
  address: orNull(isString),
  action: isString,
  kind: isString,
  objects: listOf(AUDIT_OBJECTS_MAX, isString),
  through: orNull(isString),
  count: isCount,
  project: orNull(isString),
  refused: orNull(isString),
  chain: oneOf(...AUDIT_CHAINS),
  number: isCount,
  at: isTime,
  index: isCount,
  previous: isString,
  hash: isString,
} satisfies ChecksOf<AuditEntry>);

/**
 * A record may have been altered in the database so that it cannot be shown, or names another place. Then its hash is
 * empty, so that `verify` reports it.
 */
export function toEntry(record: AuditEntry, place: Pick<AuditEntry, 'chain' | 'number'>): AuditEntry {
  if (isEntry(record) && record.chain === place.chain && record.number === place.number) return record;
  const what = { action: 'unreadable', kind: '', objects: [], through: null, count: 0, project: null, refused: null };
  const by = { principal: '', token: null, address: null };
  const entry = isEntry(record) ? record : { ...by, ...what, at: 0, index: 0, previous: '' };
  return { ...entry, ...place, hash: '' };
}
