import { create } from '@bufbuild/protobuf';
import { anyPack } from '@bufbuild/protobuf/wkt';
import { Rejection } from '../../../../../src/base/errors.ts';
import { type Digest, formatDigest } from '../../../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../../../src/content/cas/directory.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';
import { PreconditionFailureSchema } from '../../protocol/gen/google/rpc/error_details_pb.js';
import type { Status } from '../../protocol/gen/google/rpc/status_pb.js';
import type { CasStore } from './cas-store.ts';

/** Reports the blobs that an action needs and no member has. The client uploads them and retries. */
export class MissingInputs extends Error {
  override readonly name = 'MissingInputs';
  readonly digests: readonly Digest[];

  constructor(digests: readonly Digest[]) {
    super(`${digests.length} blobs are missing, ${digests.slice(0, 3).map(formatDigest).join(', ')} …`);
    this.digests = digests;
  }
}

/**
 * Returns the error details that list the missing blobs. Clients expect the type MISSING and subjects of this form,
 * which name the digest function only if the length of the hash does not imply it.
 */
export function missingDetails({ digests }: MissingInputs): Status['details'] {
  const violations = digests.map(({ function: by, hash, size }) => ({
    type: 'MISSING',
    subject: `blobs/${by === 'sha256' ? '' : `${by}/`}${hash}/${size}`,
  }));
  return [anyPack(PreconditionFailureSchema, create(PreconditionFailureSchema, { violations }))];
}

/**
 * Returns the missing folders and files of a tree, limited to the number that one response can contain.
 * @param lacked the hash of a blob that counts as missing even if it exists now
 */
export async function findMissingInputs(
  store: CasStore,
  root: Digest,
  lacked: string | null = null,
): Promise<readonly Digest[]> {
  const absentOf = async (digests: readonly Digest[]): Promise<readonly Digest[]> => [
    ...digests.filter(({ hash }) => hash === lacked),
    ...(await store.missing(digests.filter(({ hash }) => hash !== lacked))),
  ];
  const missing: Digest[] = [];
  const seen = new Set([root.hash]);
  let level: Digest[] = [root];
  while (level.length > 0 && missing.length < GRPC_LIMITS.missingReported) {
    const absent = await absentOf(level);
    missing.push(...absent);
    const gone = new Set(absent.map(({ hash }) => hash));
    const next: Digest[] = [];
    const files: Digest[] = [];
    for (const folder of level) {
      if (gone.has(folder.hash)) continue;
      // The read can still fail, because a member may notice only on reading that its copy of the blob is gone.
      const bytes = await store.readWhole(folder).catch(nullIfNotFound);
      if (bytes === null) {
        missing.push(folder);
        continue;
      }
      const directory = decodeDirectory(bytes, folder.function);
      for (const { digest } of directory.files) if (markSeen(seen, digest)) files.push(digest);
      for (const { digest } of directory.directories) if (markSeen(seen, digest)) next.push(digest);
    }
    missing.push(...(await absentOf(files)));
    level = next;
  }
  return missing.slice(0, GRPC_LIMITS.missingReported);
}

/** Adds a blob to `seen`, and returns whether it was new. */
function markSeen(seen: Set<string>, { hash }: Digest): boolean {
  if (seen.has(hash)) return false;
  seen.add(hash);
  return true;
}

/**
 * Reads a blob that an action needs.
 * @throws MissingInputs instead of Rejection `notFound`
 */
export async function readNeeded(store: CasStore, digest: Digest): Promise<Uint8Array> {
  const bytes = await store.readWhole(digest).catch(nullIfNotFound);
  if (bytes === null) throw new MissingInputs([digest]);
  return bytes;
}

function nullIfNotFound(error: unknown): null {
  if (error instanceof Rejection && error.code === 'notFound') return null;
  throw error;
}
