import { BlockList, isIP } from 'node:net';
import { Fault } from '../../../src/base/errors.ts';
import { hostOf, isLoopback } from '../net/address.ts';

/**
 * The proxy for a URL, or null. The variables are read as Docker, containerd and gitlab-runner read them, because they
 * are usually set once for all of these: this machine is never reached through a proxy, and NO_PROXY may list networks.
 * @throws Fault `peerUnreachable` if the variable is malformed
 */
export function proxyFor(url: URL, env: NodeJS.ProcessEnv): URL | null {
  const read = (name: string): string => (env[name] || env[name.toLowerCase()] || '').trim();
  const [variable, defaultPort] = url.protocol === 'https:' ? ['HTTPS_PROXY', '443'] : ['HTTP_PROXY', '80'];
  const value = read(variable);
  const host = hostOf(url);
  if (value === '' || isLoopback(host)) return null;
  const exceptions = read('NO_PROXY')
    .toLowerCase()
    .split(/[\s,]+/);
  if (exceptions.some((entry) => isExcepted(host, url.port || defaultPort, entry))) return null;
  const proxy = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (proxy !== null && /^https?:$/.test(proxy.protocol)) return proxy;
  // The value may contain a password.
  throw new Fault('peerUnreachable', `${url.host} cannot be reached: ${variable} is not an HTTP or HTTPS URL`);
}

/** @param entry `*`, a network, or an address or a domain with an optional port; `.domain` means only its subdomains */
function isExcepted(host: string, port: string, entry: string): boolean {
  if (entry === '*') return true;
  const [, network = '', prefix] = /^([^/]+)\/(\d{1,3})$/.exec(entry) ?? [];
  if (prefix !== undefined) return isInNetwork(host, network, Number(prefix));
  const [, written = entry, onlyPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  const name = written.replaceAll(/^\[|\]$|^\*(?=\.)/g, '');
  if (name === '' || onlyPort !== port) return false;
  if (isIP(host) !== 0) return isInNetwork(host, name);
  return name.startsWith('.') ? host.endsWith(name) : host === name || host.endsWith(`.${name}`);
}

/** @param prefix default: the whole address */
function isInNetwork(host: string, network: string, prefix?: number): boolean {
  const version = isIP(network);
  const [family, bits] = version === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (version === 0 || isIP(host) !== version || (prefix ?? bits) > bits) return false;
  const list = new BlockList();
  list.addSubnet(network, prefix ?? bits, family);
  return list.check(host, family);
}
