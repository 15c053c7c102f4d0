import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { BlobPart, BulkAddresses } from '../../../node/blobs/api/blob-store.ts';
import { type MirroredRegistry, parseMirroredRegistry } from '../../../node/blobs/api/registry-mirror.ts';
import { BlobHost } from '../../../node/blobs/blob-host.ts';
import type { BlobLimits } from '../../../node/blobs/bytes/limits.ts';
import { exportHeader } from '../../../node/blobs/export-blobs.ts';
import type { BulkSettings } from '../../../node/blobs/network/start-network.ts';
import type { BlobMember } from '../../../node/blobs/peers/holders.ts';
import { createClusterKey } from '../../../node/platform/libp2p/cluster-key.ts';
import { createNodeKey, encodeNodeKey, nodeIdOf } from '../../../node/platform/libp2p/identity.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { BlobName } from '../../../src/content/cas/digest.ts';
import { wantedHolders } from '../../../src/content/cas/placement.ts';
import { startImageRegistry } from '../../support/images/image-registry.ts';
import { startSlowRegistry } from '../../support/images/slow-registry.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';
import { bytesOf, chunksOf, nameOf, sample } from './support.ts';

const MIB = 1024 * 1024;
const FAST: Partial<BlobLimits> = {
  goneAfterMs: 300,
  reviewDelayMs: 10,
  retryMs: 100,
  repairYieldMs: 10,
  holdersWaitMs: 0,
  reportEveryMs: 10,
};

interface Node {
  readonly id: NodeId;
  readonly folder: string;
  readonly settings: BulkSettings;
  blobs: BlobHost;
  at: BulkAddresses;
  connected: boolean;
  leaving: boolean;
}

interface Plan {
  readonly copies?: number;
  readonly capacityBytes?: number;
  readonly limits?: Partial<BlobLimits>;
  /** What each node mirrors, in the order of their start. */
  readonly mirrors?: readonly (readonly MirroredRegistry[])[];
}

/** Nodes that run only the blob store. The test decides which of them are connected, like the control network would. */
class BlobCluster {
  readonly nodes: Node[] = [];
  readonly #plan: Plan;
  readonly #key = createClusterKey();

  static async start(size: number, plan: Plan = {}): Promise<BlobCluster> {
    const cluster = new BlobCluster(plan);
    for (let at = 0; at < size; at += 1) await cluster.add();
    await cluster.introduce();
    return cluster;
  }

  private constructor(plan: Plan) {
    this.#plan = plan;
  }

  async add(): Promise<Node> {
    const key = await createNodeKey();
    const settings: BulkSettings = {
      self: nodeIdOf(key),
      privateKey: encodeNodeKey(key),
      clusterKey: this.#key,
      clusterId: 'test-cluster',
      listen: { host: '127.0.0.1', port: 0 },
      advertise: [],
    };
    const folder = await tempFolder();
    const blobs = await this.#open(folder, settings);
    const at = await blobs.membership.bulkAddresses();
    const node: Node = { id: settings.self, folder, settings, blobs, at, connected: true, leaving: false };
    onTestFinished(() => node.blobs.close());
    this.nodes.push(node);
    return node;
  }

  async kill(node: Node): Promise<void> {
    node.connected = false;
    await node.blobs.close();
    await this.introduce();
  }

  async restart(node: Node): Promise<void> {
    node.blobs = await this.#open(node.folder, node.settings);
    node.at = await node.blobs.membership.bulkAddresses();
    node.connected = true;
    await this.introduce();
  }

  async introduce(): Promise<void> {
    for (const node of this.nodes.filter(({ connected }) => connected)) {
      const others = this.nodes.filter((other) => other !== node);
      await node.blobs.membership.setMembers({ members: others.map(memberOf), selfLeaves: node.leaving });
    }
  }

  /** The connected nodes that have the blob on disk. */
  async holders(name: BlobName): Promise<NodeId[]> {
    const found: NodeId[] = [];
    for (const { id, folder, connected } of this.nodes) {
      const files = await readdir(join(folder, 'sha256', name.hash.slice(0, 2))).catch((): string[] => []);
      if (connected && files.includes(name.hash)) found.push(id);
    }
    return found;
  }

