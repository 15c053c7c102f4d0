const MANUAL_ROOT = '/ui/manual';

/** Returns the address of a page of the manual, as in `manualPath('guides/jobs', 'logs')`. */
export function manualPath(page = '', anchor = ''): string {
  return `${MANUAL_ROOT}/${page}${anchor === '' ? '' : `#${anchor}`}`;
}

/** Returns the page of the manual at this path of an address, or null if the path is outside of the manual. */
export function manualPageAt(path: string): string | null {
  return `${path}/`.startsWith(`${MANUAL_ROOT}/`) ? path.slice(MANUAL_ROOT.length + 1).replace(/\.md$/, '') : null;
}
