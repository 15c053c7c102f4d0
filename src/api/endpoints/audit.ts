import { z } from 'zod';
import { parseAuditPosition } from '../../access/audit/position.ts';
import { LIMITS } from '../../base/limits.ts';
import { auditPage } from '../views/audit-view.ts';
import { endpoint } from './endpoint.ts';
import { consistency, pageQuery, time } from '../fields/fields.ts';

const text = z.string().max(LIMITS.contentNameLength).optional();
const moment = time.transform((at) => Date.parse(at)).optional();
const position = z
  .string()
  .refine((given) => parseAuditPosition(given) !== null, 'must come from an earlier answer')
  .transform(parseAuditPosition)
  .optional();

const filter = {
  principal: text.meta({ description: 'A name such as `token:ci` or `ci`, or the id of a token.' }),
  action: text.meta({ description: 'Such as `createToken`.' }),
  kind: text.meta({ description: 'Of the object, such as `secret`.' }),
  object: text.meta({ description: 'An id or a name.' }),
  project: text,
  outcome: z.enum(['allowed', 'refused']).optional(),
};

export const listAudit = endpoint({
  method: 'GET',
  path: '/v1/audit',
  scope: 'admin',
  summary: 'Who did what, from where, and whether it was allowed; newest first',
  query: z.strictObject({
    ...filter,
    since: moment.meta({ description: 'Not earlier than this time.' }),
    until: moment.meta({ description: 'Earlier than this time.' }),
    limit: pageQuery.limit,
    cursor: position.meta({ description: '`nextCursor` of the page before.' }),
    consistency,
  }),
  responses: {
    200: { description: 'One page. It may have few entries, and still others after it.', schema: auditPage },
  },
});

export const followAudit = endpoint({
  method: 'GET',
  path: '/v1/audit/stream',
  scope: 'admin',
  summary: 'Follow the audit log',
  query: z.strictObject(filter),
  headers: z.object({
    'last-event-id': z
      .string()
      .optional()
      .meta({ description: 'Goes on after it, at any node. Left out: starts now.' }),
  }),
  responses: {
    200: {
      description: 'Server-sent events named `entry`, oldest first; `alive` says up to which id nothing is left.',
      mediaType: 'text/event-stream',
    },
  },
});
