import { join } from 'node:path';
import { pino } from 'pino';
import { onTestFinished } from 'vitest';
import { BlobHost } from '../../../../node/blobs/blob-host.ts';
import type { BulkHandlers } from '../../../../node/blobs/network/bulk-network.ts';
import { decodeVersioned } from '../../../../node/platform/messages/member-protocol.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { MemoryNetwork } from './memory-network.ts';

export const IDS = ['a', 'b', 'c'] as NodeId[];

/**
 * Three blob stores. `sent` lists the kinds of the requests that they have answered, except those for reports.
 * @param onShort may throw what a member would answer to a short request
 */
export async function startMembers(
  onShort: (kind: string, at: NodeId) => void = () => {},
  level = 3,
  reviewDelayMs = 10,
) {
  const network = new MemoryNetwork();
  const sent: string[] = [];
  const kindOf = (body: Uint8Array): string => (decodeVersioned(body) as { kind: string }).kind;
  const counting = (self: NodeId, handlers: BulkHandlers): BulkHandlers => ({
    open(from, body, signal) {
      sent.push(`stream ${kindOf(body)}`);
      return handlers.open(from, body, signal);
    },
    async request(from, body) {
      if ((decodeVersioned(body) as { names?: unknown[] }).names?.length === 0)
        return await handlers.request(from, body);
      onShort(kindOf(body), self);
      sent.push(kindOf(body));
      return await handlers.request(from, body);
    },
  });
  const folders = await tempFolder();
  /** For a member that was closed, this is a restart. */
  const start = async (self: NodeId): Promise<BlobHost> => {
    const folder = join(folders, self);
    const keys = { privateKey: new Uint8Array(), clusterKey: new Uint8Array(), clusterId: 'test' };
    const host = await BlobHost.open(
      {
        folder,
        capacityBytes: 2 ** 30,
        copies: 2,
        network: { self, ...keys, listen: { host: '127.0.0.1', port: 0 }, advertise: [] },
        limits: { reviewDelayMs, retryMs: 10, missMs: 600_000, followUpMs: 1 },
      },
      pino({ level: 'silent' }),
      async (_settings, _logger, handlers) => network.join(self, counting(self, handlers)),
    );
    onTestFinished(() => host.close());
    const others = IDS.filter((id) => id !== self);
    const members = others.map((id) => ({ id, addresses: [id], store: null, connected: true, leaving: false }));
    await host.membership.setMembers({ members, selfLeaves: false });
    await host.membership.setLevel(level);
    return host;
  };
  const [a, b, c] = (await Promise.all(IDS.map(start))) as [BlobHost, BlobHost, BlobHost];
  return { a, b, c, sent, network, start };
}

/** Members for a test that counts requests. They do not review their copies, which sends requests at any time. */
export function startQuietMembers(level?: number) {
  return startMembers(undefined, level, 600_000);
}
