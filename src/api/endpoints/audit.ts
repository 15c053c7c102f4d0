import { z } from 'zod';
import { AUDIT_KINDS, canonicalKind, parseAuditPosition } from '../../access/audit/entry.ts';
import { givenTime, identifier, textWithoutNul } from '../../base/fields.ts';
import { LIMITS } from '../../base/limits.ts';
import { consistency, pageQuery } from '../fields/fields.ts';
import { auditPage } from '../views/audit-view.ts';
import { endpoint } from './endpoint.ts';

const name = textWithoutNul.min(1).max(LIMITS.contentNameLength).optional();
const moment = givenTime.transform((at) => Date.parse(at)).optional();
const position = z
  .string()
  .refine((given) => parseAuditPosition(given) !== null, 'must come from an earlier response')
  .transform(parseAuditPosition)
  .optional();

const filter = {
  principal: name.describe('Only entries of this caller: a name such as `token:ci` or `ci`, or the id of a token.'),
  action: name.describe('Only entries of the endpoint with this name, such as `createToken`.'),
  kind: z
    .string()
    .overwrite(canonicalKind)
    .pipe(z.enum(AUDIT_KINDS))
    .optional()
    .describe(`Only entries about this kind of object: ${AUDIT_KINDS.join(', ')}.`),
  object: name.describe('Only entries about the object with this id or name.'),
  project: identifier.optional(),
  outcome: z.enum(['allowed', 'refused']).optional(),
};

export const listAudit = endpoint({
  method: 'GET',
  path: '/v1/audit',
  scope: 'admin',
  summary: 'List entries of the audit log, newest first',
  query: z.strictObject({
    ...filter,
    since: moment.describe('Only entries at or after this time.'),
    until: moment.describe('Only entries before this time.'),
    limit: pageQuery.limit,
    cursor: position.describe('The `nextCursor` of the previous page.'),
    consistency,
  }),
  responses: {
    200: {
      description: 'One page of the list. Further pages may follow even if this one is not full.',
      schema: auditPage,
    },
  },
});

export const followAudit = endpoint({
  method: 'GET',
  path: '/v1/audit/stream',
  scope: 'admin',
  summary: 'Follow the audit log',
  query: z.strictObject(filter),
  headers: z.object({
    'last-event-id': z.string().optional().describe('Resume after this entry, on any node. Default: only new entries.'),
  }),
  responses: {
    200: {
      description:
        'Server-sent events named `entry`, oldest first. `alive` confirms that all entries up to its id were sent.',
      mediaType: 'text/event-stream',
    },
  },
});
