import { parseS3Address } from '../../../src/backups/s3-address.ts';
import { FolderTarget } from './folder-target.ts';
import { S3_RETRIES, S3Api } from '../../platform/object-storage/s3-api.ts';
import { readS3Settings } from '../../platform/object-storage/s3-settings.ts';
import { PART_BYTES, S3Target } from '../../platform/object-storage/s3-target.ts';
import type { StorageTarget } from '../../platform/object-storage/target.ts';

/**
 * Returns the target that a text names, without accessing it yet.
 * @param text a folder, or `s3://bucket/prefix?options`
 * @param env the environment with the variables `AWS_*`
 * @throws Rejection `invalidRequest`
 */
export async function openTarget(text: string, env: NodeJS.ProcessEnv): Promise<StorageTarget> {
  const address = parseS3Address(text);
  if (address === null) return new FolderTarget(text);
  const api = new S3Api(await readS3Settings(env, address), { ...address, retries: S3_RETRIES });
  return new S3Target(api, { ...address, partBytes: PART_BYTES, signal: new AbortController().signal });
}
