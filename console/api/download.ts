import { ApiError } from '../../src/client/http/client-error.ts';
import type { Problem } from '../../src/api/views/views.ts';
import { storedKey } from './session-key.ts';

/** How long the URL of a downloaded file stays valid. The browser has begun to save the file by then. */
const KEEP_MS = 60_000;

/** Downloads the target of a link to the API. If the browser followed the link itself, it would omit the login key. */
export async function downloadWithLogin(link: HTMLAnchorElement): Promise<void> {
  const response = await fetch(link.href, { headers: { authorization: `Bearer ${storedKey() ?? ''}` } });
  if (!response.ok) throw new ApiError((await response.json()) as Problem, location.origin);
  // The media type is forced, because a type such as HTML would let the file run as a page of this origin.
  const href = URL.createObjectURL(new Blob([await response.blob()], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: fileNameOf(link) }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEEP_MS);
}

/** Returns the clicked link if it needs the key of the login, or null if the browser can follow it by itself. */
export function linkToApi({ target }: Event): HTMLAnchorElement | null {
  const link = target instanceof Element ? target.closest('a') : null;
  return link?.origin === location.origin && link.pathname.startsWith('/v1/') && storedKey() !== null ? link : null;
}

export function fileNameOf({ download: name, pathname }: HTMLAnchorElement): string {
  return name === '' ? decodeURIComponent(pathname.slice(pathname.lastIndexOf('/') + 1)) : name;
}
