import type { ContentName } from '../content/content-name.ts';
import { projectAbove } from './project-settings.ts';

/** Content to which names refer. */
type Named = Pick<ContentName, 'project' | 'digest' | 'parts' | 'bytes' | 'sizes'>;

/** A blob or a tree that a project pays for once, however many names refer to it. */
interface Charge {
  readonly key: string;
  readonly bytes: number;
}

/** The named content of one project and of everything below it. */
interface Account {
  bytes: number;
  readonly uses: ChargeUses;
}

/** Follows what a series of changes would do to the size of one project, without making them. */
export interface ChargeTally {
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
  tally(project: string): ChargeTally {
    const present = this.#accounts.get(project)?.uses;
    const changes = new ChargeUses();
    const count = (name: Named, by: 1 | -1): number => {
      let sum = 0;
      for (const charge of chargesOf(name, project)) {
        const before = (present?.of(charge) ?? 0) + changes.add(charge, by);
        if (before === 0 || before + by === 0) sum += charge.bytes;
      }
      return sum;
    };
    return { add: (name) => count(name, 1), remove: (name) => count(name, -1) };
  }

  #count(name: Named, by: 1 | -1): void {
    for (let project: string | null = name.project; project !== null; project = projectAbove(project)) {
      const account = this.#accounts.get(project) ?? { bytes: 0, uses: new ChargeUses() };
      for (const charge of chargesOf(name, project)) {
        const before = account.uses.add(charge, by);
        if (before === 0 || before + by === 0) account.bytes += by * charge.bytes;
      }
      if (account.uses.isEmpty) this.#accounts.delete(project);
      else this.#accounts.set(project, account);
    }
  }
}

/**
 * Counts how many names refer to each charge. Charges with one key but different sizes count separately, so that a
 * removal always subtracts what was added. The size is not joined to the key, because a start would then spend seconds
 * on building and hashing a string for every layer.
 */
class ChargeUses {
  readonly #counts = new Map<string, { readonly bytes: number; uses: number }[]>();

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  of({ key, bytes }: Charge): number {
    return this.#counts.get(key)?.find((count) => count.bytes === bytes)?.uses ?? 0;
  }

  /** Changes the number of uses, and returns the number before the change. */
  add({ key, bytes }: Charge, by: 1 | -1): number {
    const counts = this.#counts.get(key) ?? [];
    const count = counts.find((known) => known.bytes === bytes);
    if (count === undefined) {
      this.#counts.set(key, counts.concat({ bytes, uses: by }));
      return 0;
    }
    count.uses += by;
    if (count.uses === 0) counts.splice(counts.indexOf(count), 1);
    if (counts.length === 0) this.#counts.delete(key);
    return count.uses - by;
  }
}

/**
 * Returns what a name charges to its own project or to one above it. A name without `sizes` is one charge, which it
 * shares only within its own project, because members of earlier versions count it so.
 */
function chargesOf({ project, digest, parts, bytes, sizes }: Named, payer: string): readonly Charge[] {
  if (sizes === undefined) return [{ key: payer === project ? digest : `${digest} ${project}`, bytes }];
  return [digest, ...parts].map((key, at) => ({ key, bytes: sizes[at] ?? 0 }));
}