  node(id: NodeId): Node {
    return this.nodes.find((node) => node.id === id)!;
  }

  wanted(name: BlobName, copies = 2): readonly NodeId[] {
    const ids = this.nodes.filter(({ connected, leaving }) => connected && !leaving).map(({ id }) => id);
    return wantedHolders(name, ids, copies);
  }

  async #open(folder: string, network: BulkSettings): Promise<BlobHost> {
    const { copies = 2, capacityBytes = 1024 * MIB, limits } = this.#plan;
    const mirrors = this.#plan.mirrors?.[this.nodes.length] ?? [];
    const logLevel = process.env['BLOB_TEST_LOG'] ?? 'silent';
    const blobs = await BlobHost.open(
      { folder, capacityBytes, copies, network, mirrors, limits: { ...FAST, ...limits } },
      pino({ level: logLevel }),
    );
    blobs.space.needed.change({ kind: 'all', needed: [] });
    return blobs;
  }
}

function memberOf({ id, at, connected, leaving }: Node): BlobMember {
  return { id, addresses: at.addresses, store: at.store, connected, leaving };
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 20));
}

function pathOf({ folder }: Node, name: BlobName): string {
  return join(folder, 'sha256', name.hash.slice(0, 2), name.hash);
}

async function put(node: Node, bytes: Buffer) {
  return await node.blobs.store.put(nameOf(bytes), chunksOf(bytes, MIB), { size: bytes.length });
}

async function whole(node: Node, name: BlobName): Promise<Buffer> {
  return await bytesOf((await node.blobs.store.open(name)).stream);
}

