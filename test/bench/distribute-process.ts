import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pino } from 'pino';
import { BlobHost } from '../../node/blobs/blob-host.ts';
import { startNetwork } from '../../node/blobs/network/start-network.ts';
import { RateLimiter } from '../../node/blobs/cluster/rate-limiter.ts';
import type { BlobName } from '../../src/content/cas/digest.ts';
import type { BlobFigures } from '../../node/blobs/api/blob-store.ts';
import type { DistributeAnswer, DistributeOrder, DistributePlan } from './distribute-member.ts';
import { blocksOf } from './distribute-member.ts';

/** The blob store of one node in a process of its own, which sends at a limited rate, as a network card does. */
const plan = JSON.parse(process.argv[2] ?? '') as DistributePlan;
const uplink = new RateLimiter(
  plan.bytesPerSecond,
  () => performance.now(),
  (ms) => sleep(ms),
);
const host = await BlobHost.open(
  {
    folder: plan.folder,
    capacityBytes: 64 * 1024 ** 3,
    copies: 1,
    trees: { filesFolder: join(plan.folder, 'inputs'), filesBytes: 0 },
    logLevel: 'silent',
    network: {
      self: plan.self,
      privateKey: Buffer.from(plan.key, 'base64'),
      clusterKey: Buffer.from(plan.clusterKey, 'base64'),
      clusterId: 'bench',
      listen: { host: '127.0.0.1', port: 0 },
      advertise: [],
    },
    limits: plan.fetch === 'inPieces' ? {} : { piecedBytes: Number.MAX_SAFE_INTEGER },
  },
  pino({ level: 'silent' }),
  (settings, logger, handlers) =>
    startNetwork(settings, logger, {
      ...handlers,
      async *open(from, body, signal) {
        for await (const chunk of handlers.open(from, body, signal)) {
          await uplink.take(chunk.length);
          yield chunk;
        }
      },
    }),
);

async function read(name: BlobName): Promise<number> {
  let size = 0;
  for await (const chunk of (await host.read(name, { start: 0, end: Number.MAX_SAFE_INTEGER })).stream) {
    size += chunk.length;
  }
  return size;
}

async function carryOut(order: DistributeOrder): Promise<DistributeAnswer> {
  switch (order.kind) {
    case 'join': {
      const others = order.members.filter(({ id }) => id !== plan.self);
      const members = others.map((other) => ({ ...other, store: other.id, connected: true, leaving: false }));
      await host.call({ method: 'members', members, selfLeaves: false });
      return { kind: 'done', bytes: 0 };
    }
    case 'put':
      await host.put(order.name, blocksOf(order.bytes), { size: order.bytes, keepUntil: null });
      return { kind: 'done', bytes: order.bytes };
    case 'read':
      return { kind: 'done', bytes: await read(order.name) };
    case 'sent':
      return { kind: 'done', bytes: ((await host.call({ method: 'figures' })) as BlobFigures).bytesSent };
  }
}

process.on('message', (order: DistributeOrder) => {
  carryOut(order).then(
    (answer) => process.send?.(answer),
    (error: unknown) => process.send?.({ kind: 'failed', error: String(error) }),
  );
});
const { addresses } = (await host.call({ method: 'bulkAddresses' })) as { readonly addresses: readonly string[] };
process.send?.({ kind: 'up', addresses } satisfies DistributeAnswer);
