import type { SessionView } from '../../src/api/endpoints/sessions.ts';
import { QuorateClient } from '../../src/client/client.ts';
import { storedKey, storeKey } from './session-key.ts';

// The browser shares the cookie among all ports of a host, but stores the key for each port separately. So a page that
// moves to another member must pass the key on.

const PROBE_MS = 2000;
const MOVED_FROM = 'quorate.movedFrom';
const HANDOVER = '#continue?';

/** Returns the address of the current page at another member. */
export function addressAt(member: string): string {
  return new URL(location.pathname + location.search, member).href;
}

/**
 * Opens this page at another member on the same host that answers and has a quorum, if there is one. The probe fails at
 * a member without a quorum, because that member omits the header that allows cross-origin requests.
 */
export async function moveToOtherMember(others: SessionView['others']): Promise<void> {
  const probes = others
    .filter(({ url, isAlive }) => isAlive && isOnThisHost(url))
    .map(async ({ url }) => {
      const signal = AbortSignal.timeout(PROBE_MS);
      await fetch(new URL('/v1/session', url), { mode: 'no-cors', credentials: 'omit', signal });
      return url;
    });
  // If no member answers, the page stays where it is.
  const member = await Promise.any(probes).catch(() => null);
  // Leaving the page would lose what the user has entered in an open dialog.
  if (member === null || document.querySelector('dialog[open]') !== null) return;
  const handover = new URLSearchParams({ key: storedKey() ?? '', hash: location.hash });
  const href = addressAt(member) + HANDOVER + handover.toString();
  Object.assign(document.createElement('a'), { href, referrerPolicy: 'origin' }).click();
}

/**
 * Stores the key that `moveToOtherMember` has passed in the address. The key is accepted only from a page of another
 * member, because otherwise any link could log the user in as its author.
 * @returns Whether the page has to be loaded again.
 */
export async function acceptHandover(): Promise<boolean> {
  if (!location.hash.startsWith(HANDOVER)) return false;
  const handover = new URLSearchParams(location.hash.slice(HANDOVER.length));
  history.replaceState(null, '', Object.assign(new URL(location.href), { hash: handover.get('hash') ?? '' }));
  const key = handover.get('key') === '' ? null : handover.get('key');
  const from = URL.parse(document.referrer)?.origin;
  const arriving = new QuorateClient({ urls: [location.origin], token: key, onWarning: () => {} });
  // A key that cannot be checked is not accepted.
  const answer = await arriving.call('GET /v1/session').catch(() => null);
  if (from === undefined || answer?.session?.others.some(({ url }) => URL.parse(url)?.origin === from) !== true)
    return false;
  storeKey(key);
  sessionStorage.setItem(MOVED_FROM, new URL(from).host);
  return true;
}

/** Returns the host of the member that this page has just left, and forgets it. Later calls return null. */
export function takeMovedFrom(): string | null {
  const host = sessionStorage.getItem(MOVED_FROM);
  sessionStorage.removeItem(MOVED_FROM);
  return host;
}

function isOnThisHost(member: string): boolean {
  const url = URL.parse(member);
  return url?.hostname === location.hostname && url.protocol === location.protocol && url.origin !== location.origin;
}
