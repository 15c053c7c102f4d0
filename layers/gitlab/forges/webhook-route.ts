import { createHmac, hash, timingSafeEqual } from 'node:crypto';
import { z } from 'zod';
import { newId } from '../../../node/platform/new-id.ts';
import { RateLimiter } from '../../../node/platform/rate-limiter.ts';
import { handle, type HttpRoute, readBytes, throwIfRefused } from '../../../node/server/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { endpoint } from '../../../src/api/endpoints/endpoint.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type WebhookDelivery, readDelivery } from '../rules/forges/read-delivery.ts';
import type { Repository } from '../rules/forges/repository.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ForgeContext } from './forge-context.ts';

const MINUTE_MS = 60_000;
/** How often a refused request is recorded. Anyone can send one, so it must not displace the other events. */
const REFUSALS = { everyMs: 60 * MINUTE_MS, burst: 3, keys: LIMITS.repositories };

const webhook = endpoint({
  method: 'POST',
  path: '/webhooks/:id',
  // The handler checks the signature.
  scope: 'public',
  summary: 'Receive the deliveries of a forge',
  params: z.object({ id: z.string() }),
  body: { kind: 'stream', types: null, content: null },
  responses: {},
});

export function webhookPath(repository: string): string {
  return webhook.path.replace(':id', repository);
}

/** Returns the route at which any member receives deliveries. It answers once a quorum has stored the event. */
export function webhookRoute({ replica, forges, monotonicNow }: ForgeContext): HttpRoute {
  const limit = { name: 'forgeDeliveriesPerMinute', value: LIMITS.forgeDeliveriesPerMinute };
  const rate = { everyMs: MINUTE_MS / limit.value, burst: limit.value, keys: LIMITS.repositories };
  const deliveries = new RateLimiter(monotonicNow, rate);
  const refusals = new RateLimiter(monotonicNow, REFUSALS);

  async function store({ id }: Repository, delivery: WebhookDelivery & { readonly digest?: string }): Promise<void> {
    const command = { kind: 'receiveRepositoryEvent', id, event: newId(), cause: 'delivery', ...delivery } as const;
    throwIfRefused(await replica.propose(SYSTEM, [command]));
  }

  return handle(webhook, async ({ params: { id }, headers, raw }) => {
    const repository = replica.state.of(GitlabTables).repositories.get(id);
    if (repository === undefined) throw new Rejection('notFound', 'no connected repository has this webhook');
    let body: Buffer;
    try {
      body = await readBytes(raw, { name: 'forgeDeliveryBytes', value: LIMITS.forgeDeliveryBytes });
      expectSigned(body, headers['x-hub-signature-256'], forges.secretsOf(repository)?.webhookSecret);
    } catch (error) {
      if (error instanceof Rejection && refusals.tryAcquire(id) === 0)
        await store(repository, { ref: null, commit: null, ignored: error.message });
      throw error;
    }
    if (deliveries.tryAcquire(id) > 0)
      throw new Rejection('tooManyRequests', 'the repository sends too many deliveries', { limit });
    const kind = String(headers['x-github-event']);
    const delivery = readDelivery(kind, body.toString(), repository);
    await store(repository, { ...delivery, ...(kind !== 'pull_request' && { digest: hash('sha256', body) }) });
    return { kind: 'empty', status: 202 };
  });
}

/** @throws Rejection `forbidden` */
function expectSigned(body: Buffer, signature: unknown, secret: string | undefined): void {
  const [, given = ''] = /^sha256=([\da-f]{64})$/.exec(String(signature)) ?? [];
  const expected = secret === undefined ? null : createHmac('sha256', secret).update(body).digest();
  if (given !== '' && expected !== null && timingSafeEqual(Buffer.from(given, 'hex'), expected)) return;
  throw new Rejection('forbidden', 'the signature is missing or wrong: the webhook lacks the secret of the connection');
}
