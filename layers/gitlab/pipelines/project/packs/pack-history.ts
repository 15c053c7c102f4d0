import { forEachAtOnce } from '../../../../../src/async/for-each-at-once.ts';
import { git, plainGit } from '../../../../../node/client/git.ts';
import { type PackCandidate, chooseStoredPacks } from './choose-packs.ts';
import type { PackCatalog, StoredPack } from './pack-catalog.ts';
import { readPackIndex } from './pack-index.ts';

/** The size below which uploading objects again costs less than the work to avoid it. */
const SMALL_PACK_BYTES = 128 * 1024;
/** The number of recent commits among which the tips of stored packs are searched. */
const SEARCHED_COMMITS = 5000;
/** The distances from the commit, in first parents, at which a large set of new objects is divided. */
const LAYER_DISTANCES = [1, 16, 256];
const INDEXES_AT_ONCE = 8;

export interface PackRequest {
  /** The user's repository. */
  readonly source: string;
  /** A repository with the refs and the shallow commits for jobs. It borrows its objects from the source. */
  readonly copy: string;
  readonly commit: string;
  /** The depth of the shallow clone, in commits. 0 means the full history, with all branches and tags. */
  readonly depth: number;
  readonly catalog: Pick<PackCatalog, 'list' | 'readIndex'>;
  /** The key under which the catalog lists the stored packs that may be reused. */
  readonly key: string;
}

export type WrittenPack = Pick<StoredPack, 'name' | 'tips'>;

export interface PackedHistory {
  /** Stored packs that the copy needs besides its own. */
  readonly reused: readonly StoredPack[];
  /** The packs of the copy that later pipelines can use. */
  readonly written: readonly WrittenPack[];
  /** Stored packs that stay in the catalog for other branches. */
  readonly others: readonly StoredPack[];
}

/** The lines of `git rev-list --objects`, by the id of their object. Their paths help git to find deltas. */
type ObjectList = ReadonlyMap<string, string>;

interface Layer {
  readonly objects: ObjectList;
  /** A commit whose history has all these objects, or null if there is none. */
  readonly tip: string | null;
}

interface Ancestry {
  /** The commit itself and its recent ancestors. */
  readonly commits: ReadonlySet<string>;
  /** The commit, its first parent, and so on. */
  readonly firstParents: readonly string[];
}

/**
 * Writes packs with those objects of the copy that no stored pack provides. After a commit of one line in a repository
 * of 100 MB, they have a few kilobytes.
 * @throws Rejection if git cannot list or read the objects
 */
export async function packHistory(request: PackRequest): Promise<PackedHistory> {
  const { copy, commit, depth, catalog, key } = request;
  const [listed, ancestry, all, commits] = await Promise.all([
    catalog.list(key),
    ancestryOf(request),
    listInCopy(copy, '--all'),
    depth > 0 ? listInCopy(copy, '--all', '--filter=tree:0') : new Map<string, string>(),
  ]);
  // A shallow clone must contain no commit beyond its depth, because a script may fetch only if a commit is missing.
  // So commits and tags go into a separate pack, which later pipelines do not reuse.
  await writePack(copy, commits);
  const wanted = new Set(all.keys().filter((id) => !commits.has(id)));
  const { reused, obsolete, remaining } = chooseStoredPacks(await readCandidates(request, listed, ancestry), wanted);

  const written: WrittenPack[] = [];
  for (const { objects, tip } of await divide(request, selectFrom(all, remaining), ancestry)) {
    const name = await writePack(copy, objects);
    // Tips show whether the extra objects of a pack come from ancestors of a commit. Only shallow clones need that.
    if (name !== null) written.push({ name, tips: depth > 0 && tip !== null ? [tip] : [] });
  }
  const handled = new Set([...reused, ...obsolete].map(({ stored }) => stored));
  return {
    // Record two tips: the pack's original one, which most branches contain, and this commit, which is recent enough
    // for a shallow clone to find.
    reused: reused.map(({ stored }) => ({ ...stored, tips: depth > 0 ? [stored.tips[0] ?? commit, commit] : [] })),
    written,
    others: listed.filter((stored) => !handled.has(stored)),
  };
}

