import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describeAt, type ScannedEntry } from '../../../../node/blobs/trees/index.ts';
import { entriesInListedCheckout } from '../../../../node/client/folder-repository.ts';
import {
  builderOf,
  entriesOrNone,
  findIgnored,
  isInstalled,
  isLikelySecret,
  TOOL_CACHES,
  walkReadable,
} from './ignored-files.ts';

/**
 * Returns the files that git would list in the checkout of a job that lists its inputs. Such a job may lack the files
 * `.gitignore`. So all that it has added counts as a source, except for likely secrets, caches, build folders and
 * installed dependencies, which count as ignored.
 * @param containsSecret tests a text for the values of the job's secrets
 */
export async function sourcesInListedCheckout(
  checkout: string,
  root: string,
  containsSecret: (text: string) => boolean,
): Promise<readonly ScannedEntry[]> {
  // Git lists the folders of submodules and of nested repositories too.
  const isRepository = (path: string): boolean => existsSync(join(root, path, '.git'));
  function* addedAt(path: string): Generator<ScannedEntry, void> {
    const [entry] = walkReadable(root, path);
    if (entry === undefined || isInstalled(root, path) || isLikelySecret(entry, containsSecret)) return;
    if (entry.kind !== 'directory') return yield entry;
    if (builderOf(join(root, path)) !== null) return;
    if (isRepository(path)) yield entry;
    for (const { name } of entriesOrNone(join(root, path)))
      if (!TOOL_CACHES.test(name)) yield* addedAt(join(path, name));
  }
  const committed = await entriesInListedCheckout(checkout, root);
  const submodules = [...foldersAbove(committed)]
    .filter(isRepository)
    .map((path) => describeAt(join(root, path), path));
  const added = findIgnored(root, committed, TOOL_CACHES).flatMap((path) => [...addedAt(path)]);
  // A clone that has replaced a committed file is both a committed path and a folder above others.
  return [...new Map([...committed, ...submodules, ...added].map((entry) => [entry.path, entry])).values()];
}

function foldersAbove(entries: readonly ScannedEntry[]): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const { path } of entries)
    for (let at = dirname(path); at !== '.' && !folders.has(at); at = dirname(at)) folders.add(at);
  return folders;
}
