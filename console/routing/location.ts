import { useEffect, useState } from 'preact/hooks';
import { manualPageAt } from './manual-path.ts';

const ROOT = '/ui/';

type Parameters = Readonly<Record<string, string | number | null | undefined>>;

/** Returns the address of a page, as in `pathTo(['jobs', id], { tab: 'attempts' })`. Leaves out empty parameters. */
export function pathTo(segments: readonly string[], parameters: Parameters = {}): string {
  return withParameters(ROOT + segments.map(encodeURIComponent).join('/'), new URLSearchParams(), parameters);
}

/** Returns the address of the current page with some parameters changed. */
export function pathWith(parameters: Parameters): string {
  return withParameters(location.pathname, new URLSearchParams(location.search), parameters);
}

function withParameters(path: string, search: URLSearchParams, parameters: Parameters): string {
  for (const [name, value] of Object.entries(parameters)) {
    if ((value ?? '') === '') search.delete(name);
    else search.set(name, String(value));
  }
  return search.size === 0 ? path : `${path}?${search.toString()}`;
}

export function navigate(path: string, how: 'push' | 'replace' = 'push'): void {
  const before = location.pathname;
  history[how === 'push' ? 'pushState' : 'replaceState'](null, '', path);
  if (location.pathname !== before) scrollTo(0, 0);
  dispatchEvent(new PopStateEvent('popstate'));
}

/** Returns the current address. The component is drawn again when it changes. */
export function useLocation(): URL {
  const [, setHref] = useState(location.href);
  useEffect(() => {
    const update = (): void => setHref(location.href);
    addEventListener('popstate', update);
    update();
    return () => removeEventListener('popstate', update);
  }, []);
  return new URL(location.href);
}

/** Returns whether a proxy serves this page under a path prefix, so that its path does not start with `/ui/`. */
export function hasPathPrefix(): boolean {
  return !location.pathname.startsWith(ROOT);
}

/** Returns the decoded parts of the path after `/ui/`, or null if it is malformed. */
export function pathSegments({ pathname }: URL): readonly string[] | null {
  try {
    return pathname.slice(ROOT.length).split('/').filter(Boolean).map(decodeURIComponent);
  } catch {
    // The path has an invalid percent escape.
    return null;
  }
}

/** Makes plain links to other pages of the console change the page without loading it again. */
export function interceptLinkClicks(): void {
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    const href = link?.getAttribute('href') ?? '';
    const isPlain = event.button === 0 && !(event.metaKey || event.ctrlKey || event.shiftKey || event.altKey);
    if (event.defaultPrevented || !isPlain || !href.startsWith(ROOT) || link?.hasAttribute('target') === true) return;
    // The manual is a separate application, which runs without a login.
    if ((manualPageAt(href) === null) !== (manualPageAt(location.pathname) === null)) return;
    event.preventDefault();
    navigate(href);
  });
}

/** Returns the parameters of the address that have a value. */
export function useParameters(): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries([...useLocation().searchParams].filter(([, value]) => value !== ''));
}
