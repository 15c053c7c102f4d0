import { BlockList, isIP } from 'node:net';
import { Fault } from '../../../src/base/errors.ts';
import { hostOf, isLoopback } from '../net/address.ts';

/**
 * Returns the proxy for a URL, or null. The variables are read as Docker, containerd and gitlab-runner read them,
 * because they are usually set once for all of these: loopback hosts are never reached through a proxy, and NO_PROXY
 * may list networks.
 * @throws Fault `peerUnreachable` if the variable is malformed
 */
export function proxyFor(url: URL, env: NodeJS.ProcessEnv): URL | null {
  const read = (name: string): string => (env[name] || env[name.toLowerCase()] || '').trim();
  const isSecure = url.protocol === 'https:';
  const variable = isSecure ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const defaultPort = isSecure ? '443' : '80';
  const value = read(variable);
  const host = hostOf(url);
  if (value === '' || isLoopback(host)) return null;
  const exceptions = read('NO_PROXY')
    .toLowerCase()
    .split(/[\s,]+/);
  if (exceptions.some((entry) => isExcepted(host, url.port || defaultPort, entry))) return null;
  const proxy = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (proxy !== null && /^https?:$/.test(proxy.protocol)) return proxy;
  // The message leaves out the value, which may contain a password.
  throw new Fault('peerUnreachable', `${url.host} cannot be reached: ${variable} is not an HTTP or HTTPS URL`);
}

/**
 * Returns whether one entry of NO_PROXY matches a host and port.
 * @param entry `*`, a network, or an address or a domain with an optional port; `.domain` means only its subdomains
 */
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

/**
 * Returns whether an IP address is in a network.
 * @param prefix the length of the network's prefix in bits; default: the whole address
 */
function isInNetwork(host: string, network: string, prefix?: number): boolean {
  const version = isIP(network);
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const bits = version === 4 ? 32 : 128;
  if (version === 0 || isIP(host) !== version || (prefix ?? bits) > bits) return false;
  const list = new BlockList();
  list.addSubnet(network, prefix ?? bits, family);
  return list.check(host, family);
}
