import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';

/** Whether all addresses of a host are loopback addresses. @throws a system error */
export async function isOnLoopback(host: string): Promise<boolean> {
  if (isIP(host) !== 0) return isLoopbackAddress(host);
  const found = await lookup(host, { all: true });
  return found.every(({ address }) => isLoopbackAddress(address));
}

export function isLoopbackAddress(address: string): boolean {
  return address === '::1' || /^(::ffff:)?127\./.test(address);
}
