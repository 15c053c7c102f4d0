const IPV4_IN_IPV6 = '::ffff:';

/** The address of the other end of a socket; null when it is closed already. */
export function plainAddress(address: string | undefined): string | null {
  if (address === undefined) return null;
  return address.startsWith(IPV4_IN_IPV6) ? address.slice(IPV4_IN_IPV6.length) : address;
}
