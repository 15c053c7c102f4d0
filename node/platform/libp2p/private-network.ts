import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { AbortOptions, MessageStream } from '@libp2p/interface';
import { AbstractMessageStream, byteStream, type SendResult } from '@libp2p/utils';
import { xsalsa20 } from '@noble/ciphers/salsa.js';
import { asError, Rejection } from '../../../src/base/errors.ts';
import { CLUSTER_KEY_BYTES, type NetworkKeys } from './cluster-key.ts';

/** The nonce of a dialler ends with a MAC of its random part, which shows the listener which key it uses. */
const NONCE_BYTES = 24;
const RANDOM_BYTES = 16;
const BLOCK_BYTES = 64;

/** Encrypts or decrypts the next bytes of one direction. */
type Cipher = (bytes: Uint8Array) => Uint8Array;

/**
 * Starts libp2p's private network, version 1, on a connection: each end sends a nonce, and encrypts all that follows
 * with XSalsa20. A dialler uses the first of its keys, and a listener uses the dialler's key. The package
 * `@libp2p/pnet` cannot be used during a key rotation, because it accepts only one key and chooses the nonce itself.
 * @throws Rejection `invalidRequest`; Error when the connection closes first, or the signal's reason
 */
export async function enterPrivateNetwork(
  transport: MessageStream,
  keys: NetworkKeys,
  options?: AbortOptions,
): Promise<PrivateConnection> {
  let [key] = keys;
  if (key.length !== CLUSTER_KEY_BYTES) {
    throw new Rejection('invalidRequest', `the cluster key has ${key.length} bytes, not ${CLUSTER_KEY_BYTES}`);
  }
  const localNonce = randomBytes(NONCE_BYTES);
  if (transport.direction === 'outbound') localNonce.set(signNonce(key, localNonce), RANDOM_BYTES);
  const bytes = byteStream(transport);
  await bytes.write(localNonce, options);
  const remoteNonce = (await bytes.read({ ...options, bytes: NONCE_BYTES })).slice();
  if (transport.direction === 'inbound') {
    // Versions 0.1 and 0.2 send no MAC, so the first key is used if none matches.
    const mac = remoteNonce.subarray(RANDOM_BYTES);
    key = keys.find((candidate) => timingSafeEqual(signNonce(candidate, remoteNonce), mac)) ?? key;
  }
  return new PrivateConnection(bytes.unwrap(), { key, localNonce, remoteNonce });
}

export class PrivateConnection extends AbstractMessageStream {
  readonly clusterKey: Uint8Array;
  readonly #transport: MessageStream;
  #encrypt: Cipher;
  #decrypt: Cipher;

  constructor(
    transport: MessageStream,
    { key, localNonce, remoteNonce }: Readonly<Record<'key' | 'localNonce' | 'remoteNonce', Uint8Array>>,
  ) {
    super({ log: transport.log, direction: transport.direction });
    this.clusterKey = key;
    this.#transport = transport;
    this.#encrypt = createCipher(key, localNonce);
    this.#decrypt = createCipher(key, remoteNonce);
    transport.addEventListener('message', ({ data }) => {
      try {
        this.onData(this.#decrypt(data.subarray()));
      } catch (error) {
        this.abort(asError(error));
      }
    });
    transport.addEventListener('drain', () => this.safeDispatchEvent('drain'));
    transport.addEventListener('close', ({ error, local }) => {
      if (error === undefined || local === true) this.onTransportClosed(error);
      else this.onRemoteReset();
    });
  }

  /** Passes all further bytes on unchanged. Both ends must call this at the same byte of each direction. */
  stopEncrypting(): void {
    this.#encrypt = this.#decrypt = (bytes) => bytes;
  }

  override sendData(data: Parameters<MessageStream['send']>[0]): SendResult {
    const sentBytes = data.byteLength;
    // The data is dropped if the transport is closing. `send` would throw, and libp2p would then reset the transport
    // before the earlier bytes are delivered.
    if (this.#transport.status === 'closing') return { sentBytes, canSendMore: true };
    return { sentBytes, canSendMore: this.#transport.send(this.#encrypt(data.subarray())) };
  }

  override sendReset(error: Error): void {
    this.#transport.abort(error);
  }

  override sendPause(): void {
    this.#transport.pause();
  }

  override sendResume(): void {
    this.#transport.resume();
  }

  override close(options?: AbortOptions): Promise<void> {
    return this.#transport.close(options);
  }
}

function signNonce(key: Uint8Array, nonce: Uint8Array): Uint8Array {
  const mac = createHmac('sha256', key).update('quorate nonce 1').update(nonce.subarray(0, RANDOM_BYTES)).digest();
  return mac.subarray(0, NONCE_BYTES - RANDOM_BYTES);
}

/**
 * Returns the XSalsa20 cipher for one direction. It throws after 256 GiB, where the library's block counter ends, and
 * the members then connect again.
 */
function createCipher(key: Uint8Array, nonce: Uint8Array): Cipher {
  let position = 0;
  return (bytes) => {
    // The library can begin only at the start of a block, so the bytes are padded at the front.
    const offset = position % BLOCK_BYTES;
    const blocks = new Uint8Array(offset + bytes.length);
    blocks.set(bytes, offset);
    xsalsa20(key, nonce, blocks, blocks, Math.floor(position / BLOCK_BYTES));
    position += bytes.length;
    return blocks.subarray(offset);
  };
}
