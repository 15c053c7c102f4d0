import { followAudit, listAudit } from '../../../../src/api/endpoints/audit.ts';
import { parseAuditPosition } from '../../../../src/access/audit/position.ts';
import type { Followers } from '../../../platform/followers.ts';
import type { Core } from '../../service/core.ts';
import type { AuditItem } from '../../service/access/audit-log.ts';
import { encodeBatches, lastEventId, serverSentEvents } from './event-stream.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function auditRoutes(core: Core, followers: Followers): readonly Route[] {
  return [
    handle(listAudit, async ({ query: { limit, cursor = null, consistency, ...filter } }) =>
      json(await core.audit.list({ filter, limit, cursor }, consistency)),
    ),
    handle(followAudit, async ({ query, headers, requestId, signal }) => {
      const after = lastEventId(headers, parseAuditPosition);
      const ended = signal();
      followers.admit(ended);
      return serverSentEvents(encodeBatches(core.audit.follow(after, query, ended), encode, ended), requestId);
    }),
  ];
}

function encode({ id, entry }: AuditItem): string {
  const event = entry === null ? 'alive' : 'entry';
  return `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(entry ?? {})}\n\n`;
}
