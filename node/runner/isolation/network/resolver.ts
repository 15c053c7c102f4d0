import { isLoopbackAddress } from '../../../platform/net/address.ts';
import { RESOLVER_ADDRESS } from './job-networks.ts';

/**
 * The file with the name servers as a job needs it in its own network: those on the loopback interface of the machine,
 * such as systemd-resolved, have another address there.
 * @param text of the machine's `/etc/resolv.conf`
 * @returns null if it can stay as it is
 */
export function resolverInside(text: string): string | null {
  const lines = text.split('\n');
  const servers = lines.flatMap((line) => /^\s*nameserver\s+(\S+)/.exec(line)?.[1] ?? []);
  if (!servers.every(isLoopbackAddress)) return null;
  const others = lines.filter((line) => !/^\s*nameserver\s/.test(line));
  return [`nameserver ${RESOLVER_ADDRESS}`, ...others].join('\n');
}