async function readCandidates(
  { catalog, commit, depth }: PackRequest,
  listed: readonly StoredPack[],
  ancestry: Ancestry,
): Promise<readonly PackCandidate[]> {
  const candidates = new Map<StoredPack, PackCandidate>();
  await forEachAtOnce(listed, INDEXES_AT_ONCE, async (stored) => {
    const isInHistory = stored.tips.some((tip) => ancestry.commits.has(tip));
    // A pack of another branch is rarely usable, so its index is not worth reading if the pack is small.
    if (depth > 0 && !isInHistory && stored.pack.size < SMALL_PACK_BYTES) return;
    const index = await catalog.readIndex(stored);
    if (index === null) return;
    candidates.set(stored, { stored, isInHistory, objects: readPackIndex(index, stored.pack.size, commit.length / 2) });
  });
  return listed.flatMap((stored) => candidates.get(stored) ?? []);
}

/**
 * Divides new objects by their age. In a single pack, all of them would be useless after the commit is amended, and
 * for every branch that does not contain it.
 */
async function divide(request: PackRequest, objects: ObjectList, { firstParents }: Ancestry): Promise<Layer[]> {
  const { source, copy, commit, depth } = request;
  if ((await storedSize(copy, objects)) < SMALL_PACK_BYTES) return [{ objects, tip: commit }];

  const layers: Layer[] = [];
  const older = new Map(objects);
  const addLayer = (recent: ObjectList, tip: string | null): void => {
    const layer = selectFrom(older, recent.keys());
    for (const id of layer.keys()) older.delete(id);
    layers.push({ objects: layer, tip });
  };
  if (depth === 0) addLayer(await listInCopy(copy, '--all', `^${commit}`), null);
  let tip = commit;
  for (const distance of LAYER_DISTANCES) {
    const ancestor = firstParents[distance] ?? firstParents.at(-1) ?? tip;
    if (ancestor === tip) break;
    // Git may list extra objects. That is safe: whatever it omits is in the history of the ancestor, the next tip.
    // `--missing` keeps a partial clone from fetching.
    addLayer(parseList(await git(source, ['rev-list', '--objects', '--missing=allow-any', tip, `^${ancestor}`])), tip);
    tip = ancestor;
  }
  return [...layers, { objects: older, tip }];
}

async function ancestryOf({ source, commit }: PackRequest): Promise<Ancestry> {
  const output = await git(source, ['rev-list', '--parents', `--max-count=${SEARCHED_COMMITS}`, commit]);
  const firstParentOf = new Map<string, string | undefined>();
  for (const line of output.toString().trim().split('\n')) {
    const [id = '', firstParent] = line.split(' ');
    firstParentOf.set(id, firstParent);
  }
  const firstParents: string[] = [];
  for (let id: string | undefined = commit; id !== undefined; id = firstParentOf.get(id)) firstParents.push(id);
  return { commits: new Set(firstParentOf.keys()), firstParents };
}

/** Returns the number of bytes that the objects occupy in the user's repository. */
async function storedSize(copy: string, objects: ObjectList): Promise<number> {
  if (objects.size === 0) return 0;
  const sizes = await plainGit(
    copy,
    ['cat-file', '--buffer', '--batch-check=%(objectsize:disk)'],
    linesOf(objects.keys()),
  );
  return sizes
    .toString()
    .split('\n')
    .reduce((sum, size) => sum + Number(size), 0);
}

/**
 * Writes a pack, with one thread so that the same objects give the same pack.
 * @returns the name of the pack, or null if there are no objects
 */
async function writePack(copy: string, objects: ObjectList): Promise<string | null> {
  if (objects.size === 0) return null;
  const command = [
    '-c',
    'pack.writeReverseIndex=false',
    'pack-objects',
    '--quiet',
    '--threads=1',
    '--delta-base-offset',
  ];
  const name = await plainGit(copy, [...command, '.git/objects/pack/pack'], linesOf(objects.values()));
  return name.toString().trim();
}

async function listInCopy(copy: string, ...args: readonly string[]): Promise<ObjectList> {
  return parseList(await plainGit(copy, ['rev-list', '--objects', ...args]));
}

function parseList(output: Buffer): ObjectList {
  const objects = new Map<string, string>();
  for (const line of output.toString().split('\n')) {
    const idEnd = line.indexOf(' ');
    if (line !== '') objects.set(idEnd < 0 ? line : line.slice(0, idEnd), line);
  }
  return objects;
}

function selectFrom(objects: ObjectList, ids: Iterable<string>): ObjectList {
  const selected = new Map<string, string>();
  for (const id of ids) {
    const line = objects.get(id);
    if (line !== undefined) selected.set(id, line);
  }
  return selected;
}

function linesOf(lines: Iterable<string>): string {
  return `${[...lines].join('\n')}\n`;
}