describe('a blob that is put', () => {
  test('has two copies when it is acknowledged', async () => {
    // A review could add a third copy at once.
    const cluster = await BlobCluster.start(3, { limits: { reviewDelayMs: 3_600_000 } });
    for (let number = 0; number < 4; number += 1) {
      const bytes = sample(number, MIB + number);
      await put(cluster.nodes[0]!, bytes);
      expect(await cluster.holders(nameOf(bytes))).toHaveLength(2);
    }
  });

  test('is acknowledged with two copies, moves to its holders, and is readable at every node', async () => {
    const cluster = await BlobCluster.start(3);
    for (let number = 0; number < 4; number += 1) {
      const bytes = sample(number, MIB + number);
      const name = nameOf(bytes);
      expect(await put(cluster.nodes[0]!, bytes)).toEqual({ size: bytes.length, existed: false, copies: 2 });
      for (const node of cluster.nodes) {
        expect((await whole(node, name)).equals(bytes)).toBe(true);
        expect(await node.blobs.store.stat(name)).toEqual({ size: bytes.length });
        const part = await bytesOf((await node.blobs.store.open(name, { start: 1000, end: 1007 })).stream);
        expect(part.equals(bytes.subarray(1000, 1007))).toBe(true);
      }
      await until(async () => {
        const holders = await cluster.holders(name);
        return cluster.wanted(name).every((id) => holders.includes(id));
      });
    }
    const nowhere = nameOf(Buffer.from('nowhere'));
    expect(await cluster.nodes[1]!.blobs.store.stat(nowhere)).toBeNull();
    await expect(cluster.nodes[1]!.blobs.store.open(nowhere)).rejects.toMatchObject({ code: 'notFound' });
    const there = nameOf(sample(1, MIB + 1));
    for (const { blobs } of cluster.nodes) {
      expect(await blobs.store.missing([there, nowhere])).toEqual([nowhere]);
      const sizes = [MIB + 1, MIB].map((size) => ({ ...there, size }));
      expect(await blobs.store.missing(sizes)).toEqual([sizes[1]]);
    }
  });

  test('gets two copies and is complete at each node, whatever its size', async () => {
    const cluster = await BlobCluster.start(3);
    for (const size of [0, 1, 256 * 1024, 256 * 1024 + 1]) {
      const bytes = sample(size, size);
      expect(await put(cluster.nodes[0]!, bytes)).toEqual({ size, existed: false, copies: 2 });
      const uploaded = sample(size + 1, size);
      const { uploads } = cluster.nodes[0]!.blobs.store;
      const id = await uploads.begin();
      await uploads.append(id, 0, chunksOf(uploaded, MIB));
      expect(await uploads.finish(id, nameOf(uploaded), { keepUntil: null })).toMatchObject({ size, copies: 2 });
      for (const node of cluster.nodes) {
        for (const blob of [bytes, uploaded]) {
          expect((await whole(node, nameOf(blob))).equals(blob)).toBe(true);
          expect(await node.blobs.store.stat(nameOf(blob))).toEqual({ size });
        }
      }
    }
  });

  test('counts as missing only if not all its copies can be on unreachable members', async () => {
    const cluster = await BlobCluster.start(1);
    const { blobs } = cluster.nodes[0]!;
    const name = nameOf(Buffer.from('elsewhere'));
    expect(await blobs.store.stat(name)).toBeNull();
    // After a start, a connected member has not reported its addresses yet.
    const members = [{ id: 'a' as NodeId, addresses: null, store: null, connected: true, leaving: false }];
    await blobs.membership.setMembers({ members, selfLeaves: false });
    await expect(blobs.store.open(name)).rejects.toMatchObject({ code: 'blobUnavailable' });
    await expect(blobs.store.stat(name)).rejects.toMatchObject({ code: 'blobUnavailable' });
    await expect(blobs.store.missing([name])).rejects.toMatchObject({ code: 'peerUnreachable' });
  });

  test.each([3_600_000, 0])('is not missing for a backup while a member is away (gone after %i ms)', async (ms) => {
    const cluster = await BlobCluster.start(2, { limits: { goneAfterMs: ms } });
    const [first, second] = cluster.nodes as [Node, Node];
    const exported = async () => await bytesOf(await first.blobs.store.exportAll([nameOf(Buffer.from('nowhere'))]));
    expect(await exported()).toEqual(exportHeader('missing', 0));
    await cluster.kill(second);
    expect(String(await exported())).toContain('a member that may have it is unreachable');
  });

  test('is readable at a member that has just found it missing', async () => {
    const cluster = await BlobCluster.start(2, { copies: 1 });
    const bytes = sample(1, MIB);
    for (const { blobs } of cluster.nodes) expect(await blobs.store.stat(nameOf(bytes))).toBeNull();
    const [holder] = wantedHolders(
      nameOf(bytes),
      cluster.nodes.map(({ id }) => id),
      1,
    );
    const [at, other] = (cluster.nodes[0]?.id === holder ? cluster.nodes : cluster.nodes.toReversed()) as [Node, Node];
    await put(at, bytes);
    expect(await other.blobs.store.stat(nameOf(bytes))).toEqual({ size: MIB });
    expect((await whole(other, nameOf(bytes))).equals(bytes)).toBe(true);
  });

  test('has one copy while there is no other member, and gets the second soon after one joins', async () => {
    const cluster = await BlobCluster.start(1);
    const bytes = sample(1, MIB);
    expect(await put(cluster.nodes[0]!, bytes)).toMatchObject({ copies: 1 });
    const second = await cluster.add();
    await cluster.introduce();
    await until(async () => (await cluster.holders(nameOf(bytes))).length === 2);
    expect((await whole(second, nameOf(bytes))).equals(bytes)).toBe(true);
  });

  test('has one copy when one is configured', async () => {
    const cluster = await BlobCluster.start(2, { copies: 1 });
    expect(await put(cluster.nodes[0]!, sample(1, MIB))).toMatchObject({ copies: 1 });
  });

  test('is stored as the same blob when several nodes put it at once', async () => {
    const cluster = await BlobCluster.start(3);
    const bytes = sample(1, MIB);
    const results = await Promise.all(cluster.nodes.map((node) => put(node, bytes)));
    expect(results.every(({ copies }) => copies >= 2)).toBe(true);
    for (const node of cluster.nodes) expect((await whole(node, nameOf(bytes))).equals(bytes)).toBe(true);
  });

  test('is kept at each holder until the same time as where it was put', async () => {
    const cluster = await BlobCluster.start(2, { capacityBytes: 4 * MIB });
    const [first, second] = cluster.nodes as [Node, Node];
    const kept = sample(0, MIB / 4);
    await first.blobs.store.put(nameOf(kept), chunksOf(kept), { keepUntil: Date.now() + 3_600_000 });
    const others = Array.from({ length: 20 }, (_, at) => sample(at + 1, MIB / 4));
    for (const bytes of others) await put(second, bytes);
    expect(await cluster.holders(nameOf(others[0]!))).not.toHaveLength(2);
    expect(await cluster.holders(nameOf(kept))).toHaveLength(2);
  });

  test('is not evicted at any holder by what another project keeps for longer', async () => {
    const cluster = await BlobCluster.start(2, { capacityBytes: 4 * MIB });
    const keep = async (bytes: Buffer, project: string, hours: number) => {
      const request = { size: bytes.length, keepUntil: Date.now() + hours * 3_600_000, project };
      await cluster.nodes[0]!.blobs.store.put(nameOf(bytes), chunksOf(bytes), request);
    };
    // The copies of small and large blobs are sent in different messages.
    const kept = [sample(0, 100_000), sample(1, MIB)];
    for (const bytes of kept) await keep(bytes, 'b', 1);
    for (let at = 2; at < 10; at += 1) await keep(sample(at, MIB / 2), 'a', 2);
    expect(await cluster.holders(nameOf(sample(2, MIB / 2)))).not.toHaveLength(2);
    for (const bytes of kept) expect(await cluster.holders(nameOf(bytes))).toHaveLength(2);
  });

  test('is charged to the project of its upload at every holder', async () => {
    const cluster = await BlobCluster.start(2);
    const { blobs } = cluster.nodes[0]!;
    const whole = sample(0, 100_000);
    const inParts = sample(1, MIB);
    await blobs.store.put(nameOf(whole), chunksOf(whole), { project: 'a' });
    const id = await blobs.store.uploads.begin('b');
    await blobs.store.uploads.append(id, 0, chunksOf(inParts));
    await blobs.store.uploads.finish(id, nameOf(inParts));
    for (const node of cluster.nodes) {
      node.blobs.space.needed.change({ kind: 'all', needed: [] });
      expect((await node.blobs.space.usage())?.parts.toSorted((a, b) => a.bytes - b.bytes)).toEqual([
        { project: 'a', kind: 'buildCache', bytes: whole.length },
        { project: 'b', kind: 'buildCache', bytes: inParts.length },
      ]);
    }
  });
});

