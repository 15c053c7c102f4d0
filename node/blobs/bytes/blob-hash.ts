import { createHash, hash } from 'node:crypto';
import type { BlobName, Digest, DigestFunction } from '../../../src/content/cas/digest.ts';

/** Hashes a blob incrementally. */
export interface BlobHash {
  update(bytes: Uint8Array): void;
  /** Finishes the hash, and returns it in lower-case hexadecimal digits. */
  digest(): string;
}

export async function blobHash(digestFunction: DigestFunction): Promise<BlobHash> {
  return await HASHERS[digestFunction]();
}

/** Returns a function that hashes bytes in memory. One hasher is reused for all calls. */
export async function digester(digestFunction: DigestFunction): Promise<(bytes: Uint8Array) => Digest> {
  const hasher = (shortHashers[digestFunction] ??= SHORT_HASHERS[digestFunction]());
  const hashOf = await hasher;
  return (bytes) => ({ function: digestFunction, hash: hashOf(bytes), size: bytes.length });
}

/** Returns for each blob whether its bytes match its name. */
export async function areIntact(blobs: readonly { name: BlobName; bytes: Uint8Array }[]): Promise<boolean[]> {
  const digesters = new Map<DigestFunction, (bytes: Uint8Array) => Digest>();
  for (const { name } of blobs) {
    if (!digesters.has(name.function)) digesters.set(name.function, await digester(name.function));
  }
  return blobs.map(({ name, bytes }) => digesters.get(name.function)?.(bytes).hash === name.hash);
}

const shortHashers: Partial<Record<DigestFunction, Promise<(bytes: Uint8Array) => string>>> = {};

const SHORT_HASHERS: Readonly<Record<DigestFunction, () => Promise<(bytes: Uint8Array) => string>>> = {
  async sha256() {
    return (bytes) => hash('sha256', bytes);
  },
  async sha512() {
    return (bytes) => hash('sha512', bytes);
  },
  async blake3() {
    const { createBLAKE3 } = await import('hash-wasm');
    const hasher = await createBLAKE3();
    return (bytes) => hasher.init().update(bytes).digest('hex');
  },
};

const HASHERS: Readonly<Record<DigestFunction, () => Promise<BlobHash>>> = {
  sha256: async () => nodeHash('sha256'),
  sha512: async () => nodeHash('sha512'),
  /** Node.js has no BLAKE3, so this module is loaded when the first such blob arrives. */
  async blake3() {
    const { createBLAKE3 } = await import('hash-wasm');
    const hasher = await createBLAKE3();
    return { update: (bytes) => void hasher.update(bytes), digest: () => hasher.digest('hex') };
  },
};

/** Returns an incremental hash for an algorithm of `node:crypto`, such as `sha256`. */
export function nodeHash(name: string): BlobHash {
  const hasher = createHash(name);
  return { update: (bytes) => void hasher.update(bytes), digest: () => hasher.digest('hex') };
}
