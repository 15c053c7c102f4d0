import { followAudit, listAudit } from '../../../../src/api/endpoints/audit.ts';
import { type AuditPosition, parseAuditPosition } from '../../../../src/access/audit/position.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { Followers } from '../../../platform/followers.ts';
import type { Core } from '../../service/core.ts';
import type { AuditItem } from '../../service/access/audit-log.ts';
import { encodeBatches, EVENT_STREAM } from './events.ts';
import { problemEvent } from './log-events.ts';
import { problemOf } from '../requests/problem.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function auditRoutes(core: Core, followers: Followers): readonly Route[] {
  return [
    handle(listAudit, async ({ query: { limit, cursor = null, consistency, ...filter } }) =>
      json(await core.audit.list({ filter, limit, cursor }, consistency)),
    ),
    handle(followAudit, async ({ query, headers, requestId, signal }) => {
      const after = lastEventId(headers['last-event-id']);
      const ended = signal();
      followers.admit(ended);
      return {
        kind: 'stream',
        status: 200,
        headers: EVENT_STREAM,
        pieces: encodeBatches(core.audit.follow(after, query, ended), encode, ended),
        onError: (error) => problemEvent(problemOf(error, requestId)),
      };
    }),
  ];
}

function encode({ id, entry }: AuditItem): string {
  const event = entry === null ? 'alive' : 'entry';
  return `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(entry ?? {})}\n\n`;
}

/** @throws Rejection `invalidRequest` */
function lastEventId(header: string | string[] | undefined): AuditPosition | null {
  if (header === undefined || header === '') return null;
  const parsed = typeof header === 'string' ? parseAuditPosition(header) : null;
  if (parsed === null) {
    throw new Rejection('invalidRequest', 'Last-Event-ID must be the id of an entry', { field: 'Last-Event-ID' });
  }
  return parsed;
}
