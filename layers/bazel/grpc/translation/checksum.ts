import { Rejection } from '../../../../src/base/errors.ts';
import type { DigestFunction } from '../../../../src/content/cas/digest.ts';
import type { Qualifier } from './request-headers.ts';

/** The functions that Bazel accepts for downloads, the strongest first, with the length of their hashes in bytes. */
const HASH_BYTES = { sha512: 64, sha384: 48, sha256: 32, blake3: 32, sha1: 20 } as const;
const FUNCTIONS = Object.keys(HASH_BYTES) as readonly Checksum['function'][];
const SRI = 'checksum.sri';

/** What a downloaded file must match. */
export interface Checksum {
  readonly function: keyof typeof HASH_BYTES;
  /** The hash in lower-case hexadecimal. */
  readonly hash: string;
}

/**
 * Returns the checksum in the qualifiers of a request, where it is written as `FUNCTION-BASE64`. If there are several,
 * the one with the request's digest function is chosen, or else the strongest.
 * @throws Rejection `invalidRequest`, also when there is none: files are never accepted without a checksum
 */
export function checksumOf(qualifiers: readonly Qualifier[], preferred: DigestFunction): Checksum {
  const given = qualifiers.filter(({ name }) => name === SRI).flatMap(({ value }) => value.trim().split(/\s+/));
  for (const name of [preferred, ...FUNCTIONS]) {
    const text = given.find((checksum) => checksum.startsWith(`${name}-`));
    if (text === undefined) continue;
    const bytes = fromBase64(text.slice(name.length + 1));
    if (bytes?.length === HASH_BYTES[name]) return { function: name, hash: bytes.toHex() };
    throw new Rejection('invalidRequest', `${SRI}: ${text.slice(0, 100)} is not a ${name} hash in base64`);
  }
  const wanted = `the qualifier ${SRI} must have one of ${FUNCTIONS.join(', ')}`;
  throw new Rejection('invalidRequest', `files are fetched only with a checksum: ${wanted}`);
}

/** Formats a checksum as Bazel shows it: `FUNCTION-BASE64`. */
export function formatChecksum(checksum: Checksum): string {
  return `${checksum.function}-${Uint8Array.fromHex(checksum.hash).toBase64()}`;
}

/** Decodes base64, or returns null if the text is not valid. */
function fromBase64(text: string): Uint8Array | null {
  try {
    return Uint8Array.fromBase64(text);
  } catch {
    // The caller rejects the checksum with a message of its own.
    return null;
  }
}