describe('when a holder is lost', () => {
  test('with its disk, all blobs have two copies again', async () => {
    const cluster = await BlobCluster.start(3);
    const blobs = Array.from({ length: 30 }, (_, number) => sample(number, 50_000 + number));
    for (const [at, bytes] of blobs.entries()) await put(cluster.nodes[at % 3]!, bytes);
    const lost = cluster.nodes[1]!;
    await cluster.kill(lost);
    await rm(lost.folder, { recursive: true });
    const since = performance.now();
    await until(async () => {
      const counts = await Promise.all(blobs.map(async (bytes) => (await cluster.holders(nameOf(bytes))).length));
      return counts.every((count) => count === 2);
    });
    console.log(`two copies of ${blobs.length} blobs again after ${Math.round(performance.now() - since)} ms`);
    for (const node of cluster.nodes.filter(({ connected }) => connected)) {
      for (const bytes of blobs) expect((await whole(node, nameOf(bytes))).equals(bytes)).toBe(true);
    }
  });

  test('during a read, the read continues at another holder', async () => {
    const cluster = await BlobCluster.start(3);
    // More than the buffers of a stream can hold.
    const bytes = sample(1, 6 * MIB);
    const name = nameOf(bytes);
    const owners = cluster.wanted(name);
    await put(cluster.node(owners[0]!), bytes);
    const reader = cluster.nodes.find(({ id }) => !owners.includes(id))!;
    const { stream } = await reader.blobs.store.open(name);
    const read: Uint8Array[] = [];
    for await (const chunk of stream) {
      read.push(chunk);
      if (read.length === 1) await cluster.kill(cluster.node(owners[0]!));
    }
    expect(Buffer.concat(read).equals(bytes)).toBe(true);
  });

  test('and returns with an empty store, it gets its blobs back', async () => {
    const cluster = await BlobCluster.start(2);
    const [first, second] = cluster.nodes as [Node, Node];
    const bytes = sample(1, MIB);
    await put(first, bytes);
    await cluster.kill(second);
    await rm(second.folder, { recursive: true });
    await cluster.restart(second);
    await until(async () => (await cluster.holders(nameOf(bytes))).length === 2);
  });
});

