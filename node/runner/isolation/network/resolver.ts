import { readFileSync } from 'node:fs';
import { isLoopbackAddress } from '../../../platform/net/address.ts';

/** Where jobs find a name server that listens on the loopback interface of their machine. */
const RESOLVER_ADDRESS = '169.254.0.53';

/** Returns the text of the machine's `/etc/resolv.conf`. */
export function readResolver(): string {
  try {
    return readFileSync('/etc/resolv.conf', 'utf8');
  } catch {
    // The C library also treats a file that cannot be read as empty.
    return '';
  }
}

/**
 * Returns the options with which pasta serves the address of `resolverInside`. They must be absent if jobs ask a name
 * server directly: the pasta of Debian 12 would still give its answers that address, and jobs would discard them.
 */
export function forwardingOptions(text: string): readonly string[] {
  return resolverInside(text) === null ? [] : ['--dns-forward', RESOLVER_ADDRESS];
}

/**
 * Returns the resolver file that a job needs in its own network. Name servers on the loopback interface of the machine,
 * such as systemd-resolved, have another address there.
 * @param text the machine's `/etc/resolv.conf`
 * @returns null if the file can stay as it is
 */
export function resolverInside(text: string): string | null {
  const lines = text.split('\n');
  const servers = lines.flatMap((line) => /^\s*nameserver\s+(\S+)/.exec(line)?.[1] ?? []);
  if (!servers.every(isLoopbackAddress)) return null;
  const others = lines.filter((line) => !/^\s*nameserver\s/.test(line));
  return [`nameserver ${RESOLVER_ADDRESS}`, ...others].join('\n');
}
