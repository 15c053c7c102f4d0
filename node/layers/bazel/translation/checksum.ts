import { type BlobName, blobName } from '../../../../src/content/cas/digest.ts';
import { Rejection } from '../../../../src/base/errors.ts';

const SRI = 'checksum.sri';

/**
 * The blob name that a file must have, from the qualifiers of a request: `sha256-` and the hash in base64, possibly
 * among other checksums.
 * @throws Rejection `invalidRequest` when it is missing, because files are never accepted without a checksum
 */
export function nameByChecksum(qualifiers: readonly { readonly name: string; readonly value: string }[]): BlobName {
  const checksums = qualifiers.filter(({ name }) => name === SRI).flatMap(({ value }) => value.trim().split(/\s+/));
  const sha256 = checksums.find((checksum) => checksum.startsWith('sha256-'));
  if (sha256 === undefined) {
    throw new Rejection(
      'invalidRequest',
      `files are fetched only with a checksum: add the qualifier ${SRI} with sha256-…`,
    );
  }
  try {
    return blobName('sha256', Uint8Array.fromBase64(sha256.slice('sha256-'.length)).toHex());
  } catch {
    throw new Rejection('invalidRequest', `${SRI}: ${sha256.slice(0, 80)} is not a SHA-256 in base64`);
  }
}
