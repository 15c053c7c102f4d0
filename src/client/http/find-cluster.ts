import { plainValue } from '../../base/plain-value.ts';
import type { ClientTransportOptions } from './transport.ts';

const DEFAULT_URL = 'http://127.0.0.1:8750';

interface Globals {
  readonly process?: { readonly env?: Readonly<Record<string, string | undefined>> };
  readonly location?: { readonly origin: string };
}

/**
 * Returns the addresses and the token for a client that was given none. They come from QUORATE_URL and QUORATE_TOKEN,
 * which every job has in its environment. Without that address, a web page uses its origin, and a program the default
 * port of this machine.
 */
export function findCluster({ process, location }: Globals = globalThis): Pick<
  ClientTransportOptions,
  'urls' | 'token'
> {
  const urls = splitAddresses(plainValue(process?.env?.['QUORATE_URL'] ?? ''));
  const token = plainValue(process?.env?.['QUORATE_TOKEN'] ?? '');
  if (urls.length === 0) urls.push(location?.origin.startsWith('http') === true ? location.origin : DEFAULT_URL);
  return { urls, token: token === '' ? null : token };
}

/** Splits a list of addresses that are separated by commas. */
export function splitAddresses(text: string): string[] {
  return text
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
}
