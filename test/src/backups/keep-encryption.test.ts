import { expect, it } from 'vitest';
import { keepEncryption } from '../../../src/backups/keep-encryption.ts';

const KMS = 'sse=aws:kms&sse-kms-key-id=alias/a';

it.each([
  ['s3://b/p', null, 's3://b/p'],
  ['s3://b/p', `s3://b/p?addressing=path&${KMS}`, `s3://b/p?${KMS}`],
  ['s3://b/p?addressing=path', `s3://b/p?${KMS}`, `s3://b/p?addressing=path&${KMS}`],
  ['s3://b/p?sse=AES256', `s3://b/p?${KMS}`, 's3://b/p?sse=AES256'],
  ['s3://b/p?sse=none', `s3://b/p?${KMS}`, 's3://b/p'],
  ['s3://b/p?sse=none', null, 's3://b/p'],
])('stores %s after %s as %s', (requested, current, stored) => {
  expect(keepEncryption(requested, current)).toBe(stored);
});
