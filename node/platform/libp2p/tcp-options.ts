import type { Listener, Transport } from '@libp2p/interface';
import { tcp, type TCPComponents } from '@libp2p/tcp';
import type { Multiaddr } from '@multiformats/multiaddr';
import type { Libp2pOptions } from 'libp2p';
import type { Address } from '../net/address.ts';
import { interfaceAddresses } from '../net/interface-addresses.ts';
import { isLoopback, multiaddrOf, OWN_ADDRESSES_MAX, portOf, preferReachable } from './addresses.ts';

const LINK_LOCAL_IPV4 = '169.254.';

/**
 * The options with which a host listens at an address. As with the other servers of a node, `::` includes IPv4.
 * @param announce empty to announce the bound addresses
 */
export function tcpOptions(listen: Address, announce: readonly Multiaddr[]) {
  let listener: Listener | null = null;
  const createTransport = (components: TCPComponents): Transport => {
    const transport = tcp()(components);
    const createListener = transport.createListener.bind(transport);
    transport.createListener = (options) => {
      // libp2p passes the options that it does not know to `server.listen`.
      const dualStack = { ...options, ipv6Only: false };
      listener = createListener(dualStack);
      if (listen.host === '::') addIpv4Addresses(listener);
      return listener;
    };
    return transport;
  };
  const announceFilter = (verified: readonly Multiaddr[]): Multiaddr[] => {
    if (announce.length > 0) return [...announce];
    // libp2p considers only private addresses verified, but a machine may have only public ones.
    const candidates = verified.every(isLoopback) ? (listener?.getAddrs() ?? []) : verified;
    return preferReachable(candidates).slice(0, OWN_ADDRESSES_MAX);
  };
  return {
    transports: [createTransport],
    addresses: { listen: [multiaddrOf(listen).toString()], announce: announce.map(String), announceFilter },
  } satisfies Libp2pOptions;
}

/** For `::`, libp2p lists only the IPv6 addresses of the machine. */
function addIpv4Addresses(listener: Listener): void {
  const listIpv6 = listener.getAddrs.bind(listener);
  listener.getAddrs = () => {
    const ipv6 = listIpv6();
    if (ipv6[0] === undefined) return [];
    const port = portOf(ipv6[0]);
    const ipv4 = interfaceAddresses()
      .filter(({ family, address }) => family === 'IPv4' && !address.startsWith(LINK_LOCAL_IPV4))
      .map(({ address }) => multiaddrOf({ host: address, port }));
    return [...ipv4, ...ipv6];
  };
}
