import { createHmac } from 'node:crypto';
import { noise, type NoiseComponents } from '@chainsafe/libp2p-noise';
import type { ConnectionEncrypter, ConnectionProtector } from '@libp2p/interface';
import { byteStream } from '@libp2p/utils';
import { assert } from '../../../src/base/errors.ts';
import type { ClusterKeySource } from './cluster-key.ts';
import { enterPrivateNetwork, PrivateConnection } from './private-network.ts';

export const KEYED_NOISE_PROTOCOL = '/quorate/keyed-noise/1';

/** The listener's first message after the handshake. */
const READY = Uint8Array.of(0);

/**
 * Returns the options of libp2p that encrypt connections. Every connection begins in the private network, where the two
 * ends choose a protocol and perform a Noise handshake. Members of version 0.3 and earlier choose plain Noise, and
 * encrypt all bytes twice.
 */
export function encryption(keys: ClusterKeySource) {
  const connectionProtector = (): ConnectionProtector => ({
    protect: (connection, options) =>
      enterPrivateNetwork(connection, typeof keys === 'function' ? keys() : [keys], options),
  });
  return { connectionProtector, connectionEncrypters: [keyedNoise, noise()] };
}

/**
 * Returns the library's Noise with a handshake that depends on the cluster key, after which the cipher of the private
 * network is no longer needed. With both ciphers, the upload of 10,000 files takes 19 % longer.
 */
function keyedNoise(components: NoiseComponents): ConnectionEncrypter {
  const createNoise = ({ clusterKey }: PrivateConnection): ConnectionEncrypter =>
    noise({ prologueBytes: createHmac('sha256', clusterKey).update(KEYED_NOISE_PROTOCOL).digest() })(components);
  return {
    protocol: KEYED_NOISE_PROTOCOL,
    async secureInbound(connection, options) {
      assert(connection instanceof PrivateConnection, 'every connection begins in the private network');
      const secured = await createNoise(connection).secureInbound(connection, options);
      connection.stopEncrypting();
      secured.connection.send(READY);
      return secured;
    },
    async secureOutbound(connection, options) {
      assert(connection instanceof PrivateConnection, 'every connection begins in the private network');
      const secured = await createNoise(connection).secureOutbound(connection, options);
      connection.stopEncrypting();
      // Until the listener has verified the end of the handshake, it would decrypt further bytes with the cluster key.
      const bytes = byteStream(secured.connection);
      await bytes.read({ ...options, bytes: READY.length });
      bytes.unwrap();
      return secured;
    },
  };
}