test('a put of a blob that another node has damaged repairs it there', async () => {
  const cluster = await BlobCluster.start(2);
  const [first, second] = cluster.nodes as [Node, Node];
  const bytes = sample(1, MIB);
  await put(first, bytes);
  const path = pathOf(second, nameOf(bytes));
  await writeFile(path, Buffer.from(bytes).fill(1, 1000, 1001));
  expect(await put(first, bytes)).toEqual({ size: MIB, existed: true, copies: 2 });
  expect((await readFile(path)).equals(bytes)).toBe(true);
});

test('a damaged blob is restored from another node', async () => {
  const cluster = await BlobCluster.start(3, {
    limits: { scrubPauseMs: 10, scrubEveryMs: 1, scrubBytesPerSecond: 1e12 },
  });
  const bytes = sample(1, 2 * MIB);
  const name = nameOf(bytes);
  const owner = cluster.node(cluster.wanted(name)[0]!);
  await put(owner, bytes);
  const rotten = await readFile(pathOf(owner, name));
  rotten[MIB]! ^= 1;
  await writeFile(pathOf(owner, name), rotten);
  await until(async () => (await owner.blobs.figures()).restored === 1);
  expect((await readFile(pathOf(owner, name))).equals(bytes)).toBe(true);
  expect((await readFile(join(owner.folder, 'damaged', name.hash))).equals(rotten)).toBe(true);
});

test('a member that joins gets its share, and surplus copies are removed', async () => {
  const cluster = await BlobCluster.start(2, { limits: { surplusAfterMs: 0, spareCopyBytes: 0 } });
  const blobs = Array.from({ length: 24 }, (_, number) => sample(number, 10_000 + number));
  for (const bytes of blobs) await put(cluster.nodes[0]!, bytes);
  const joined = await cluster.add();
  await cluster.introduce();
  expect(blobs.some((bytes) => cluster.wanted(nameOf(bytes)).includes(joined.id))).toBe(true);
  // Surplus copies are removed only after a later review has found the blobs at their holders.
  for (const node of cluster.nodes) await node.blobs.membership.setMembers({ members: [], selfLeaves: false });
  await cluster.introduce();
  await until(async () => {
    const held = await Promise.all(blobs.map((bytes) => cluster.holders(nameOf(bytes))));
    return held.every((ids, at) => ids.toSorted().join() === [...cluster.wanted(nameOf(blobs[at]!))].toSorted().join());
  });
});

test('a member that leaves permanently hands over its blobs', async () => {
  const cluster = await BlobCluster.start(3, { copies: 1 });
  const leaver = cluster.nodes[0]!;
  const blobs = Array.from({ length: 12 }, (_, number) => sample(number, 10_000 + number));
  for (const bytes of blobs) await put(leaver, bytes);
  leaver.leaving = true;
  await cluster.introduce();
  await until(async () => {
    const held = await Promise.all(blobs.map((bytes) => cluster.holders(nameOf(bytes))));
    return held.every((ids) => ids.some((id) => id !== leaver.id));
  });
});

