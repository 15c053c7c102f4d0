import { setImmediate as nextTurn } from 'node:timers/promises';
import { SYSTEM } from '../../../src/access/auth.ts';
import { type ContentName, IMAGE_SPACE, nameKey } from '../../../src/content/content-name.ts';
import type { RepositoryLinks } from '../../../src/content/images/manifest-links.ts';
import { canonicalName, pathOfImage } from '../../../src/content/images/repository.ts';
import { findUnusedImage, type UnusedReason } from '../../../src/state/member.ts';
import { type Command, imageExpiryOf } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';

/** Whether a deletion spares or includes the named content that unfinished work still uses. */
export type PinnedNames = 'spared' | 'included';

/**
 * The number of manifests that are examined in one turn of the event loop, and so the most that one proposal deletes.
 */
const MANIFESTS_PER_SLICE = 200;

/** Deletes the images that are replaced or have expired, unless unfinished work needs them. */
export class ImageRelease {
  readonly #member: Member;
  /** Whether unfinished work may need a tag or a manifest. */
  readonly #isNeeded: (name: ContentName) => boolean;
  #isExpiring = false;

  constructor(member: Member, isNeeded: (name: ContentName) => boolean) {
    this.#member = member;
    this.#isNeeded = isNeeded;
  }

  /**
   * Returns the command that deletes an unused image. Returns null if the manifest must stay, has changed since it was
   * read, or can be deleted only together with another manifest.
   */
  deletionOf(manifest: ContentName, reason: UnusedReason, pinned: PinnedNames = 'spared'): Command | null {
    const { replica, now } = this.#member;
    const { project, name, digest } = manifest;
    if (replica.state.names.in(IMAGE_SPACE, project).get(name) !== manifest) return null;
    const image = findUnusedImage(replica.state, manifest, reason, now());
    if (image === null || (pinned === 'spared' && image.names.some(this.#isNeeded))) return null;
    return { kind: 'deleteUnusedImage', project, path: pathOfImage(name), digest, reason, usedAt: image.usedAt };
  }

  /**
   * Deletes the expired images. Only the leader calls this. Does nothing while an earlier call is in progress.
   * @throws as `Replica.propose`
   */
  async deleteExpired(): Promise<void> {
    if (this.#isExpiring) return;
    this.#isExpiring = true;
    try {
      const { state } = this.#member.replica;
      const expiring = state.names.images.repositories().filter(({ project }) => imageExpiryOf(state, project));
      for (const repository of expiring.toArray()) await this.#deleteExpiredIn(repository);
    } finally {
      this.#isExpiring = false;
    }
  }

  async #deleteExpiredIn(repository: RepositoryLinks): Promise<void> {
    const { replica, logger } = this.#member;
    const all = [...repository.manifests];
    for (let from = 0; from < all.length && replica.isLeader; from += MANIFESTS_PER_SLICE) {
      const names = replica.state.names.in(IMAGE_SPACE, repository.project);
      const manifests = all.slice(from, from + MANIFESTS_PER_SLICE).flatMap((name) => names.get(name) ?? []);
      const commands = manifests.flatMap((manifest) => this.deletionOf(manifest, 'expired') ?? []);
      if (commands.length > 0) {
        await replica.propose(SYSTEM, commands);
        const { length } = manifests.filter((manifest) => !replica.state.names.has(nameKey(manifest)));
        if (length > 0)
          logger.info({ repository: canonicalName(repository), manifests: length }, 'images have expired');
      }
      await nextTurn();
    }
  }
}
