import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { type Digest, formatName, parseName } from '../../../../src/content/cas/digest.ts';
import type { EventPack } from '../../../../src/invocations/invocation.ts';
import type { BlobHost } from '../../../blobs/blob-host.ts';
import { reportsOf } from '../../../blobs/local/kept-shares.ts';
import { singleChunk } from '../../../platform/streams/single-chunk.ts';
import { GRPC_LIMITS } from '../../grpc/limits.ts';
import { type CasStore, digestOfBytes } from '../remote-execution/cas/store.ts';

export interface EventPacksDependencies {
  readonly host: Pick<BlobHost, 'put'>;
  readonly store: Pick<CasStore, 'readWhole'>;
  readonly now: () => number;
}

/**
 * Stores events in a sequence of blobs. New events are merged with preceding packs of less than twice their size. Until
 * packs are full, both the number of packs and the number of times that each byte is written grow with the logarithm of
 * the build's length.
 */
export class EventPacks {
  readonly #parts: EventPacksDependencies;

  constructor(dependencies: EventPacksDependencies) {
    this.#parts = dependencies;
  }

  /**
   * Resolves when the events are durable.
   * @param project that of the build
   * @throws Rejection `tooLarge` (invocationBytes); Fault `diskFull`, `diskFailed`
   */
  async add(packs: readonly EventPack[], bytes: Uint8Array, project?: string): Promise<readonly EventPack[]> {
    if (bytes.length === 0) return packs;
    expectRoom(packs, bytes.length);
    const before = [...packs];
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
    const keepUntil = this.#parts.now() + LIMITS.invocationTtlMs;
    await this.#parts.host.put(digest, singleChunk(whole), {
      size: whole.length,
      keepUntil,
      project: reportsOf(project),
    });
    return [...before, { blob: formatName(digest), bytes: whole.length }];
  }

  /** Null when the pack cannot be read now; it is then kept unchanged. */
  async #read({ blob, bytes }: EventPack): Promise<Uint8Array | null> {
    const digest: Digest = { ...parseName(blob), size: bytes };
    return await this.#parts.store.readWhole(digest).catch(() => null);
  }
}

function shouldMerge({ bytes }: EventPack, size: number): boolean {
  return bytes < 2 * size && bytes + size <= GRPC_LIMITS.eventPackBytes;
}

function expectRoom(packs: readonly EventPack[], more: number): void {
  const value = LIMITS.invocationBytes;
  if (packs.reduce((sum, { bytes }) => sum + bytes, more) <= value) return;
  throw new Rejection('tooLarge', `the events of one build may have at most ${value} bytes`, {
    limit: { name: 'invocationBytes', value },
  });
}