test('a member that is asked to hand over does so and reports how many blobs are left', async () => {
  const cluster = await BlobCluster.start(3, { copies: 1 });
  const leaver = cluster.nodes[0]!;
  const blobs = Array.from({ length: 12 }, (_, number) => sample(number, 10_000 + number));
  for (const bytes of blobs) await put(leaver, bytes);
  expect(await leaver.blobs.membership.handOver()).toEqual({ left: 0 });
  const held = await Promise.all(blobs.map((bytes) => cluster.holders(nameOf(bytes))));
  expect(held.every((ids) => ids.some((id) => id !== leaver.id))).toBe(true);
  // What arrives later is copied before it is acknowledged.
  const late = sample(97, 1000);
  const batched = sample(98, 1000);
  await put(leaver, late);
  await leaver.blobs.store.putMany([{ name: nameOf(batched), bytes: batched }], { keepUntil: null });
  expect(await leaver.blobs.figures()).toMatchObject({ copied: 2 });
  for (const other of cluster.nodes.slice(1)) await cluster.kill(other);
  await expect(put(leaver, sample(99, 1000))).rejects.toMatchObject({ code: 'peerUnreachable' });
  expect((await leaver.blobs.membership.handOver()).left).toBeGreaterThan(0);
});

test('full stores evict for both copies of a new blob', async () => {
  const cluster = await BlobCluster.start(2, { capacityBytes: 5 * MIB });
  const [first] = cluster.nodes as [Node, Node];
  const blobs = Array.from({ length: 4 }, (_, number) => sample(number, 2 * MIB));
  for (const bytes of blobs) await put(first, bytes);
  expect((await first.blobs.figures()).bytes).toBeLessThanOrEqual(5 * MIB);
  expect((await whole(first, nameOf(blobs[3]!))).equals(blobs[3]!)).toBe(true);
  expect(await cluster.holders(nameOf(blobs[3]!))).toHaveLength(2);
});

test('full stores evict the same oldest blobs, although each has room after its eviction', async () => {
  const limits = { spaceStepBytes: 1024, evictedPart: 1 / 8 };
  const cluster = await BlobCluster.start(2, { capacityBytes: 32 * 16_384, limits });
  const blobs = Array.from({ length: 80 }, (_, number) => sample(number, 16_384));
  for (const bytes of blobs) await put(cluster.nodes[0]!, bytes);
  const copies = await Array.fromAsync(blobs, async (bytes) => (await cluster.holders(nameOf(bytes))).length);
  expect(copies.slice(0, 40)).toEqual(Array(40).fill(0));
  expect(copies.slice(-20)).toEqual(Array(20).fill(2));
});

test('a full store keeps a blob whose other holder cannot confirm its copy', async () => {
  const cluster = await BlobCluster.start(3, { copies: 3, capacityBytes: 5 * MIB, limits: { goneAfterMs: 3_600_000 } });
  const [first, away] = cluster.nodes as [Node, Node];
  await put(first, sample(1, 2 * MIB));
  await cluster.kill(away);
  await expect(put(first, sample(9, 4 * MIB))).rejects.toMatchObject({ code: 'diskFull' });
});

