import type { Logger } from 'pino';
import { SYSTEM } from '../../../src/access/auth.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { Shares } from '../../../src/base/shares.ts';
import { CACHE_SPACE, type ContentName } from '../../../src/content/content-name.ts';
import type { DeletedName } from '../../../src/state/commands/names.ts';
import type { BlobFigures } from '../../blobs/api/blob-store.ts';
import type { Room } from '../../platform/fs/disk-room.ts';
import type { StateAccess } from '../replica/state-access.ts';

export interface CacheTrimmerDependencies {
  readonly state: StateAccess;
  readonly blobs: { figures(): Promise<Pick<BlobFigures, 'bytes' | 'capacityBytes'>> };
  /** The number of members of the cluster. */
  readonly members: () => number;
  /** The space on the disk of the blobs. */
  readonly room: () => Room;
  readonly logger: Logger;
}

const TRIM_INTERVAL_MS = 60_000;
/** The part of the space for blobs that caches may use. */
const CACHE_SHARE = 0.5;

/**
 * Removes caches before they fill the space for blobs of this node: their blobs are never evicted, so uploads would be
 * refused and jobs would fail. The projects with the largest caches lose first, each its least recently used ones.
 */
export class CacheTrimmer {
  readonly #dependencies: CacheTrimmerDependencies;
  /** How many members store each blob. */
  readonly #copies: number;
  #timer: NodeJS.Timeout | null = null;

  constructor(dependencies: CacheTrimmerDependencies, { copies }: { readonly copies: number }) {
    this.#dependencies = dependencies;
    this.#copies = copies;
  }

  start(): void {
    this.#timer = setInterval(() => {
      this.trim().catch((err: unknown) => this.#dependencies.logger.info({ err }, 'caches could not be removed'));
    }, TRIM_INTERVAL_MS).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** @throws as `state.propose` */
  async trim(): Promise<void> {
    const { state, blobs, members, room, logger } = this.#dependencies;
    const caches = await state.read('stale', ({ names }) => [...names.values()].filter(isCache));
    if (caches.length === 0) return;
    const { bytes, capacityBytes } = await blobs.figures();
    const space = Math.min(capacityBytes, bytes + room().free);
    const all = Math.max(members(), 1);
    const maxBytes = (CACHE_SHARE * space * all) / Math.min(this.#copies, all);
    const deleted = surplusOf(caches, maxBytes).slice(0, LIMITS.namesAtOnce);
    if (deleted.length === 0) return;
    logger.warn(
      { caches: deleted.length, space },
      'removing the least recently used caches: they use too much blob space',
    );
    const identity = { principal: SYSTEM, scopes: [] };
    await state.propose(identity, { kind: 'changeNames', set: [], deleted, owner: null }, () => undefined);
  }
}

function isCache({ space }: ContentName): boolean {
  return space === CACHE_SPACE;
}

function surplusOf(caches: readonly ContentName[], space: number): readonly DeletedName[] {
  const byProject = Map.groupBy(caches, ({ project }) => project);
  const shares = new Shares();
  for (const [project, own] of byProject) {
    for (const bytes of new Map(own.map((cache) => [cache.digest, cache.bytes])).values()) shares.add(project, bytes);
  }
  const surplus = shares.surplus(Math.floor(space));
  return [...byProject].flatMap(([project, own]) => leastUsed(own, shares.of(project) - surplus.lossOf(project)));
}

/** Returns the caches that do not fit beside the more recently used ones. Equal content counts once. */
function leastUsed(caches: readonly ContentName[], space: number) {
  const kept = new Set<string>();
  let left = space;
  const removed: DeletedName[] = [];
  for (const { space: kind, project, name, digest, bytes } of caches.toSorted((a, b) => b.usedAt - a.usedAt)) {
    if (kept.has(digest)) continue;
    if (bytes > left) {
      removed.push({ space: kind, project, name, digest });
      continue;
    }
    kept.add(digest);
    left -= bytes;
  }
  return removed;
}
