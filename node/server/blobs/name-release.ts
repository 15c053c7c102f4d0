import { setImmediate as nextTurn } from 'node:timers/promises';
import { SYSTEM } from '../../../src/access/auth.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { Shares } from '../../../src/base/shares.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type ContentName, nameKey } from '../../../src/content/content-name.ts';
import type { ChargeTally } from '../../../src/projects/named-bytes.ts';
import { isInProject, topLevelOf } from '../../../src/projects/project-settings.ts';
import { PINNABLE_KINDS, kindOfName, type NameKind, SPACE_OF_KIND } from '../../../src/space/kinds.ts';
import { RECENT_PART } from '../../../src/space/rule.ts';
import { type Command, limitOf, type NewName, storageOf } from '../../../src/state/index.ts';
import { findUnusedImage, hooksOf } from '../../../src/state/member.ts';
import { BLOB_LIMITS } from '../../blobs/bytes/index.ts';
import type { NeededSize } from '../../blobs/index.ts';
import type { Member } from '../member/member.ts';
import type { PinnedNames } from './image-release.ts';
import { bytesMissingForJobs } from './storage-claims.ts';

/** A name that may give way now. */
interface Candidate {
  readonly name: ContentName;
  /** All names that are deleted with it, itself included. An index of images takes its manifests with it. */
  readonly names: readonly ContentName[];
  /** The last use of any of these. */
  readonly usedAt: Timestamp;
}

/** The limits on names, each with the amount that one name uses of it. */
const AMOUNTS = {
  contentNames: () => 1,
  allContentParts: ({ parts }: ContentName) => parts.length,
} as const;

/** Once `FULL_PART` of a limit is used, evictable names are deleted until only `TRIMMED_PART` is used. */
const FULL_PART = 0.9;
const TRIMMED_PART = 0.8;
/**
 * The fraction of a limit that evictable names may always keep. Without this minimum, one project with much lasting
 * content would leave no room for the caches of other projects.
 */
const KEPT_PART = 0.05;

/** The number of names to examine before yielding. As many replaced images block consensus for about 5 ms. */
const NAMES_PER_TURN = 1000;

/**
 * Deletes evictable names, the least recently used first, so that their blobs can be evicted. A name is a
 * `ContentName`. It is evictable if it may give way, as a cache or a replaced image does. A replaced image may
 * still be deployed by its digest, so it is deleted only if the other old names are not enough.
 */
export class NameRelease {
  readonly #member: Member;
  /**
   * Returns the command that deletes a replaced image, or null if the image is spared or can be deleted only together
   * with another manifest.
   */
  readonly #deletionOfImage: (name: ContentName, pinned: PinnedNames) => Command | null;
  /** Measures a top-level project exactly. */
  readonly #measure: (project: string) => Promise<Pick<NeededSize, 'bytes' | 'pinnableBytes' | 'share'>>;

  constructor(
    member: Member,
    deletionOfImage: (name: ContentName, pinned: PinnedNames) => Command | null,
    measure: (project: string) => Promise<Pick<NeededSize, 'bytes' | 'pinnableBytes' | 'share'>>,
  ) {
    this.#member = member;
    this.#deletionOfImage = deletionOfImage;
    this.#measure = measure;
  }

  /**
   * Deletes a fraction of a project's names of one kind, because the store is full. See `ReleaseNames`.
   * @throws as `Replica.propose`
   */
  async releasePart(project: string, kind: NameKind, part: number, unusedMs?: number): Promise<boolean> {
    const { names } = this.#member.replica.state;
    const usedUntil = unusedMs === undefined ? Infinity : this.#member.now() - unusedMs;
    const ofKind = names
      .in(SPACE_OF_KIND[kind], project)
      .values()
      .filter((name) => kindOfName(name) === kind && name.usedAt <= usedUntil);
    const candidates = await this.#candidatesAmong(ofKind);
    if (candidates.length === 0 && PINNABLE_KINDS.includes(kind)) return await this.#releaseAboveShare(project);
    // The names may share most of their content, so their sizes serve only as relative weights.
    return await this.#delete(firstWithBytes(candidates, part * bytesOf(candidates)));
  }

