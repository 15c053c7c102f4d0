import { namesOfPath } from './caches.ts';
import { expandBraces, namePattern } from './path-pattern.ts';

/** A link counts as a file, even if it leads to a folder. */
type EntryKind = 'file' | 'folder';

/** What is left of one alternative of a pattern after some names of a path have matched. */
interface Rest {
  /** The position of the pattern in its list. */
  readonly rank: number;
  readonly selects: boolean;
  /** Set at the end of a pattern that matches only folders. */
  readonly needsFolder?: boolean;
  /** The test for the next name and what follows it, or null if the whole pattern has matched. */
  readonly step: { readonly matches: 'anyNames' | ((name: string) => boolean); readonly next: Rest } | null;
}

/**
 * What the patterns of `inputs.only` decide about one path. A pattern that matches a folder applies to everything below
 * it, a pattern that begins with `!` leaves files out, and the last pattern that applies decides. Unlike in `outputs`,
 * wildcards match names that begin with a dot, because a job that lacks such a file would often not fail.
 */
export class FileSelection {
  readonly #deciding: Rest;
  /** The patterns that may still match a path below this one, and would then decide. */
  readonly #open: readonly Rest[];
  /** Whether everything below this path is treated like the path itself. */
  readonly isSettled: boolean;

  /** Returns the selection at the root. If the first pattern leaves files out, it starts from all files. */
  static of(patterns: readonly string[]): FileSelection {
    const initial = { rank: -1, selects: isExclusion(patterns[0] ?? ''), step: null };
    return new FileSelection(initial, patterns.flatMap(parsePattern));
  }

  private constructor(above: Rest, rests: readonly Rest[]) {
    const all = new Set(rests);
    for (const { step } of rests) if (step?.matches === 'anyNames') all.add(step.next);
    let deciding = above;
    for (const rest of all) if (rest.step === null && rest.rank > deciding.rank) deciding = rest;
    this.#deciding = deciding;
    this.#open = [...all].filter(({ rank }) => rank > deciding.rank);
    this.isSettled = this.#open.every(({ selects }) => selects === deciding.selects);
  }

  get isSelected(): boolean {
    return this.#deciding.selects;
  }

  /** Returns the selection at an entry of this folder. */
  enter(name: string, kind: EntryKind): FileSelection {
    if (this.isSettled) return this;
    const rests: Rest[] = [];
    for (const rest of this.#open) {
      if (rest.step?.matches === 'anyNames') rests.push(rest);
      else if (rest.step?.matches(name) === true) rests.push(rest.step.next);
    }
    return new FileSelection(
      this.#deciding,
      rests.filter(({ needsFolder }) => kind === 'folder' || !needsFolder),
    );
  }

  /** Returns the selection at a path below this folder. */
  at(path: string, kind: EntryKind): FileSelection {
    if (this.isSettled) return this;
    const names = path.split('/');
    const last = names.pop() ?? '';
    return names.reduce<FileSelection>((folder, name) => folder.enter(name, 'folder'), this).enter(last, kind);
  }
}

export function isExclusion(pattern: string): boolean {
  return pattern.startsWith('!');
}

function parsePattern(pattern: string, rank: number): readonly Rest[] {
  const selects = !isExclusion(pattern);
  return (expandBraces(selects ? pattern : pattern.slice(1)) ?? []).map((path) => {
    const needsFolder = /\/(?:\*\*)?$/.test(path);
    // A repeated `**` adds nothing, and neither does one at the end, because a folder includes its contents.
    const names = namesOfPath(path.replace(/(?<=(?:^|\/)\*\*\/)$/, '*')).filter(
      (name, at, all) => name !== '**' || (all[at + 1] ?? '**') !== '**',
    );
    return names.reduceRight<Rest>(
      (next, name) => ({ rank, selects, step: { matches: name === '**' ? 'anyNames' : namePattern(name), next } }),
      { rank, selects, needsFolder, step: null },
    );
  });
}
