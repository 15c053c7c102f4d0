import { parseAuditPosition } from '../../../../src/access/audit/entry.ts';
import { shareHolder } from '../../../../src/access/auth.ts';
import { followAudit, listAudit } from '../../../../src/api/endpoints/audit.ts';
import type { NamedEndpoint } from '../../../../src/api/endpoints/named-endpoints.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { SharedLimit } from '../../../platform/shared-limit.ts';
import type { AuditItem } from '../../service/access/audit-log.ts';
import type { CoreServices } from '../../service/core.ts';
import { handle, json, type HttpRoute } from '../requests/route.ts';
import { encodeBatches, lastEventId, serverSentEvents } from './event-stream.ts';

/** The actions that are recorded without a request to an endpoint. */
const OTHER_ACTIONS = [
  'connectToJob',
  'joinCluster',
  'recoverCluster',
  'runPrivileged',
  'several',
  'unreadable',
  'useSecrets',
];
/** Refused requests of other protocols are named by their route or their gRPC method. */
const OF_OTHER_PROTOCOL = /^([A-Z]+ \/[!-~]*|[A-Z]\w*\.[A-Z]\w*)$/;

export function auditRoutes(
  core: CoreServices,
  followers: SharedLimit,
  endpoints: readonly NamedEndpoint[],
): readonly HttpRoute[] {
  const actions = [...endpoints.map(({ name }) => name), ...OTHER_ACTIONS].toSorted();
  return [
    handle(listAudit, async ({ query: { limit, cursor = null, consistency, ...filter } }) => {
      expectAction(filter.action, actions);
      return json(await core.audit.list({ filter, limit, cursor }, consistency));
    }),
    handle(followAudit, async ({ query, identity, headers, requestId, signal }) => {
      expectAction(query.action, actions);
      const after = lastEventId(headers, parseAuditPosition);
      const ended = signal();
      followers.acquireUntil(shareHolder(identity), ended);
      return serverSentEvents(encodeBatches(core.audit.follow(after, query, ended), encode, ended), requestId);
    }),
  ];
}

/**
 * Refuses an unknown action. The schema cannot check this, because the table of endpoints cannot refer to its own
 * names.
 */
function expectAction(action: string | undefined, actions: readonly string[]): void {
  if (action === undefined || actions.includes(action) || OF_OTHER_PROTOCOL.test(action)) return;
  const message = `action: must be one of ${actions.join(', ')}; or a route or a method of gRPC, as in "PUT /v2/*"`;
  throw new Rejection('invalidRequest', message, { field: 'action' });
}

function encode({ id, entry }: AuditItem): string {
  const event = entry === null ? 'alive' : 'entry';
  return `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(entry ?? {})}\n\n`;
}
