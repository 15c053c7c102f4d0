import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { BulkNetwork } from '../../../../node/blobs/network/bulk-network.ts';
import type { OpenHandler } from '../../../../node/platform/libp2p/bytes-channel.ts';
import { createClusterKey } from '../../../../node/platform/libp2p/cluster-key.ts';
import { createNodeKey, nodeIdOf } from '../../../../node/platform/libp2p/identity.ts';
import type { NetworkLimits } from '../../../../node/platform/libp2p/limits.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { CLUSTER_ID, QUIET } from '../../server/p2p/support.ts';

const KEY = createClusterKey();
const STALL_MS = 20_000;

interface Plan {
  readonly clusterKey?: Uint8Array;
  readonly port?: number;
  readonly advertise?: readonly string[];
  readonly handler?: OpenHandler;
  readonly limits?: Partial<NetworkLimits>;
}

async function* echo(_from: NodeId, body: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield body;
}

async function start({ clusterKey = KEY, port = 0, advertise = [], handler = echo, limits = {} }: Plan = {}) {
  const privateKey = await createNodeKey();
  const network = await BulkNetwork.start(
    { logger: QUIET, privateKey, clusterKey, clusterId: CLUSTER_ID },
    { listen: { host: '127.0.0.1', port }, advertise, limits },
    { open: handler, request: async (_, body) => body },
  );
  onTestFinished(() => network.close());
  return { id: nodeIdOf(privateKey), network };
}

type Started = Awaited<ReturnType<typeof start>>;

function knows(one: Started, ...others: readonly Started[]): void {
  one.network.setMembers(new Map(others.map(({ id, network }) => [id, network.addresses()])));
}

