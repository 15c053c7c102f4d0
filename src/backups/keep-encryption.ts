import { parseS3Address, withOptions } from './s3-address.ts';

/** The value of `sse` that turns encryption off. It is never stored. */
const NONE = 'none';

/**
 * Returns the address that replaces the current one of a bucket. It has the current options for encryption, unless it
 * names an algorithm itself, so that rotating a key cannot turn encryption off by accident.
 * @throws Rejection `invalidRequest`
 */
export function keepEncryption(requested: string, current: string | null): string {
  const { sse } = parseS3Address(requested) ?? {};
  if (sse === NONE) return withOptions(requested, { sse: undefined, 'sse-kms-key-id': undefined });
  if (sse !== undefined || current === null) return requested;
  const kept = parseS3Address(current);
  return withOptions(requested, { sse: kept?.sse, 'sse-kms-key-id': kept?.['sse-kms-key-id'] });
}
