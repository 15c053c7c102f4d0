import { createCipheriv } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { onTestFinished } from 'vitest';
import type { BlobLimits } from '../../../../node/blobs/bytes/limits.ts';
import type { BlobName } from '../../../../src/content/cas/digest.ts';
import { wantedHolders } from '../../../../src/content/cas/placement.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { memoryFolder } from '../../server/storage/temp-folder.ts';
import { HostedBlobs } from '../hosted-blobs.ts';
import { chunksOf, nameOf } from '../support.ts';
import { MemoryNetwork } from './memory-network.ts';

const KIB = 1024;
export const PIECE_BYTES = 16 * KIB;
export const BLOB_BYTES = 40 * PIECE_BYTES + 1000;

/** Small enough for quick tests; the bytes of a large blob are those of 41 pieces. */
const SMALL: Partial<BlobLimits> = {
  piecedBytes: 32 * PIECE_BYTES,
  pieceBytes: PIECE_BYTES,
  chunkBytes: 4 * KIB,
  pieceRetryMs: 1,
  readerAskMs: 60_000,
  avoidMs: 1,
  // Tests count the bytes that are sent, and a busy machine may take long for some.
  pieceOverdueMs: 600_000,
  reviewDelayMs: 1,
  retryMs: 1,
  repairYieldMs: 1,
};

export interface Member {
  readonly id: NodeId;
  readonly folder: string;
  readonly blobs: HostedBlobs;
}

/** The blob stores of several nodes, connected in memory. */
export class PieceCluster {
  readonly members: Member[] = [];
  readonly network = new MemoryNetwork();

  static async start(size: number, limits: Partial<BlobLimits> = {}): Promise<PieceCluster> {
    const cluster = new PieceCluster();
    for (let at = 0; at < size; at += 1) await cluster.#open(limits);
    await cluster.introduce(cluster.members);
    return cluster;
  }

  async add(options: { readonly capacityBytes: number }): Promise<Member> {
    const member = await this.#open({}, options.capacityBytes);
    await this.introduce(this.members);
    return member;
  }

  /** Each of the members knows the others. */
  async introduce(members: readonly Member[]): Promise<void> {
    for (const { id, blobs } of members) {
      const others = members.filter((member) => member.id !== id);
      const known = others.map((other) => {
        return { id: other.id, addresses: [], store: null, connected: true, leaving: false };
      });
      await blobs.setMembers({ members: known, selfLeaves: false });
    }
  }

  /** Stores a large blob at its two holders. */
  async put(
    bytes: Buffer,
  ): Promise<{ readonly name: BlobName; readonly holders: Member[]; readonly others: Member[] }> {
    const name = nameOf(bytes);
    const ids = wantedHolders(
      name,
      this.members.map(({ id }) => id),
      2,
    );
    const holders = ids.map((id) => this.members.find((member) => member.id === id)!);
    const { copies } = await holders[0]!.blobs.put(name, chunksOf(bytes, PIECE_BYTES), { size: bytes.length });
    if (copies !== 2) throw new Error('no two copies');
    this.network.resetSent();
    return { name, holders, others: this.members.filter(({ id }) => !ids.includes(id)) };
  }

  async #open(limits: Partial<BlobLimits>, capacityBytes = 1024 ** 3): Promise<Member> {
    const id = `node-${this.members.length}` as NodeId;
    const folder = await memoryFolder();
    const data = {
      folder,
      capacityBytes,
      copies: 2,
      trees: { filesFolder: join(folder, 'inputs'), filesBytes: 0 },
      logLevel: 'silent',
      network: {
        self: id,
        privateKey: new Uint8Array(0),
        clusterKey: new Uint8Array(0),
        clusterId: 'test',
        listen: { host: '127.0.0.1', port: 0 },
        advertise: [],
      },
      limits: { ...SMALL, ...limits },
    };
    const logger = pino({ level: process.env['BLOB_TEST_LOG'] ?? 'silent' });
    const blobs = await HostedBlobs.open(data, logger, async (_, __, handlers) => this.network.join(id, handlers));
    onTestFinished(() => blobs.close());
    await blobs.need({ kind: 'all', needed: [] });
    const member = { id, folder, blobs };
    this.members.push(member);
    return member;
  }
}

/** Every piece is different. */
export function randomBytes(seed: number, size = BLOB_BYTES): Buffer {
  return createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16)).update(Buffer.alloc(size));
}

export async function hasBlob({ folder }: Member, { hash }: BlobName): Promise<boolean> {
  return await stat(join(folder, 'sha256', hash.slice(0, 2), hash)).then(
    () => true,
    () => false,
  );
}

/** The files of blobs that are being written. */
export async function unfinishedFiles({ folder }: Member): Promise<readonly string[]> {
  return await readdir(join(folder, 'incoming'));
}