async function ask(from: Started, to: Started, body = Buffer.from('hello'), stallMs = STALL_MS): Promise<string> {
  const chunks: Uint8Array[] = [];
  const stream = from.network.open(to.id, body, new AbortController().signal, stallMs);
  for await (const chunk of stream) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

describe('short requests of the bulk network', () => {
  const request = (from: Started, to: Started, text: string): Promise<string> =>
    from.network.request(to.id, Buffer.from(text), STALL_MS).then((body) => Buffer.from(body).toString());

  test('are answered in any order, also after a reconnect', async () => {
    const a = await start();
    const b = await start();
    knows(a, b);
    knows(b, a);
    const texts = Array.from({ length: 300 }, (_, at) => `${at}`);
    expect(await Promise.all(texts.map((text) => request(a, b, text)))).toEqual(texts);
    expect(await request(b, a, 'back')).toBe('back');
    a.network.drop(b.id);
    await expect.poll(() => request(a, b, 'again').catch(() => null)).toBe('again');
  });

  test('are answered over several connections after megabytes were sent at once', async () => {
    const a = await start();
    const b = await start();
    const c = await start();
    knows(a, b, c);
    for (const other of [b, c]) knows(other, a);
    const large = 'x'.repeat(200_000);
    await Promise.all(Array.from({ length: 20 }, () => request(a, b, large)));
    for (let at = 0; at < 600; at += 1) expect(await request(a, at % 2 === 0 ? b : c, 'small')).toBe('small');
  });

  test('use a new connection when the old one has become silent', async () => {
    const a = await start({ limits: { streamOpenTimeoutMs: 500 } });
    const b = await start();
    const sockets: Socket[] = [];
    const firewall = createServer((inner) => {
      const outer = connect(Number(b.network.addresses()[0]?.split('/').at(-1)), '127.0.0.1');
      for (const socket of [inner, outer]) sockets.push(socket.on('error', () => {}));
      inner.pipe(outer).pipe(inner);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
      firewall.close();
    });
    await once(firewall, 'listening');
    a.network.setMembers(new Map([[b.id, [`/ip4/127.0.0.1/tcp/${(firewall.address() as AddressInfo).port}`]]]));
    knows(b, a);
    const isAnswered = () => a.network.request(b.id, Buffer.from('x'), 600).then(Boolean, () => false);
    await expect.poll(isAnswered).toBe(true);
    for (const socket of sockets) socket.unpipe();
    expect(await isAnswered()).toBe(false);
    await expect.poll(isAnswered).toBe(true);
  });

  test('are accepted from members only', async () => {
    const a = await start();
    const b = await start();
    knows(a, b);
    await expect(request(a, b, 'x')).rejects.toMatchObject({ code: 'peerUnreachable' });
  });
});

describe('the bulk network', () => {
  test('transfers requests and answers, also large ones, in both directions over one connection', async () => {
    const large = Buffer.alloc(3 * 1024 * 1024, 'x');
    const a = await start({
      handler: async function* () {
        yield large;
      },
    });
    const b = await start();
    knows(a, b);
    knows(b, a);
    expect(await ask(a, b)).toBe('hello');
    expect((await ask(b, a)).length).toBe(large.length);
  });

  test('stops sending when the reader has left early', async () => {
    const MIB = 1024 * 1024;
    const ended = Promise.withResolvers<'everything' | 'a part'>();
    const a = await start({
      handler: async function* () {
        try {
          for (let sent = 0; sent < 48; sent += 1) yield Buffer.alloc(MIB);
          ended.resolve('everything');
        } finally {
          ended.resolve('a part');
        }
      },
    });
    const b = await start();
    knows(a, b);
    knows(b, a);
    const leaving = new AbortController();
    const chunks = b.network.open(a.id, Buffer.from('x'), leaving.signal, STALL_MS)[Symbol.asyncIterator]();
    await chunks.next();
    leaving.abort(new Error('the reader left'));
    expect(await ended.promise).toBe('a part');
    await chunks.return?.();
  });

  test('keeps a stream whose reader is slow', async () => {
    const KIB = 1024;
    // More bytes can arrive while the stream is paused than may be unread, and they arrive at once when it resumes.
    const limits = { unreadChunkBytes: 32 * KIB, streamWindowBytes: 256 * KIB, readBufferBytes: 512 * KIB };
    const chunk = Buffer.alloc(10 * KIB);
    const a = await start({
      handler: async function* () {
        for (let sent = 0; sent < 200; sent += 1) yield chunk;
      },
    });
    const b = await start({ limits });
    knows(a, b);
    knows(b, a);
    let received = 0;
    for await (const { length } of b.network.open(a.id, Buffer.of(1), new AbortController().signal, STALL_MS)) {
      received += length;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    expect(received).toBe(200 * chunk.length);
  });

  test('refuses peers that are not members, although they have the cluster key', async () => {
    const a = await start();
    const stranger = await start();
    knows(stranger, a);
    await expect(ask(stranger, a)).rejects.toMatchObject({ code: 'peerUnreachable' });
    knows(a, stranger);
    expect(await ask(stranger, a)).toBe('hello');
    a.network.setMembers(new Map());
    await expect(ask(stranger, a)).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  test('refuses peers with another key', async () => {
    const a = await start();
    const b = await start({ clusterKey: createClusterKey() });
    knows(a, b);
    knows(b, a);
    await expect(ask(b, a)).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  test('returns the errors of the handler, and times out when the member sends nothing', async () => {
    const a = await start();
    const { promise: never, resolve } = Promise.withResolvers<void>();
    onTestFinished(() => resolve());
    const b = await start({
      handler: async function* (_from, body) {
        if (body.length === 1) await never;
        yield* [];
        throw new Rejection('notFound', 'not here');
      },
    });
    knows(a, b);
    knows(b, a);
    await expect(ask(a, b)).rejects.toMatchObject({ code: 'notFound' });
    await expect(ask(a, b, Buffer.of(1), 100)).rejects.toMatchObject({ code: 'timedOut' });
  });

  test('aborts streams to a member that is known to be gone', async () => {
    const a = await start();
    const b = await start({
      handler: async function* () {
        yield Buffer.from('first');
        await new Promise(() => {});
      },
    });
    knows(a, b);
    knows(b, a);
    const stream = a.network.open(b.id, Buffer.from('x'), new AbortController().signal, STALL_MS);
    const iterator = stream[Symbol.asyncIterator]();
    expect((await iterator.next()).done).toBe(false);
    const next = iterator.next();
    a.network.drop(b.id);
    await expect(next).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  test('chooses another port when its own is in use, and announces it with the advertised hosts', async () => {
    const other = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    const { port } = other.address() as { readonly port: number };
    const { network } = await start({ port, advertise: ['10.1.2.3:8751', '/dns4/node-1/tcp/8751'] });
    const addresses = network.addresses().map((text) => /^(.*)\/tcp\/(\d+)$/.exec(text)?.slice(1));
    expect(addresses.map((parts) => parts?.[0])).toEqual(['/ip4/10.1.2.3', '/dns4/node-1']);
    expect(addresses.every((parts) => Number(parts?.[1]) > 0 && Number(parts?.[1]) !== port)).toBe(true);
  });
});
