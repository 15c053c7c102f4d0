import { createHash } from 'node:crypto';
import { pack, unpack } from 'msgpackr';
import { z } from 'zod';
import { Rejection } from '../../../src/base/errors.ts';
import type { TokenId } from '../../../src/base/ids.ts';
import { parseAsMultiaddr } from '../../platform/libp2p/addresses.ts';
import { CLUSTER_KEY_BYTES } from '../../platform/libp2p/cluster-key.ts';

/** The data that a new node needs to find and join a cluster, including the cluster's key. */
export interface JoinToken {
  readonly clusterId: string;
  /** The cluster key, of 32 bytes. */
  readonly key: Uint8Array;
  /** The addresses of members, as multiaddrs or HOST:PORT. */
  readonly addresses: readonly string[];
  readonly id: TokenId;
  readonly secret: string;
  /** The time of expiry, in milliseconds since the epoch. */
  readonly expiresAt: number;
}

export const JOIN_TOKEN_PREFIX = 'qj1_';
const VERSION = 1;
const CHECKSUM_BYTES = 6;
/** The most characters of a join token, without its prefix. */
const TOKEN_LENGTH_MAX = 16 * 1024;
const ADDRESSES_MAX = 64;
const BASE64URL = /^[A-Za-z0-9_-]*$/;

const bodySchema = z.object({
  clusterId: z.string().min(1).max(256),
  key: z.instanceof(Uint8Array).refine((key) => key.length === CLUSTER_KEY_BYTES),
  addresses: z.array(z.string().min(1).max(512)).max(ADDRESSES_MAX),
  id: z.string().min(1).max(256),
  secret: z.string().min(1).max(1024),
  expiresAt: z.number().int().nonnegative(),
});

/** Returns the text of a join token: `qj1_`, followed by a checksum and a msgpack map in base64url. */
export function encodeJoinToken(token: JoinToken): string {
  const { clusterId, key, addresses, id, secret, expiresAt } = token;
  const body = pack({ v: VERSION, clusterId, key: Buffer.from(key), addresses, id, secret, expiresAt });
  return JOIN_TOKEN_PREFIX + Buffer.concat([checksum(body), body]).toString('base64url');
}

/**
 * Parses the text of a join token.
 * @throws Rejection `invalidRequest` when it is cut short or mistyped, `wrongVersion`
 */
export function decodeJoinToken(text: string): JoinToken {
  const trimmed = text.trim();
  if (!trimmed.startsWith(JOIN_TOKEN_PREFIX)) {
    throw new Rejection('invalidRequest', `a join token begins with ${JOIN_TOKEN_PREFIX}`);
  }
  const payload = trimmed.slice(JOIN_TOKEN_PREFIX.length);
  if (payload.length > TOKEN_LENGTH_MAX || !BASE64URL.test(payload)) throw damaged();
  const bytes = Buffer.from(payload, 'base64url');
  // Several texts decode to the same bytes; only the original one is accepted.
  if (bytes.toString('base64url') !== payload) throw damaged();
  const body = bytes.subarray(CHECKSUM_BYTES);
  if (body.length === 0 || !checksum(body).equals(bytes.subarray(0, CHECKSUM_BYTES))) throw damaged();
  return readBody(body);
}

function readBody(body: Uint8Array): JoinToken {
  let content: unknown;
  try {
    content = unpack(body);
  } catch {
    throw damaged();
  }
  if (typeof content !== 'object' || content === null || !('v' in content)) throw damaged();
  if (content.v !== VERSION) {
    throw new Rejection('wrongVersion', 'the join token was made by another version of this program');
  }
  const parsed = bodySchema.safeParse(content);
  if (!parsed.success) throw damaged();
  for (const address of parsed.data.addresses) parseAsMultiaddr(address);
  return { ...parsed.data, id: parsed.data.id as TokenId };
}

function checksum(body: Uint8Array): Buffer {
  return createHash('sha256').update(body).digest().subarray(0, CHECKSUM_BYTES);
}

function damaged(): Rejection {
  return new Rejection('invalidRequest', 'the join token is damaged or incomplete: copy all of it');
}