  /**
   * Makes room in a project that is at its limit, by deleting names from it and its subprojects until `bytes` are free.
   * Deletes nothing if that would free fewer bytes.
   * @param wanted the names for which the room is needed. Neither they nor the blobs that they share make any room
   * @returns whether any name was deleted
   * @throws as `Replica.propose`
   */
  async releaseBytes(project: string, bytes: number, wanted: readonly NewName[] = []): Promise<boolean> {
    const spared = new Set(wanted.map(nameKey));
    const candidates = (await this.#candidatesIn(project)).filter(({ name }) => !spared.has(nameKey(name)));
    const { names, projects } = this.#member.replica.state;
    const tally = names.bytes.tally(project);
    for (const name of wanted) tally.add(name);
    const protectedBytes = (projects.get(project)?.limits.storageBytes ?? Infinity) * RECENT_PART;
    const chosen = firstThatFree(withFloodBeforeImages(candidates, protectedBytes), bytes, tally);
    return chosen !== null && (await this.#delete(chosen));
  }

  /**
   * Makes room in a project if its limit `storage` refuses all new jobs.
   * @throws as `Replica.propose`
   */
  async releaseForJobs(project: string): Promise<void> {
    const missing = bytesMissingForJobs(this.#member.replica.state, project);
    if (missing > 0) await this.releaseBytes(project, missing);
  }

  /**
   * Deletes the older half of the names that may give way, in a project whose trees have too many entries.
   * @throws as `Replica.propose`
   */
  async releaseHalf(project: string): Promise<boolean> {
    const candidates = firstInLine(await this.#candidatesIn(project));
    return await this.#delete(candidates.slice(0, Math.ceil(candidates.length / 2)));
  }

  /**
   * Deletes names before a limit is reached, because the state machine's `apply` only refuses, and never makes room.
   * @throws as `Replica.propose`
   */
  async keepRoom(): Promise<void> {
    await this.#keepRoomForNames();
    await this.#keepRoomInProjects();
  }

  /**
   * Deletes names of the projects that are close to their limit `storage`. Outputs fill that limit without passing
   * admission, and the project's jobs would then be refused. Replaced images stay until the limit is reached.
   */
  async #keepRoomInProjects(): Promise<void> {
    const { state } = this.#member.replica;
    for (const [project, { limits }] of state.projects) {
      const limit = limits.storageBytes;
      if (limit === null || storageOf(state, project).files < limit * FULL_PART) continue;
      const { images, others } = divide(await this.#candidatesIn(project));
      const tally = state.names.bytes.tally(project);
      const bytes = images.reduce((left, image) => left - freedBy(image, tally), storageOf(state, project).files);
      if (bytes >= limit * FULL_PART) {
        await this.#delete(firstThatFree(others, bytes - limit * TRIMMED_PART, tally) ?? others);
      }
      await this.releaseForJobs(project);
    }
  }

  /**
   * Deletes names when the cluster is close to a limit on names. The projects with the most names lose theirs first.
   */
  async #keepRoomForNames(): Promise<void> {
    const { state } = this.#member.replica;
    for (const limit of ['contentNames', 'allContentParts'] as const) {
      const amountOf = ({ names }: Candidate): number => names.reduce((sum, name) => sum + AMOUNTS[limit](name), 0);
      for (const group of ['others', 'images'] as const) {
        const { total } = state.holdings[limit];
        if (total < limitOf(state, limit) * FULL_PART) break;
        const candidates = divide(await this.#candidatesAmong(state.names.values()))[group];
        const shares = new Shares();
        for (const one of candidates) shares.add(one.name.project, amountOf(one));
        const excess = Math.ceil(total - limitOf(state, limit) * TRIMMED_PART);
        const surplus = shares.surplus(Math.max(Math.floor(limitOf(state, limit) * KEPT_PART), shares.total - excess));
        await this.#delete(
          candidates.filter((one) => amountOf(one) > 0 && surplus.take(one.name.project, amountOf(one))),
        );
      }
    }
  }

  /**
   * Deletes names of the `PINNABLE_KINDS` in a top-level project that exceeds its share. `StorageAdmission` does not
   * count the names that unfinished work pins, so they are protected only within the share of their project. Otherwise
   * a team could fill the store with replaced images that its jobs refer to.
   */
  async #releaseAboveShare(project: string): Promise<boolean> {
    const team = topLevelOf(project);
    const { bytes, pinnableBytes, share } = await this.#measure(team);
    const excess = bytes + pinnableBytes - share;
    if (excess <= 0) return false;
    for (const pinned of ['spared', 'included'] as const) {
      const candidates = firstInLine((await this.#candidatesIn(team, pinned)).filter(isPinnable));
      if (candidates.length > 0) return await this.#delete(firstWithBytes(candidates, excess), pinned);
    }
    return false;
  }

  /** Returns the candidates among the names of a project and its subprojects. */
  #candidatesIn(project: string, pinned: PinnedNames = 'spared'): Promise<readonly Candidate[]> {
    const { project: byProject } = this.#member.replica.state.names.by;
    const projects = byProject.terms().filter((term) => isInProject(String(term), project));
    return this.#candidatesAmong(
      projects.flatMap((term) => byProject.of(term).from()),
      pinned,
    );
  }

  /**
   * Returns those of the names that may give way now: the least recently used first, but replaced images after all
   * others that are not recent.
   */
  async #candidatesAmong(
    names: IteratorObject<ContentName>,
    pinned: PinnedNames = 'spared',
  ): Promise<readonly Candidate[]> {
    const candidates: Candidate[] = [];
    for (const [at, name] of names.toArray().entries()) {
      if (at > 0 && at % NAMES_PER_TURN === 0) await nextTurn();
      const candidate = this.#candidateOf(name, pinned);
      if (candidate !== null) candidates.push(candidate);
    }
    const { images, others } = divide(candidates.sort((a, b) => a.usedAt - b.usedAt));
    const recentFrom = this.#member.now() - BLOB_LIMITS.recentMs;
    const { old = [], recent = [] } = Object.groupBy(others, ({ usedAt }) => (usedAt > recentFrom ? 'recent' : 'old'));
    return [...old, ...images, ...recent];
  }

  /** Returns null if the name must stay. */
  #candidateOf(name: ContentName, pinned: PinnedNames): Candidate | null {
    const { state } = this.#member.replica;
    const kind = kindOfName(name);
    if (kind === null) return null;
    if (kind === 'replacedImages') {
      if (this.#deletionOfImage(name, pinned) === null) return null;
      const image = findUnusedImage(state, name, 'replaced', this.#member.now());
      return image && { name, ...image };
    }
    const isPinned = pinned === 'spared' && hooksOf(state).some((layer) => layer.pinsName?.(state, name) === true);
    return isPinned ? null : { name, names: [name], usedAt: name.usedAt };
  }

  /** Deletes the candidates, and returns whether any is gone. A name that was set again meanwhile stays. */
  async #delete(candidates: readonly Candidate[], pinned: PinnedNames = 'spared'): Promise<boolean> {
    const { replica, logger } = this.#member;
    for (let from = 0; from < candidates.length; from += LIMITS.namesAtOnce) {
      const commands = this.#commandsFor(candidates.slice(from, from + LIMITS.namesAtOnce), pinned);
      if (commands.length > 0) await replica.propose(SYSTEM, commands);
    }
    const gone = candidates.filter(({ name }) => !replica.state.names.has(nameKey(name)));
    if (gone.length > 0) logger.info({ names: gone.length }, 'the least recently used names gave way to newer content');
    return gone.length > 0;
  }

  #commandsFor(candidates: readonly Candidate[], pinned: PinnedNames): readonly Command[] {
    const { images, others } = divide(candidates);
    const commands = images.flatMap(({ name }) => this.#deletionOfImage(name, pinned) ?? []);
    const deleted = others.map(({ name: { space, project, name, digest } }) => ({ space, project, name, digest }));
    return deleted.length === 0 ? commands : [...commands, { kind: 'changeNames', set: [], deleted, owner: null }];
  }
}

/** Divides candidates into the replaced images and the others, and keeps their order. */
function divide(candidates: readonly Candidate[]): Record<'images' | 'others', readonly Candidate[]> {
  const { images = [], others = [] } = Object.groupBy(candidates, ({ name }) =>
    kindOfName(name) === 'replacedImages' ? 'images' : 'others',
  );
  return { images, others };
}

/** Lets only the newest names outlast the replaced images, up to `protectedBytes`. The very newest always does. */
function withFloodBeforeImages(candidates: readonly Candidate[], protectedBytes: number): readonly Candidate[] {
  const { images, others } = divide(candidates);
  const lastImage = images.at(-1);
  const recent = lastImage === undefined ? [] : candidates.slice(candidates.indexOf(lastImage) + 1);
  const excess = bytesOf(recent) - protectedBytes;
  if (excess <= 0) return candidates;
  const before = others.length - recent.length + firstWithBytes(recent.slice(0, -1), excess).length;
  return [...others.slice(0, before), ...images, ...others.slice(before)];
}

/** Leaves out the replaced images, unless there are no other candidates. */
function firstInLine(candidates: readonly Candidate[]): readonly Candidate[] {
  const { images, others } = divide(candidates);
  return others.length > 0 ? others : images;
}

function isPinnable({ name }: Candidate): boolean {
  const kind = kindOfName(name);
  return kind !== null && PINNABLE_KINDS.includes(kind);
}

/** Returns the first candidates whose deletion frees at least `bytes`, or null if all of them free less. */
function firstThatFree(
  candidates: readonly Candidate[],
  bytes: number,
  tally: ChargeTally,
): readonly Candidate[] | null {
  let sum = 0;
  const last = candidates.findIndex((candidate) => (sum += freedBy(candidate, tally)) >= bytes);
  return last === -1 ? null : candidates.slice(0, last + 1);
}

function freedBy({ names }: Candidate, tally: ChargeTally): number {
  return names.reduce((sum, name) => sum + tally.remove(name), 0);
}

/** Returns the first candidates whose sizes add up to at least `bytes`, and at least one. */
function firstWithBytes(candidates: readonly Candidate[], bytes: number): readonly Candidate[] {
  let sum = 0;
  const last = candidates.findIndex((candidate) => (sum += bytesOf([candidate])) >= bytes);
  return last === -1 ? candidates : candidates.slice(0, last + 1);
}

function bytesOf(candidates: readonly Candidate[]): number {
  return candidates.flatMap(({ names }) => names).reduce((sum, { bytes }) => sum + bytes, 0);
}
