import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import type { EventBlob } from '../../rules/invocation.ts';
import { type ClientBlobs, logsAccount } from '../../../../node/blobs/index.ts';
import { singleChunk } from '../../../../node/platform/streams/single-chunk.ts';
import { GRPC_LIMITS } from '../../../../node/server/grpc/index.ts';
import { type CasStore, digestOfBytes } from '../remote-execution/cas/cas-store.ts';

export interface EventBlobsDependencies {
  readonly blobs: Pick<ClientBlobs, 'put'>;
  readonly store: Pick<CasStore, 'readWhole'>;
  readonly now: () => number;
}

/**
 * Stores events in a sequence of blobs. New events are merged with preceding blobs of less than twice their size. Until
 * blobs are full, both the number of blobs and the number of times that each byte is written grow with the logarithm of
 * the build's length.
 */
export class EventBlobs {
  readonly #dependencies: EventBlobsDependencies;

  constructor(dependencies: EventBlobsDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Stores more events, and returns the new list of the build's blobs once they are durable.
   * @param project the project of the build
   * @throws Rejection `tooLarge` (invocationBytes); Fault `diskFull`, `diskFailed`
   */
  async add(blobs: readonly EventBlob[], bytes: Uint8Array, project?: string): Promise<readonly EventBlob[]> {
    if (bytes.length === 0) return blobs;
    expectRoom(blobs, bytes.length);
    const before = [...blobs];
    const parts = [bytes];
    let size = bytes.length;
    for (let last = before.at(-1); last !== undefined && shouldMerge(last, size); last = before.at(-1)) {
      const known = await this.#read(last);
      if (known === null) break;
      before.pop();
      parts.unshift(known);
      size += known.length;
    }
    const whole = Buffer.concat(parts);
    const digest = await digestOfBytes(whole, 'sha256');
    const keepUntil = this.#dependencies.now() + LIMITS.invocationTtlMs;
    await this.#dependencies.blobs.put(digest, singleChunk(whole), {
      size: whole.length,
      keepUntil,
      project: logsAccount(project),
    });
    return [...before, { blob: formatName(digest), bytes: whole.length }];
  }

  /**
   * Returns the content of a blob, or null if it cannot be read now. Such a blob stays in the list and is not merged.
   */
  async #read({ blob, bytes }: EventBlob): Promise<Uint8Array | null> {
    const digest: Digest = { ...parseName(blob), size: bytes };
    // Merging is optional, so the new events are stored even if an earlier blob is unavailable.
    return await this.#dependencies.store.readWhole(digest).catch(() => null);
  }
}

function shouldMerge({ bytes }: EventBlob, size: number): boolean {
  return bytes < 2 * size && bytes + size <= GRPC_LIMITS.eventBlobBytes;
}

function expectRoom(blobs: readonly EventBlob[], more: number): void {
  const value = LIMITS.invocationBytes;
  if (blobs.reduce((sum, { bytes }) => sum + bytes, more) <= value) return;
  throw new Rejection('tooLarge', `the events of one build may have at most ${value} bytes`, {
    limit: { name: 'invocationBytes', value },
  });
}
