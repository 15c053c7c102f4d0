import type { LookupAddress } from 'node:dns';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { networkInterfaces } from 'node:os';
import { abortable } from '../../../src/async/wait.ts';
import { errorCode, Rejection } from '../../../src/base/errors.ts';
import { hostOf } from '../net/address.ts';

// The checks in this file keep URLs that come from other servers from reaching private networks (server-side request
// forgery). They throw Rejection `forbidden`.

export type HostLookup = (host: string) => Promise<readonly LookupAddress[]>;

/** Names without a domain, and the domains that are reserved or customary for private networks. */
const PRIVATE_NAME = /^[^.]*\.?$|\.(?:localhost|localdomain|local|internal|arpa|lan|home|corp|svc)\.?$/;

/**
 * Refuses a URL without HTTPS, or whose host is an IP address that is not public. Names are checked when they are
 * resolved.
 */
export function expectPublicUrl(url: URL): void {
  const host = hostOf(url);
  if (url.protocol !== 'https:') throw new Rejection('forbidden', `${url.host} would be used without encryption`);
  if (isIP(host) !== 0 && !isPublicAddress(host)) throw notPublic(host);
}

/**
 * Returns the look-up function for direct connections, which yields only public addresses. The connection uses the very
 * address that was checked, because a second look-up could give another one.
 */
export function lookupPublic(lookup: HostLookup): LookupFunction {
  return (host, options, callback) => {
    const choose = (found: readonly LookupAddress[]): void => {
      const [first, ...others] = found.filter(({ address }) => isPublicAddress(address));
      if (first === undefined) callback(notPublic(host), '');
      else if (options.all === true) callback(null, [first, ...others]);
      else callback(null, first.address, first.family);
    };
    const fail = (error: unknown): void => callback(error as Error, '');
    lookup(host).then(choose, fail);
  };
}

/**
 * Checks the name of a host that is reached through a proxy. The proxy chooses the address itself, so all addresses
 * must be public. Machines behind a proxy often cannot resolve names of the internet, so a name without any address is
 * left to the proxy. Wherever that name leads, only a host with a valid certificate for it gets the request.
 */
export async function expectPublicName(url: URL, lookup: HostLookup, signal: AbortSignal): Promise<void> {
  const host = hostOf(url);
  if (isIP(host) !== 0) return;
  if (PRIVATE_NAME.test(host)) throw notPublic(host);
  const found = await abortable(lookup(host).catch(noneIfUnknown), signal);
  if (!found.every(({ address }) => isPublicAddress(address))) throw notPublic(host);
}

/** Treats an unknown name as one without addresses. `EAI_AGAIN` is what a machine without a name server reports. */
function noneIfUnknown(error: unknown): readonly LookupAddress[] {
  const code = errorCode(error);
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return [];
  throw error;
}

function notPublic(host: string): Rejection {
  return new Rejection('forbidden', `${host} is in a private network`);
}

/** Everything that the IANA registries of special-purpose addresses do not call globally reachable. */
const RESERVED = new BlockList();
for (const [network, prefix] of [
  ['0.0.0.0', 8],
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['127.0.0.0', 8],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.0.0.0', 24],
  ['192.0.2.0', 24],
  ['192.88.99.0', 24],
  ['192.168.0.0', 16],
  ['198.18.0.0', 15],
  ['198.51.100.0', 24],
  ['203.0.113.0', 24],
  ['224.0.0.0', 3],
] as const) {
  RESERVED.addSubnet(network, prefix, 'ipv4');
}
// These networks include those of Teredo and 6to4, whose addresses contain IPv4 addresses.
for (const [network, prefix] of [
  ['2001::', 23],
  ['2001:db8::', 32],
  ['2002::', 16],
] as const) {
  RESERVED.addSubnet(network, prefix, 'ipv6');
}
/** The only part of IPv6 from which public addresses are given out. */
const GLOBAL = new BlockList();
GLOBAL.addSubnet('2000::', 3, 'ipv6');

/** Returns whether an IP address is on the internet, and is not one of this machine. */
export function isPublicAddress(address: string): boolean {
  const version = isIP(address);
  if (version === 0 || isOwn(address)) return false;
  if (version === 4) return !RESERVED.check(address, 'ipv4');
  return GLOBAL.check(address, 'ipv6') && !RESERVED.check(address, 'ipv6');
}

function isOwn(address: string): boolean {
  return Object.values(networkInterfaces()).some((all = []) => all.some((own) => own.address === address));
}
