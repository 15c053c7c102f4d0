import { blobName, type Digest, type DigestFunction, FILE_FUNCTIONS } from '../../../../src/content/cas/digest.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { DigestFunction_Value as Value } from '../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import type { Digest as DigestMessage } from '../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';

const VALUE_OF: Readonly<Record<DigestFunction, Value>> = {
  sha256: Value.SHA256,
  blake3: Value.BLAKE3,
  sha512: Value.SHA512,
};

/** The supported digest functions, as values of the API's enum. */
export const DIGEST_VALUES: readonly Value[] = FILE_FUNCTIONS.map((name) => VALUE_OF[name]);

/**
 * Converts the API's value for a digest function. A client that specifies none uses SHA-256. The length of a hash
 * cannot decide, because those of BLAKE3 are equally long.
 * @throws Rejection `notSupported`
 */
export function readDigestFunction(value: Value): DigestFunction {
  if (value === Value.UNKNOWN) return 'sha256';
  const found = FILE_FUNCTIONS.find((name) => VALUE_OF[name] === value);
  if (found !== undefined) return found;
  throw new Rejection(
    'notSupported',
    `the digest function must be ${FILE_FUNCTIONS.join(' or ')}, not ${Value[value]}`,
  );
}

export function toFunctionValue(digestFunction: DigestFunction): Value {
  return VALUE_OF[digestFunction];
}

/**
 * @param what the field name for error messages
 * @throws Rejection `invalidRequest` when the digest is missing or invalid
 */
export function readDigest(message: DigestMessage | undefined, digestFunction: DigestFunction, what: string): Digest {
  if (message === undefined) throw new Rejection('invalidRequest', `${what} is missing`, { field: what });
  const size = Number(message.sizeBytes);
  if (!Number.isSafeInteger(size) || size < 0) {
    throw new Rejection('invalidRequest', `${what} has an invalid size`, { field: what });
  }
  return { ...blobName(digestFunction, message.hash), size };
}

export function toDigestMessage({ hash, size }: Digest): { readonly hash: string; readonly sizeBytes: bigint } {
  return { hash, sizeBytes: BigInt(size) };
}
