import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { Mirror } from '../../../../node/blobs/mirror/mirror.ts';
import type { MirroredContent } from '../../../../node/blobs/api/registry-mirror.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { digestOf } from '../../../support/digest-of.ts';

const [SELF, CUT_OFF, ABLE] = ['self', 'cut-off', 'able'] as NodeId[] as [NodeId, NodeId, NodeId];
const BLOBS = Array.from({ length: 20 }, (_, n) => digestOf(Buffer.from(`layer ${n}`)));
const REGISTRY = 'registry.example';

/** A registry that answers no request of this node, and members that may fetch; `cut-off` does not reach it either. */
async function mirrorAmong(...members: readonly NodeId[]) {
  const requests: (string | undefined)[] = [];
  const server = createServer(({ url }, answer) => {
    requests.push(url);
    answer.writeHead(503).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const asked: NodeId[] = [];
  const time = { now: 0 };
  const mirror = new Mirror(
    {
      self: SELF,
      local: undefined as never,
      cluster: {
        missing: async (names) => names,
        put: async () => {
          throw new Error('nothing arrives here');
        },
      },
      holders: { all: () => members, reachable: () => members.filter((id) => id !== SELF) },
      peers: {
        readArriving: () => expect.unreachable(),
        mirror: async (id) => {
          asked.push(id);
          if (id === CUT_OFF) throw new Fault('peerUnreachable', 'the registry does not answer');
        },
      },
      clock: () => time.now,
      logger: pino({ level: 'silent' }),
    },
    { registries: [{ name: REGISTRY, origin }], limits: BLOB_LIMITS },
  );
  const provideAll = async () => {
    asked.length = 0;
    for (const name of BLOBS) {
      const content: MirroredContent = { repository: { registry: REGISTRY, path: 'app' }, kind: 'blob', name };
      await mirror.provide(content);
    }
    return Map.groupBy(asked, (id) => id);
  };
  return { provideAll, time, requests };
}

it('a member that cannot reach a registry is not waited for again, for some minutes', async () => {
  const { provideAll, time } = await mirrorAmong(CUT_OFF, ABLE);
  for (const _ of [1, 2]) {
    const asked = await provideAll();
    expect(asked.get(CUT_OFF)?.length).toBe(1);
    expect(asked.get(ABLE)?.length).toEqual(BLOBS.length);
    expect((await provideAll()).has(CUT_OFF)).toBe(false);
    time.now += BLOB_LIMITS.mirrorAvoidMs;
  }
});

it('a node that cannot reach a registry lets others fetch', async () => {
  const { provideAll, requests } = await mirrorAmong(SELF, ABLE);
  expect((await provideAll()).get(ABLE)).toHaveLength(BLOBS.length);
  expect(requests).toHaveLength(1);
});

it('waits for the whole layer if a member of an earlier version fetches it', async () => {
  const stored = Promise.withResolvers<void>();
  let refusals = 0;
  const mirror = new Mirror(
    {
      self: SELF,
      local: undefined as never,
      cluster: { missing: async (names) => names, put: () => expect.unreachable() },
      holders: { all: () => [ABLE], reachable: () => [ABLE] },
      peers: {
        mirror: () => stored.promise,
        readArriving: async () => {
          refusals += 1;
          if (refusals === 2) stored.resolve();
          throw new Rejection('invalidRequest', 'this member does not know the request');
        },
      },
      clock: () => 0,
      logger: pino({ level: 'silent' }),
    },
    {
      registries: [{ name: REGISTRY, origin: 'http://127.0.0.1:1' }],
      limits: { ...BLOB_LIMITS, mirrorForwardAfterMs: 1 },
    },
  );
  const content: MirroredContent = { repository: { registry: REGISTRY, path: 'app' }, kind: 'blob', name: BLOBS[0]! };
  expect(await mirror.beginFetch(content)).toBeNull();
  expect(refusals).toBe(2);
});