describe('content of another registry', () => {
  test('is read from the member that fetches it while it arrives', async () => {
    const registry = await startSlowRegistry('named');
    const mirrored = [parseMirroredRegistry(registry.host)!];
    const cluster = await BlobCluster.start(2, { mirrors: [mirrored, mirrored], limits: { mirrorForwardAfterMs: 5 } });
    const name = nameOf(registry.layer);
    const [fetcher] = cluster.wanted(name);
    const { blobs } = cluster.nodes.find(({ id }) => id !== fetcher)!;
    const content = { repository: { registry: registry.host, path: 'app' }, kind: 'blob', name } as const;
    const arrival = await blobs.mirror.beginFetch(content);
    expect(arrival).toEqual({ content, at: fetcher, size: registry.layer.length });
    const chunks: Uint8Array[] = [];
    for await (const bytes of await blobs.mirror.openArrival(arrival!)) {
      chunks.push(bytes);
      registry.finish();
    }
    expect(nameOf(Buffer.concat(chunks))).toEqual(name);
    expect(registry.requests.length).toBe(1);
  });

  test('is fetched once for all members, also if one of them does not mirror it', async () => {
    const registry = await startImageRegistry([]);
    const mirrored = [parseMirroredRegistry(registry.host)!];
    const cluster = await BlobCluster.start(3, { mirrors: [mirrored, mirrored, []] });
    const [first, second, other] = cluster.nodes as [Node, Node, Node];
    const repository = { registry: registry.host, path: 'team/app' };
    const layer = await tempFolder();
    /** Pushes images until one belongs to a member that can fetch it, or to the one that cannot. */
    const manifestFor = async (isRight: (id: NodeId) => boolean): Promise<BlobName> => {
      for (let number = 0; ; number += 1) {
        await writeFile(join(layer, 'file'), `${number}`);
        registry.push([layer]);
        const name = await first.blobs.mirror.resolveTag(repository, '1');
        if (isRight(cluster.wanted(name)[0]!)) return name;
      }
    };
    const fetchesOf = async (name: BlobName): Promise<number> => {
      const content = { repository, kind: 'manifest', name } as const;
      await Promise.all([first, second].map(({ blobs }) => blobs.mirror.provide(content)));
      for (const node of cluster.nodes) expect(nameOf(await whole(node, name))).toEqual(name);
      return registry.requests.filter((path) => path.endsWith(name.hash)).length;
    };
    expect(await fetchesOf(await manifestFor((id) => id !== other.id))).toBe(1);
    expect(await fetchesOf(await manifestFor((id) => id === other.id))).toBeGreaterThan(0);
    const none = { repository, kind: 'blob', name: nameOf(Buffer.from('nothing')) } as const;
    for (const { blobs } of [first, second]) {
      await expect(blobs.mirror.provide(none)).rejects.toMatchObject({ code: 'notFound' });
    }
  });
});

describe('an upload in parts', () => {
  const bytes = sample(77, 3 * MIB);
  const digest = { ...nameOf(bytes), size: bytes.length };
  const send = ({ blobs }: Node, { offset = 0, ...part }: Partial<BlobPart>, end = offset, content = bytes) =>
    blobs.store.putPart(
      { digest, owner: 'one', project: 'team', keepUntil: null, offset, ...part },
      chunksOf(content.subarray(offset, end), 100_000),
    );
  async function begun() {
    const cluster = await BlobCluster.start(3, { limits: { uploadWaitMs: 8_000 } });
    const [a, b, c] = cluster.nodes as [Node, Node, Node];
    return { cluster, a, b, c, upload: (await send(a, {})).upload };
  }

  test('accepts repeated and overlapping parts at any member, only from its owner', async () => {
    const { cluster, a, b, c, upload } = await begun();
    expect(await send(b, { upload }, MIB)).toEqual({ upload, offset: MIB, stored: false });
    expect(await send(a, { upload }, 10)).toMatchObject({ offset: MIB });
    expect(await send(c, { upload, offset: 2 * MIB }, 3 * MIB)).toMatchObject({ offset: MIB });
    expect(await send(c, { upload, offset: 5 }, 3 * MIB)).toMatchObject({ stored: true });
    expect((await cluster.holders(digest)).length).toBeGreaterThanOrEqual(2);
    const end = { upload, offset: 3 * MIB };
    expect(await send(b, end)).toEqual({ ...end, stored: true });
    for (const other of [{ owner: 'other' }, { digest: { ...digest, hash: '0'.repeat(64) } }])
      expect(await send(b, { ...end, ...other })).toMatchObject({ offset: 0, stored: false });
  });

  test('begins again without its member, and is not stored with wrong bytes or too few copies', async () => {
    const { cluster, a, b, c, upload } = await begun();
    await send(b, { upload }, MIB);
    await cluster.kill(a);
    const second = await send(b, { upload, offset: MIB }, 2 * MIB);
    expect(second.offset).toBe(0);
    await expect(send(c, second, 3 * MIB, sample(78, 3 * MIB))).rejects.toMatchObject({ code: 'hashMismatch' });
    const third = await send(b, second);
    await cluster.kill(c);
    await expect(send(b, third, 3 * MIB)).rejects.toMatchObject({ code: 'peerUnreachable' });
    expect(await readdir(join(b.folder, 'incoming'))).toEqual([]);
  });
});
