import { crc32 } from 'node:zlib';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { BlobName, Digest } from '../../../src/content/cas/digest.ts';
import { decodeDirectory } from '../../../src/content/cas/directory.ts';
import type { TreeBlobs } from '../api/job-trees.ts';
import { READ_AHEAD_LIMITS } from './transfer-format.ts';

/** A blob that a member sends with the root of a tree, before the worker asks for it. */
export interface BlobAhead {
  readonly digest: Digest;
  readonly bytes: Uint8Array;
}

/** The number of slots in the table of sent blobs, for all workers together. A slot takes 4 bytes. */
const SENT_SLOTS = 2 ** 20;

/**
 * Chooses the small blobs that a worker gets with the root of a tree: those that this member has not sent to it before.
 * A job that differs from earlier ones in a few files then needs one request instead of one for each level. A wrong
 * guess costs only bytes or a request, because the worker asks for what it lacks.
 */
export class ReadAhead {
  readonly #blobs: Pick<TreeBlobs, 'readMany'>;
  /** A hash table of fixed size, in which an entry replaces any other in its slot. */
  #sent: Uint32Array | null = null;

  constructor(blobs: Pick<TreeBlobs, 'readMany'>) {
    this.#blobs = blobs;
  }

  noteSent(worker: string, blobs: readonly BlobName[]): void {
    const sent = (this.#sent ??= new Uint32Array(SENT_SLOTS));
    const salt = crc32(worker);
    for (const blob of blobs) sent[slotOf(blob, salt)] = markOf(blob);
  }

  /**
   * Chooses and reads blobs below the root, level by level and within `READ_AHEAD_LIMITS`. A folder that was sent
   * before is skipped with everything below it.
   */
  async below(worker: string, root: BlobName, rootBytes: Uint8Array): Promise<readonly BlobAhead[]> {
    const salt = crc32(worker);
    const chosen = new Set<string>();
    let room: number = READ_AHEAD_LIMITS.bytes - rootBytes.length;
    const choose = ({ digest }: { readonly digest: Digest }): Digest | [] => {
      const fits = digest.size > 0 && digest.size <= room && chosen.size < READ_AHEAD_LIMITS.blobs;
      if (!fits || chosen.has(digest.hash) || this.#sent?.[slotOf(digest, salt)] === markOf(digest)) return [];
      chosen.add(digest.hash);
      room -= digest.size;
      return digest;
    };
    const ahead: BlobAhead[] = [];
    try {
      for (let level = [rootBytes]; level.length > 0;) {
        const decoded = level.map((bytes) => decodeDirectory(bytes, root.function));
        const folders = decoded.flatMap(({ directories }) => directories.flatMap(choose));
        const digests = [...folders, ...decoded.flatMap(({ files }) => files.flatMap(choose))];
        const contents = digests.length === 0 ? [] : await this.#blobs.readMany(digests);
        for (const [at, digest] of digests.entries()) ahead.push({ digest, bytes: contents[at] ?? new Uint8Array() });
        level = contents.slice(0, folders.length);
      }
    } catch (error) {
      // The worker gets the error if it asks for that blob.
      if (!(error instanceof Rejection || error instanceof Fault)) throw error;
    }
    const sent = ahead.map(({ digest }) => digest);
    this.noteSent(worker, sent);
    return ahead;
  }
}

function slotOf({ hash }: BlobName, salt: number): number {
  return (Number.parseInt(hash.slice(0, 8), 16) ^ salt) & (SENT_SLOTS - 1);
}

function markOf({ hash }: BlobName): number {
  return Number.parseInt(hash.slice(8, 16), 16);
}
