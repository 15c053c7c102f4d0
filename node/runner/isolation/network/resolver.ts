import { readFileSync } from 'node:fs';
import { isLoopbackAddress } from '../../../platform/net/address.ts';

/** Where jobs find a name server that listens on the loopback interface of their machine. */
const RESOLVER_ADDRESS = '169.254.0.53';

/** The machine's `/etc/resolv.conf`. As for the C library, one that cannot be read is empty. */
export function readResolver(): string {
  try {
    return readFileSync('/etc/resolv.conf', 'utf8');
  } catch {
    return '';
  }
}

/**
 * The options with which pasta serves the address of `resolverInside`. They must be absent if jobs ask a name server
 * directly: the pasta of Debian 12 would still give its answers that address, and jobs would discard them.
 */
export function forwardingOptions(text: string): readonly string[] {
  return resolverInside(text) === null ? [] : ['--dns-forward', RESOLVER_ADDRESS];
}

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
