import { endsId, isUuidEnd } from '../../base/object-names.ts';
import { isLaterBatchLine } from '../../base/ids.ts';
import type { Timestamp } from '../../base/time.ts';
import { type AuditEntry, type AuditKind, canonicalKind } from './entry.ts';

/** Conditions on entries of the audit log. An entry must meet all conditions that are given. */
export interface AuditEntryFilter {
  /** The name of the principal, as `token:ci` or `ci`, or the id of its token. */
  readonly principal?: string | undefined;
  readonly action?: string | undefined;
  readonly kind?: AuditKind | undefined;
  /** An id, a short id or a name. */
  readonly object?: string | undefined;
  readonly project?: string | undefined;
  readonly outcome?: 'allowed' | 'refused' | undefined;
  readonly since?: Timestamp | undefined;
  readonly until?: Timestamp | undefined;
}

export function matchesAudit(entry: AuditEntry, filter: AuditEntryFilter): boolean {
  const { principal, action, kind, object, project, outcome, since, until } = filter;
  return (
    (principal === undefined || isBy(entry, principal)) &&
    (action === undefined || entry.action === action) &&
    (kind === undefined || canonicalKind(entry.kind) === kind) &&
    (object === undefined || concerns(entry, object)) &&
    (project === undefined || entry.project === project) &&
    (outcome === undefined || (outcome === 'allowed') === (entry.refused === null)) &&
    (since === undefined || entry.at >= since) &&
    (until === undefined || entry.at < until)
  );
}

function isBy({ principal, token }: AuditEntry, wanted: string): boolean {
  return principal === wanted || token === wanted || principal.slice(principal.indexOf(':') + 1) === wanted;
}

function concerns({ objects, through }: AuditEntry, object: string): boolean {
  if (objects.some((one) => endsId(one, object))) return true;
  const [first = ''] = objects;
  const id = isUuidEnd(object) ? first.slice(0, -object.length) + object : object;
  return through !== null && id <= through && isLaterBatchLine(first, id);
}
