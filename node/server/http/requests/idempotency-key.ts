import { hash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { idempotencyKey } from '../../../../src/api/fields/fields.ts';
import { canonicalJson } from '../../../../src/base/canonical-json.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Idempotency } from '../../../../src/state/index.ts';

/**
 * Returns the request's idempotency key, or null if it has none.
 * @throws Rejection `invalidRequest`
 */
export function readIdempotencyKey(headers: IncomingHttpHeaders): string | null {
  const given = headers['idempotency-key'];
  if (given === undefined) return null;
  const checked = idempotencyKey.safeParse(given);
  if (checked.success && checked.data !== undefined) return checked.data;
  throw new Rejection(
    'invalidRequest',
    `the key must be at most ${LIMITS.idempotencyKeyLength} visible ASCII characters`,
    {
      field: 'Idempotency-Key',
      limit: { name: 'idempotencyKeyLength', value: LIMITS.idempotencyKeyLength },
    },
  );
}

/**
 * Returns the request's key with a hash of its body, which distinguishes a repetition from another request with the
 * same key. Returns null without a key.
 */
export function idempotencyOf(headers: IncomingHttpHeaders, body: unknown): Idempotency | null {
  const given = readIdempotencyKey(headers);
  return given === null ? null : { key: given, bodyHash: hash('sha256', canonicalJson(body)) };
}
