import { splitAddresses } from './find-cluster.ts';
import { baseUrl, type ClientTransportOptions } from './transport.ts';

/** Node has `process`, and browsers have `location`. */
interface Globals {
  readonly location?: unknown;
  readonly process?: {
    readonly env?: Readonly<Record<string, string | undefined>>;
    emitWarning?(message: string, options: { readonly type: string; readonly code: string }): void;
  };
}

/**
 * Returns a warning about the first address to which the token would cross a network unencrypted, or null.
 * @throws TypeError if an address is not a URL
 */
export function unencryptedToken(
  { urls, token = null }: Pick<ClientTransportOptions, 'urls' | 'token'>,
  { process }: Globals = globalThis,
): string | null {
  if (token === null) return null;
  const url = urls.map(baseUrl).find((each) => each.startsWith('http:') && !isThisMachine(new URL(each).hostname));
  if (url === undefined || ownNodes(process?.env ?? {}).includes(url)) return null;
  return `the token is sent to ${url} unencrypted, so others on the network can read it: use https://, which a node serves with --http-tls-cert and --http-tls-key`;
}

/**
 * Prints the warning about an unencrypted token. It does nothing in browsers, which already mark a page as insecure.
 */
export function printWarning(message: string): void {
  if (printed) return;
  printed = true;
  const { process }: Globals = globalThis;
  process?.emitWarning?.(message, { type: 'QuorateWarning', code: 'QUORATE_UNENCRYPTED_TOKEN' });
}

/** A process prints the warning once, however many clients it creates. */
let printed = false;

/** Returns whether a host is this machine. That includes the unspecified address, whose requests reach this machine. */
function isThisMachine(hostname: string): boolean {
  return /^(127(\.\d+){3}|(.*\.)?localhost|\[::1\]|0\.0\.0\.0|\[::\])$/.test(hostname);
}

/** Returns the addresses that a job was given, which are those of the node that started it on the same machine. */
function ownNodes(env: Readonly<Record<string, string | undefined>>): readonly string[] {
  return env['QUORATE_JOB_ID'] === undefined ? [] : splitAddresses(env['QUORATE_URL'] ?? '').map(baseUrl);
}
