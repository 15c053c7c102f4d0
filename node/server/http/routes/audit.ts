import { holderOf } from '../../../../src/access/holder.ts';
import { followAudit, listAudit } from '../../../../src/api/endpoints/audit.ts';
import { parseAuditPosition } from '../../../../src/access/audit/position.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';
import type { Core } from '../../service/core.ts';
import type { AuditItem } from '../../service/access/audit-log.ts';
import { encodeBatches, lastEventId, serverSentEvents } from './event-stream.ts';
import { handle, json, type Route } from '../requests/route.ts';

export function auditRoutes(core: Core, followers: SharedLimit): readonly Route[] {
  return [
    handle(listAudit, async ({ query: { limit, cursor = null, consistency, ...filter } }) =>
      json(await core.audit.list({ filter, limit, cursor }, consistency)),
    ),
    handle(followAudit, async ({ query, identity, headers, requestId, signal }) => {
      const after = lastEventId(headers, parseAuditPosition);
      const ended = signal();
      followers.takeUntil(holderOf(identity), ended);
      return serverSentEvents(encodeBatches(core.audit.follow(after, query, ended), encode, ended), requestId);
    }),
  ];
}

function encode({ id, entry }: AuditItem): string {
  const event = entry === null ? 'alive' : 'entry';
  return `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(entry ?? {})}\n\n`;
}
