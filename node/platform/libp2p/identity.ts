import { createPrivateKey, createPublicKey } from 'node:crypto';
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys';
import type { PrivateKey } from '@libp2p/interface';
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id';
import { Fault } from '../../../src/base/errors.ts';
import type { NodeId } from '../../../src/base/ids.ts';

const NODE_KEY = 'node.key';
/** What precedes the seed of an Ed25519 key in PKCS #8 (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');
const SEED_BYTES = 32;

/** The storage for the node's secrets: small files that only the owner can read. */
export interface SecretFolder {
  /** Returns the text of a secret, or null if it does not exist. */
  readSecret(name: typeof NODE_KEY): Promise<string | null>;
  writeSecret(name: typeof NODE_KEY, text: string): Promise<void>;
}

/**
 * Loads the node's key, or creates it at the first start. A new identity is created only when the file is missing,
 * never when it is unreadable.
 * @throws Fault `corrupt`
 */
export async function loadNodeKey(folder: SecretFolder): Promise<PrivateKey> {
  const stored = await folder.readSecret(NODE_KEY);
  if (stored !== null) return decodeNodeKey(Buffer.from(stored.trim(), 'base64url'));
  const key = await createNodeKey();
  await folder.writeSecret(NODE_KEY, Buffer.from(encodeNodeKey(key)).toString('base64url'));
  return key;
}

export async function createNodeKey(): Promise<PrivateKey> {
  return await generateKeyPair('Ed25519');
}

export function encodeNodeKey(key: PrivateKey): Uint8Array {
  return privateKeyToProtobuf(key);
}

/** @throws Fault `corrupt` */
export function decodeNodeKey(bytes: Uint8Array): PrivateKey {
  try {
    const key = privateKeyFromProtobuf(bytes);
    if (key.type === 'Ed25519' && isPair(key)) return key;
  } catch (error) {
    throw new Fault('corrupt', "the node's key cannot be decoded", { cause: error });
  }
  throw new Fault('corrupt', "the node's key is damaged, or is not an Ed25519 key");
}

/**
 * Returns whether the two halves of a stored key belong together. The public half follows from the private one, and so
 * serves as a checksum.
 */
function isPair({ raw, publicKey }: PrivateKey): boolean {
  const key = Buffer.concat([PKCS8_PREFIX, raw.subarray(0, SEED_BYTES)]);
  const derived = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' })).export({ format: 'jwk' });
  return derived.x === Buffer.from(publicKey.raw).toString('base64url');
}

export function nodeIdOf(key: PrivateKey): NodeId {
  return peerIdFromPrivateKey(key).toString() as NodeId;
}

/** Signs a text with a node's key, and returns the signature in base64url. */
export async function signAs(key: PrivateKey, text: string): Promise<string> {
  return Buffer.from(await key.sign(Buffer.from(text))).toString('base64url');
}

/** Returns whether the node with this id signed the text. The id contains the public key. */
export async function isSignedBy(node: string, text: string, signature: string): Promise<boolean> {
  try {
    const { publicKey } = peerIdFromString(node);
    return publicKey !== undefined && (await publicKey.verify(Buffer.from(text), Buffer.from(signature, 'base64url')));
  } catch {
    // A malformed id or signature proves nothing.
    return false;
  }
}
