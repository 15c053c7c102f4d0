import type { SessionView } from '../../src/api/endpoints/sessions.ts';
import { QuorateClient } from '../../src/client/client.ts';
import { storedKey, storeKey } from './session-key.ts';

/** The browser has the cookie for all ports of a host, but the key only for one. So a page that moves takes it along. */

const PROBE_MS = 2000;
const MOVED_FROM = 'quorate.movedFrom';
const HANDOVER = '#continue?';

/** This page at another member. */
export function addressAt(member: string): string {
  return new URL(location.pathname + location.search, member).href;
}

/** Opens this page at a member on the same host that answers and has a quorum, if there is one. */
export async function moveToOther(others: SessionView['others']): Promise<void> {
  const probes = others
    .filter(({ url, isAlive }) => isAlive && isOnThisHost(url))
    .map(async ({ url }) => {
      const signal = AbortSignal.timeout(PROBE_MS);
      await fetch(new URL('/v1/session', url), { mode: 'no-cors', credentials: 'omit', signal });
      return url;
    });
  const member = await Promise.any(probes).catch(() => null);
  // What the user has entered in a dialog would be lost.
  if (member === null || document.querySelector('dialog[open]') !== null) return;
  const handover = new URLSearchParams({ key: storedKey() ?? '', hash: location.hash });
  const href = addressAt(member) + HANDOVER + handover.toString();
  Object.assign(document.createElement('a'), { href, referrerPolicy: 'origin' }).click();
}

/**
 * Accepts a key only from a page of another member: otherwise any link could log the user in as its author.
 * @returns whether the page has to be loaded again
 */
export async function acceptHandover(): Promise<boolean> {
  if (!location.hash.startsWith(HANDOVER)) return false;
  const handover = new URLSearchParams(location.hash.slice(HANDOVER.length));
  history.replaceState(null, '', Object.assign(new URL(location.href), { hash: handover.get('hash') ?? '' }));
  const key = handover.get('key') === '' ? null : handover.get('key');
  const from = URL.parse(document.referrer)?.origin;
  const arriving = new QuorateClient({ urls: [location.origin], token: key, onWarning: () => {} });
  const answer = await arriving.call('GET /v1/session').catch(() => null);
  if (from === undefined || answer?.session?.others.some(({ url }) => URL.parse(url)?.origin === from) !== true)
    return false;
  storeKey(key);
  sessionStorage.setItem(MOVED_FROM, new URL(from).host);
  return true;
}

/** The member that this page has just left. Only the first call returns it. */
export function takeMovedFrom(): string | null {
  const host = sessionStorage.getItem(MOVED_FROM);
  sessionStorage.removeItem(MOVED_FROM);
  return host;
}

function isOnThisHost(member: string): boolean {
  const url = URL.parse(member);
  return url?.hostname === location.hostname && url.protocol === location.protocol && url.origin !== location.origin;
}
