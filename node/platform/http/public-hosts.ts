import type { LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { abortable } from '../../../src/async/wait.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { hostOf } from '../net/address.ts';
import { isPublicAddress } from './public-address.ts';

// The checks that keep requests to hosts which a server has named out of private networks. They throw Rejection
// `forbidden`.

export type Lookup = (host: string) => Promise<readonly LookupAddress[]>;

/** Names without a domain, and the domains that are reserved or customary for private networks. */
const PRIVATE_NAME = /^[^.]*\.?$|\.(?:localhost|localdomain|local|internal|arpa|lan|home|corp|svc)\.?$/;

/** Checks what needs no look-up. */
export function expectPublicUrl(url: URL): void {
  const host = hostOf(url);
  if (url.protocol !== 'https:') throw new Rejection('forbidden', `${url.host} would be used without encryption`);
  if (isIP(host) !== 0 && !isPublicAddress(host)) throw notPublic(host);
}

/** For direct connections. The address that was checked is the one that is used: a second look-up could differ. */
export function lookupPublic(lookup: Lookup): LookupFunction {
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
 * For connections through a proxy. That chooses the address itself, so all of them must be public. Machines behind a
 * proxy often cannot resolve names of the internet, so a name without any address is left to the proxy. Wherever it
 * leads, only a host with a valid certificate for that name gets the request.
 */
export async function expectPublicName(url: URL, lookup: Lookup, signal: AbortSignal): Promise<void> {
  const host = hostOf(url);
  if (isIP(host) !== 0) return;
  if (PRIVATE_NAME.test(host)) throw notPublic(host);
  const found = await abortable(lookup(host).catch(noneIfUnknown), signal);
  if (!found.every(({ address }) => isPublicAddress(address))) throw notPublic(host);
}

/** The second code is that of a machine without a name server. */
function noneIfUnknown(error: unknown): readonly LookupAddress[] {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return [];
  throw error;
}

function notPublic(host: string): Rejection {
  return new Rejection('forbidden', `${host} is in a private network`);
}
