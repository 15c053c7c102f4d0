import { createHash } from 'node:crypto';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import type { SnapshotMeta } from '../../../raft/types.ts';
import { configurationSchema } from './block-codec.ts';

/**
 * A backup is one file: "QRBK" · the level of the cluster u8 · length u32 LE · a head of so many bytes of JSON · a snapshot as
 * dump-codec.ts has it · SHA-256 of everything before it.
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
  /** RFC 3339. */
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

/** @param dump a snapshot's bytes, at the index in the header */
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

/** @throws Fault `corrupt`, Rejection `wrongVersion` */
export async function readBackup(chunks: AsyncIterable<Uint8Array>): Promise<BackupReader> {
  const source = chunks[Symbol.asyncIterator]();
  let held = await take(source, Buffer.alloc(0), FRONT_BYTES);
  if (held.toString('latin1', 0, 4) !== MAGIC) throw new Fault('corrupt', 'this is not a backup');
  const version = held.readUInt8(4);
  if (version > LATEST_LEVEL) {
    const known = `this program supports up to ${LATEST_LEVEL}: install the version that made it, or a newer one`;
    throw new Rejection('wrongVersion', `the backup is of a cluster with level ${version}, and ${known}`);
  }
  if (version === 0) throw new Fault('corrupt', 'the backup has no version');
  const length = held.readUInt32LE(5);
  if (length > HEAD_BYTES_MAX) throw new Fault('corrupt', 'the backup has a head that is too large');
  held = await take(source, held, FRONT_BYTES + length);
  const front = held.subarray(0, FRONT_BYTES + length);
  return {
    head: { ...decodeHead(front.subarray(FRONT_BYTES)), level: version },
    dump: readDumpPart(source, held, front.length),
  };
}

/** Withholds the last bytes until the end of the file, because they may be the hash. */
async function* readDumpPart(
  source: AsyncIterator<Uint8Array>,
  read: Buffer,
  from: number,
): AsyncGenerator<Uint8Array, void> {
  const hash = createHash('sha256').update(read.subarray(0, from));
  let held = read.subarray(from);
  for (;;) {
    if (held.length > HASH_BYTES) {
      const part = held.subarray(0, -HASH_BYTES);
      hash.update(part);
      yield part;
      held = held.subarray(-HASH_BYTES);
    }
    const next = await source.next();
    if (next.done === true) break;
    held = Buffer.concat([held, next.value]);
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
    throw new Fault('corrupt', 'the head of the backup cannot be read', { cause: error });
  }
}

async function take(source: AsyncIterator<Uint8Array>, before: Buffer, bytes: number): Promise<Buffer> {
  const parts: Uint8Array[] = [before];
  for (let length = before.length; length < bytes;) {
    const next = await source.next();
    if (next.done === true) throw new Fault('corrupt', 'the backup is truncated');
    parts.push(next.value);
    length += next.value.length;
  }
  return Buffer.concat(parts);
}
