import { Rejection } from '../../base/errors.ts';

/**
 * The hash functions for blobs. `code` is their byte on disk and on the wire; it must never be reused for another
 * function.
 */
export const DIGEST_FUNCTIONS = {
  sha256: { code: 1, hashBytes: 32 },
  blake3: { code: 2, hashBytes: 32 },
  /** Members know SHA-512 from cluster level 2 on. Only images use it. */
  sha512: { code: 3, hashBytes: 64 },
} as const;

export type DigestFunction = keyof typeof DIGEST_FUNCTIONS;

const FUNCTION_NAMES = Object.keys(DIGEST_FUNCTIONS) as readonly DigestFunction[];

/** The functions for the files of jobs and builds, which members of all versions know. */
export const FILE_FUNCTIONS: readonly DigestFunction[] = ['sha256', 'blake3'];

/** The name of a blob: the hash function, and the hash of its bytes in lower-case hex. */
export interface BlobName {
  readonly function: DigestFunction;
  readonly hash: string;
}

/** The name of a blob, with its size in bytes. */
export interface Digest extends BlobName {
  readonly size: number;
}

/** A requested blob. If a size is given, only a blob with that size matches. */
export interface WantedBlob extends BlobName {
  readonly size?: number;
}

const HEX = /^[0-9a-f]*$/;

const EMPTY_HASH: Readonly<Record<DigestFunction, string>> = {
  sha256: 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
  blake3: 'af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262',
  sha512:
    'cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e',
};

/** The empty blob, which is also the encoding of an empty folder. */
export const EMPTY_BLOB: BlobName = { function: 'sha256', hash: EMPTY_HASH.sha256 };

/** Whether this is the empty blob, which always exists and need not be uploaded. */
export function isEmptyBlob({ function: digestFunction, hash }: BlobName): boolean {
  return hash === EMPTY_HASH[digestFunction];
}

/**
 * Whether a stored blob satisfies the request.
 * @param size the size of the blob in this store, or null if it is missing
 */
export function isWanted({ size: wanted }: WantedBlob, size: number | null): boolean {
  return size !== null && (wanted === undefined || wanted === size);
}

/** @throws Rejection `invalidRequest` if it is not a hash of that function */
export function blobName(digestFunction: DigestFunction, hash: string): BlobName {
  if (isHash(digestFunction, hash)) return { function: digestFunction, hash };
  const digits = DIGEST_FUNCTIONS[digestFunction].hashBytes * 2;
  throw new Rejection('invalidRequest', `a ${digestFunction} hash must be ${digits} lower-case hexadecimal digits`);
}

export function isHash(digestFunction: DigestFunction, hash: string): boolean {
  return hash.length === DIGEST_FUNCTIONS[digestFunction].hashBytes * 2 && HEX.test(hash);
}

/** Formats a name as `sha256:HASH`, which is used wherever text contains the name of a blob. */
export function formatName({ function: digestFunction, hash }: BlobName): string {
  return `${digestFunction}:${hash}`;
}

/** Formats a digest as `sha256:HASH/SIZE`. */
export function formatDigest(digest: Digest): string {
  return `${formatName(digest)}/${digest.size}`;
}

/** @throws Rejection `invalidRequest` */
export function parseName(text: string): BlobName {
  const colon = text.indexOf(':');
  const written = colon === -1 ? text : text.slice(0, colon);
  // The constant is used instead of the parsed text, because a slice of another string is slow as a key.
  const name = FUNCTION_NAMES.find((known) => known === written);
  if (name === undefined || text.includes(':', colon + 1)) {
    throw new Rejection(
      'invalidRequest',
      'the name of a blob must be FUNCTION:HASH, such as sha256:… in lower-case hex',
    );
  }
  return blobName(name, text.slice(written.length + 1));
}

/**
 * Parses the name of a blob that is not part of an image.
 * @throws Rejection `invalidRequest`
 */
export function parseFileBlobName(text: string): BlobName {
  const name = parseName(text);
  if (FILE_FUNCTIONS.includes(name.function)) return name;
  throw new Rejection('invalidRequest', `${name.function} is supported only for images: use ${FILE_FUNCTIONS[0]}:…`);
}

/** @throws Rejection `invalidRequest` */
export function parseDigest(text: string): Digest {
  const [name = '', digits = '', ...rest] = text.split('/');
  const size = /^\d{1,16}$/.test(digits) ? Number(digits) : Number.NaN;
  if (!Number.isSafeInteger(size) || rest.length > 0) {
    throw new Rejection('invalidRequest', 'a digest must be FUNCTION:HASH/SIZE, with the size in bytes');
  }
  return { ...parseFileBlobName(name), size };
}
