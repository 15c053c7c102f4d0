import { plainValue } from '../../base/plain-value.ts';
import type { TransportOptions } from './transport.ts';

const DEFAULT_URL = 'http://127.0.0.1:8750';

interface Globals {
  readonly process?: { readonly env?: Readonly<Record<string, string | undefined>> };
  readonly location?: { readonly origin: string };
}

/**
 * The addresses for a client that was given none: those of QUORATE_URL, with QUORATE_TOKEN, which are in the
 * environment of each job; in a web page its origin; else the default port of this machine.
 */
export function findCluster({ process, location }: Globals = globalThis): Pick<TransportOptions, 'urls' | 'token'> {
  const urls = splitAddresses(plainValue(process?.env?.['QUORATE_URL'] ?? ''));
  const token = plainValue(process?.env?.['QUORATE_TOKEN'] ?? '');
  if (urls.length === 0) urls.push(location?.origin.startsWith('http') === true ? location.origin : DEFAULT_URL);
  return { urls, token: token === '' ? null : token };
}

/** Addresses of nodes, separated by commas. */
export function splitAddresses(text: string): string[] {
  return text
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
}
