import { AUDIT_OBJECTS_MAX, type AuditAction } from '../../access/audit/entry.ts';
import { type ChecksOf, isPositive, isTokenId, listOf, orNull, shape, textUpTo } from '../../base/checks.ts';
import { DONE } from '../tables/change-set.ts';
import { defineLogCommand } from './definition.ts';

/** An action for the audit log that a node reports, because it changed no state or was refused. */
export type AuditedAccess = Omit<AuditAction, 'through'>;

export const ACCESSES_MAX = 100;
/** The maximum length of a text in an access. No name in the API is longer. */
const TEXT_MAX = 1024;

const isText = textUpTo(TEXT_MAX);
const isAccess = shape({
  principal: isText,
  token: orNull(isTokenId),
  address: orNull(isText),
  action: isText,
  kind: isText,
  objects: listOf(AUDIT_OBJECTS_MAX, isText),
  count: isPositive,
  project: orNull(isText),
  refused: orNull(isText),
} satisfies ChecksOf<AuditedAccess>);

/**
 * Adds entries to the audit log for requests that a node refused, and for those that change no state, such as commands
 * in running jobs.
 */
export const noteAccess = defineLogCommand({
  kind: 'noteAccess',
  fields: { accesses: listOf(ACCESSES_MAX, isAccess) },
  feature: 'auditLog',
  scope: null,
  system: 'may',
  apply(changes, { accesses }) {
    for (const { principal, token, address, action, kind, objects, count, project, refused } of accesses) {
      const what = { action, kind, objects, through: null, count, project, refused };
      changes.audit.note(refused === null ? 'access' : 'refused', { principal, token, address, ...what });
    }
    return DONE;
  },
});
