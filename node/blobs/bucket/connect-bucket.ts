import { parseS3Address } from '../../../src/backups/s3-address.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { S3Api, type S3Retries } from '../../platform/object-storage/s3-api.ts';
import { readS3Settings } from '../../platform/object-storage/s3-settings.ts';
import { S3Target } from '../../platform/object-storage/s3-target.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';
import type { BucketSettings } from '../api/bucket.ts';

/**
 * Retries end after a few seconds: a client is waiting for each read, and the next sweep makes up for a failed upload.
 */
const RETRIES: S3Retries = { count: 4, minMs: 100, maxMs: 2000 };
/** Parts are small because the blob thread hashes a whole part at once, and serves no request meanwhile. */
const PART_BYTES = 8 * 1024 * 1024;

/**
 * Creates a client for the bucket, without sending a request.
 * @throws Rejection `invalidRequest`
 */
export async function connectBucket({ address, env }: Pick<BucketSettings, 'address' | 'env'>): Promise<StorageTarget> {
  const parsed = address.startsWith('s3://') ? parseS3Address(address) : null;
  if (parsed === null) throw new Rejection('invalidRequest', 'a bucket is named as s3://BUCKET/PREFIX');
  const api = new S3Api(await readS3Settings(env, parsed), { ...parsed, retries: RETRIES });
  return new S3Target(api, { ...parsed, partBytes: PART_BYTES, signal: new AbortController().signal });
}
