import { posix } from 'node:path';

/**
 * Returns the name of the submodule at a path, or null. Like git, it ignores a name that would lead out of
 * `.git/modules`.
 */
export function submoduleName(settings: ReadonlyMap<string, string>, path: string): string | null {
  for (const [key, value] of settings) {
    const [, name] = /^submodule\.(.+)\.path$/.exec(key) ?? [];
    if (name !== undefined && value === path && !name.split('/').includes('..')) return posix.normalize(name);
  }
  return null;
}
