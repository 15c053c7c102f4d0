import type { ContentName } from './content-name.ts';

export interface WantedName {
  readonly name: string;
  /** Prefixes to try, in order, if the exact name does not exist. */
  readonly fallbacks: readonly string[];
}

/**
 * The exact name, or else the most recently set one with the first fallback prefix that matches.
 * @param names of one space and project, by name
 */
export function findName(names: ReadonlyMap<string, ContentName>, { name, fallbacks }: WantedName): ContentName | null {
  const exact = names.get(name);
  if (exact !== undefined) return exact;
  for (const prefix of fallbacks) {
    let newest: ContentName | null = null;
    for (const one of names.values()) {
      if (one.name.startsWith(prefix) && (newest === null || isNewer(one, newest))) newest = one;
    }
    if (newest !== null) return newest;
  }
  return null;
}

/** Several that were set by one entry have the same time. */
function isNewer(one: ContentName, other: ContentName): boolean {
  return one.changedAt - other.changedAt > 0 || (one.changedAt === other.changedAt && one.name > other.name);
}
