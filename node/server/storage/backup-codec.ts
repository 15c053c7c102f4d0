import { createHash, type Hash } from 'node:crypto';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import type { SnapshotMeta } from '../../../raft/index.ts';
import { ByteReader } from '../../platform/streams/byte-reader.ts';
import { configurationSchema } from './block-codec.ts';

/**
 * A backup is one file: "QRBK" · the level of the cluster u8 · length u32 LE · a header of that many bytes of JSON · a
 * snapshot as dump-codec.ts has it · SHA-256 of everything before it.
 */
const MAGIC = 'QRBK';
const FRONT_BYTES = 9;
const HASH_BYTES = 32;
/** The largest header that is accepted. Its largest part is the list of members. */
const HEAD_BYTES_MAX = 1024 * 1024;

export interface BackupHead {
  /** The level of the cluster; programs that do not support it refuse the backup. */
  readonly level: number;
  readonly clusterId: string;
  /** The node that made the backup. */
  readonly node: string;
  /** The version of the program that made the backup. */
  readonly version: string;
  /** When the backup was made, in RFC 3339. */
  readonly madeAt: string;
  /** The position of the state in the log. */
  readonly snapshot: SnapshotMeta;
}

const count = z.int().nonnegative();
const headSchema = z.object({
  clusterId: z.string(),
  node: z.string(),
  version: z.string(),
  madeAt: z.iso.datetime(),
  snapshot: z.strictObject({ index: count, term: count, configuration: configurationSchema }),
});

/**
 * Yields the bytes of a backup.
 * @param dump the bytes of a snapshot at the index in the header
 */
export async function* encodeBackup(
  head: BackupHead,
  dump: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const hash = createHash('sha256');
  const front = encodeFront(head);
  hash.update(front);
  yield front;
  for await (const chunk of dump) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

export interface BackupReader {
  readonly head: BackupHead;
  /** The snapshot's bytes. The backup is verified only once they have ended without an error. */
  readonly dump: AsyncGenerator<Uint8Array, void>;
}

/**
 * Reads the header of a backup, and returns it with a reader for the rest.
 * @throws Fault `corrupt`, Rejection `wrongVersion`
 */
export async function readBackup(chunks: AsyncIterable<Uint8Array>): Promise<BackupReader> {
  const source = new ByteReader(chunks);
  const front = await readExactly(source, FRONT_BYTES);
  if (front.toString('latin1', 0, 4) !== MAGIC) throw new Fault('corrupt', 'this is not a backup');
  const version = front.readUInt8(4);
  if (version > LATEST_LEVEL) {
    const known = `this program supports up to ${LATEST_LEVEL}: install the version that created it, or a newer one`;
    // The message names both causes, because a later version may compute the checksum differently, so we cannot check
    // for damage.
    const otherwise = 'If there is no such version, this backup is damaged: use another backup';
    throw new Rejection('wrongVersion', `the backup has cluster level ${version}, and ${known}. ${otherwise}`);
  }
  if (version === 0) throw new Fault('corrupt', 'the backup has no version');
  const length = front.readUInt32LE(5);
  if (length > HEAD_BYTES_MAX) throw new Fault('corrupt', 'the header of the backup is too large');
  const head = await readExactly(source, length);
  const hash = createHash('sha256').update(front).update(head);
  return { head: { ...decodeHead(head), level: version }, dump: readDumpPart(source, hash) };
}

/**
 * Yields the snapshot and verifies the hash. The last bytes are withheld until the file ends, because they may be the
 * hash.
 */
async function* readDumpPart(source: ByteReader, hash: Hash): AsyncGenerator<Uint8Array, void> {
  let held = Buffer.alloc(0);
  for (let chunk = await source.read(); chunk !== null; chunk = await source.read()) {
    held = Buffer.concat([held, chunk]);
    if (held.length <= HASH_BYTES) continue;
    const part = held.subarray(0, -HASH_BYTES);
    hash.update(part);
    yield part;
    held = held.subarray(-HASH_BYTES);
  }
  if (held.length < HASH_BYTES) throw new Fault('corrupt', 'the backup is truncated');
  if (!hash.digest().equals(held)) throw new Fault('corrupt', 'the backup has a wrong checksum');
}

function encodeFront({ level, ...head }: BackupHead): Uint8Array {
  const json = Buffer.from(JSON.stringify(head));
  const front = Buffer.alloc(FRONT_BYTES);
  front.write(MAGIC, 'latin1');
  front.writeUInt8(level, 4);
  front.writeUInt32LE(json.length, 5);
  return Buffer.concat([front, json]);
}

function decodeHead(json: Buffer): Omit<BackupHead, 'level'> {
  try {
    return headSchema.parse(JSON.parse(json.toString()));
  } catch (error) {
    throw new Fault('corrupt', 'the header of the backup cannot be read', { cause: error });
  }
}

async function readExactly(source: ByteReader, count: number): Promise<Buffer> {
  const bytes = await source.readExactly(count);
  if (bytes === null) throw new Fault('corrupt', 'the backup is truncated');
  return bytes;
}
