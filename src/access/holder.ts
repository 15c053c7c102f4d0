import { NO_PROJECT } from '../base/shares.ts';
import { allows, type Identity } from './auth.ts';

/**
 * The project whose share of a limit a token uses, for what names no project itself, such as a stream of events. The
 * caller cannot choose it. A token for several projects has a share beside them, within the project that contains them
 * all: `acme/a+b` for `acme/a` and `acme/b`.
 */
export function holderOf({ project, scopes, grants = [] }: Omit<Identity, 'principal'>): string {
  if (project !== undefined) return project;
  if (grants.length === 0 || allows(scopes, 'admin')) return NO_PROJECT;
  const names = grants.flatMap(({ projects }) => projects).map((name) => name.replace(/\/\*$/, '').split('/'));
  const common: string[] = [];
  while (names.length > 0 && names.every((levels) => levels.length > common.length)) {
    const next = [...new Set(names.map((levels) => levels[common.length] ?? ''))];
    common.push(next.toSorted().join('+'));
    if (next.length > 1) break;
  }
  return common.join('/');
}
