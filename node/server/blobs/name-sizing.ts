import { SYSTEM } from '../../../src/access/auth.ts';
import { Fault } from '../../../src/base/errors.ts';
import { type BlobName, parseName } from '../../../src/content/cas/digest.ts';
import { type ContentName, IMAGE_SPACE } from '../../../src/content/content-name.ts';
import { isIndex } from '../../../src/content/images/manifest-links.ts';
import { topLevelOf } from '../../../src/projects/project-settings.ts';
import type { Command } from '../../../src/state/index.ts';
import { manifestOf } from '../../../src/state/member.ts';
import { clusterHas } from '../../../src/state/tables/cluster-level.ts';
import type { Member } from '../member/member.ts';

export interface NameSizingDependencies {
  /**
   * Returns the size of a blob, or null if no member has it.
   * @throws Fault when that is unknown
   */
  stat(name: BlobName): Promise<{ readonly size: number } | null>;
}

/** The number of names in one proposal. Each may have `contentParts` sizes. */
const NAMES_PER_PROPOSAL = 50;

/**
 * Adds `NamedContent.sizes` to the names that were set before the cluster recorded them, so that images from earlier
 * versions are charged once for their shared layers too.
 */
export class NameSizing {
  readonly #member: Member;
  readonly #blobs: NameSizingDependencies;
  #isRunning = false;

  constructor(member: Member, blobs: NameSizingDependencies) {
    this.#member = member;
    this.#blobs = blobs;
  }

  /**
   * Records the sizes of all names that have parts and lack them. Only the leader calls this. Does nothing while an
   * earlier call is in progress.
   * @throws as `Replica.propose`
   */
  async recordMissing(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      await this.#record(() => this.#member.replica.isLeader);
    } finally {
      this.#isRunning = false;
    }
  }

  /**
   * Records the missing sizes in a top-level project, which would otherwise seem fuller than it is.
   * @throws as `Replica.propose`
   */
  async recordMissingIn(topLevel: string): Promise<void> {
    await this.#record(({ project }) => topLevelOf(project) === topLevel);
  }

  /** @param isDue is asked shortly before a name is measured */
  async #record(isDue: (name: ContentName) => boolean): Promise<void> {
    const { replica } = this.#member;
    if (!clusterHas(replica.state, 'blobSizesOfNames')) return;
    const names = [...replica.state.names.unsized.values()];
    for (let from = 0; from < names.length; from += NAMES_PER_PROPOSAL) {
      const commands = await this.#commandsFor(names.slice(from, from + NAMES_PER_PROPOSAL).filter(isDue));
      if (commands.length > 0) await replica.propose(SYSTEM, commands);
    }
  }

  /** Leaves out the names of which a blob is unavailable. The next call of `recordMissing` tries them again. */
  async #commandsFor(names: readonly ContentName[]): Promise<readonly Command[]> {
    const known = new Map<string, number>();
    const commands: Command[] = [];
    for (const named of names) {
      const { space, project, name, changedAt } = named;
      try {
        commands.push({ kind: 'sizeName', space, project, name, changedAt, sizes: await this.#sizesOf(named, known) });
      } catch (err) {
        if (!(err instanceof Fault)) throw err;
        this.#member.logger.debug({ err, space, project, name }, 'the blobs of a name cannot be measured now');
      }
    }
    return commands;
  }

  /** @param known the sizes of the blobs that were looked up so far, to which this call adds */
  async #sizesOf(name: ContentName, known: Map<string, number>): Promise<readonly number[]> {
    const { names } = this.#member.replica.state;
    const listsManifests = name.space === IMAGE_SPACE && isIndex(name);
    const ofParts: number[] = [];
    for (const part of name.parts) {
      const isManifest = listsManifests && manifestOf(names, name, part) !== undefined;
      ofParts.push(isManifest ? 0 : await this.#sizeOf(part, known));
    }
    if (name.content === 'blob') return [await this.#sizeOf(name.digest, known), ...ofParts];
    const treeBytes = ofParts.reduce((left, size) => left - size, name.bytes);
    return [Math.max(0, treeBytes), ...ofParts];
  }

  /** A blob that is lost takes no space, and has the size 0. */
  async #sizeOf(digest: string, known: Map<string, number>): Promise<number> {
    const size = known.get(digest) ?? (await this.#blobs.stat(parseName(digest)))?.size ?? 0;
    known.set(digest, size);
    return size;
  }
}
