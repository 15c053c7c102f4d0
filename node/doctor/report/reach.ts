import { connect } from 'node:net';
import { failureOf } from '../../../src/client/http/network-failure.ts';
import { parseAsMultiaddr as parsePeerAddress } from '../../platform/libp2p/addresses.ts';
import type { Address } from '../../platform/net/address.ts';

/** How long an address may take to answer. */
export const ANSWER_MS = 5_000;

/** Opens a TCP connection and closes it again. Returns the reason if that fails, and null otherwise. */
export function tryConnect({ host, port }: Address): Promise<string | null> {
  const { promise, resolve } = Promise.withResolvers<string | null>();
  const socket = connect({ host, port, timeout: ANSWER_MS });
  socket.once('connect', () => resolve(null));
  socket.once('timeout', () => resolve('connection timed out'));
  socket.on('error', (error) => resolve(failureOf(error).reason));
  return promise.finally(() => socket.destroy());
}

/**
 * Parses a multiaddr or HOST:PORT.
 * @throws Rejection `invalidRequest`
 */
export function peerAddressOf(text: string): Address {
  const components = parsePeerAddress(text).getComponents();
  return { host: components[0]?.value ?? '', port: Number(components.find(({ name }) => name === 'tcp')?.value) };
}

/** Returns the address at which this machine reaches its own listener, which is loopback for a wildcard host. */
export function localAddressOf({ host, port }: Address): Address {
  return { host: { '0.0.0.0': '127.0.0.1', '::': '::1' }[host] ?? host, port };
}
