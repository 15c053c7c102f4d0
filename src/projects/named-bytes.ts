import type { ContentName } from '../content/content-name.ts';
import { projectAbove } from './project-settings.ts';

/** Content to which names refer. */
type Named = Pick<ContentName, 'project' | 'digest' | 'parts' | 'bytes' | 'sizes'>;

/** A blob or a tree that a project pays for once, however many names refer to it. */
interface Charge {
  /** The key includes the size, so that a removal always subtracts what was added. */
  readonly key: string;
  readonly bytes: number;
}

/** The named content of one project and of everything below it. */
interface Account {
  bytes: number;
  /** How many names refer to each charge, by its key. */
  readonly uses: Map<string, number>;
}

/** Follows what a series of changes would do to the size of one project, without making them. */
export interface Tally {
  /** Returns the bytes that the name would add, after the changes so far. */
  add(name: Named): number;
  /** Returns the bytes that removing the name would free, after the changes so far. */
  remove(name: Named): number;
}

/**
 * The total size of the named content of each project and of everything below it. Content counts once, whatever the
 * number of its names: an image has one for its digest and one for each tag, and shares layers with other images.
 */
export class NamedBytes {
  readonly #accounts = new Map<string, Account>();

  of(project: string): number {
    return this.#accounts.get(project)?.bytes ?? 0;
  }

  add(name: Named): void {
    this.#count(name, 1);
  }

  remove(name: Named): void {
    this.#count(name, -1);
  }

  clear(): void {
    this.#accounts.clear();
  }

  /** Returns by how much the size of a project would change if these names in it or below it were added and removed. */
  growth(project: string, added: readonly Named[], removed: readonly Named[]): number {
    const tally = this.tally(project);
    const more = added.reduce((sum, name) => sum + tally.add(name), 0);
    return removed.reduce((sum, name) => sum - tally.remove(name), more);
  }

  /** Begins a tally for names in a project or below it. It is valid until the next change of this object. */
  tally(project: string): Tally {
    const present = this.#accounts.get(project)?.uses;
    const changed = new Map<string, number>();
    const count = (name: Named, by: 1 | -1): number => {
      let sum = 0;
      for (const { key, bytes } of chargesOf(name, project)) {
        const before = changed.get(key) ?? present?.get(key) ?? 0;
        changed.set(key, before + by);
        if (before === 0 || before + by === 0) sum += bytes;
      }
      return sum;
    };
    return { add: (name) => count(name, 1), remove: (name) => count(name, -1) };
  }

  #count(name: Named, by: 1 | -1): void {
    for (let project: string | null = name.project; project !== null; project = projectAbove(project)) {
      const account = this.#accounts.get(project) ?? { bytes: 0, uses: new Map<string, number>() };
      for (const { key, bytes } of chargesOf(name, project)) {
        const before = account.uses.get(key) ?? 0;
        if (before + by === 0) account.uses.delete(key);
        else account.uses.set(key, before + by);
        if (before === 0 || before + by === 0) account.bytes += by * bytes;
      }
      if (account.uses.size === 0) this.#accounts.delete(project);
      else this.#accounts.set(project, account);
    }
  }
}

/**
 * Returns what a name charges to its own project or to one above it. A name without `sizes` is one charge, which it
 * shares only within its own project, because members of earlier versions count it so.
 */
function chargesOf({ project, digest, parts, bytes, sizes }: Named, payer: string): readonly Charge[] {
  if (sizes === undefined) {
    return [{ key: payer === project ? `${bytes} ${digest}` : `${bytes} ${digest} ${project}`, bytes }];
  }
  return [digest, ...parts].map((blob, at) => {
    const size = sizes[at] ?? 0;
    return { key: `${size} ${blob}`, bytes: size };
  });
}
