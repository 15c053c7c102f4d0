import type { ContentName } from '../content/content-name.ts';
import type { EndedAttempt } from '../jobs/job.ts';
import { projectAbove } from './project-settings.ts';

/** What the kept jobs of a project and of everything below it have stored. */
export interface ProjectStoredBytes {
  /** The size of the jobs' output files. */
  readonly files: number;
  readonly logs: number;
}

export const NOTHING_STORED: ProjectStoredBytes = { files: 0, logs: 0 };

/** Content to which names refer. */
type Named = Pick<ContentName, 'project' | 'digest' | 'bytes'>;

export function addStoredBytes(a: ProjectStoredBytes, b: ProjectStoredBytes): ProjectStoredBytes {
  return { files: a.files + b.files, logs: a.logs + b.logs };
}

/**
 * Returns what these attempts have stored. Attempts that ended before the cluster counted bytes have no `logBytes`, and
 * are neither added nor subtracted.
 */
export function storedBy(attempts: readonly EndedAttempt[]): ProjectStoredBytes {
  let files = 0;
  let logs = 0;
  for (const { outputs, outputsLost, logBytes } of attempts) {
    if (logBytes === undefined) continue;
    if (outputsLost !== true) files += outputs?.bytes ?? 0;
    logs += logBytes;
  }
  return { files, logs };
}

/**
 * The total size of the named content of each project and of everything below it. Content counts once for each project,
 * whatever the number of its names: an image has one for its digest and one for each tag.
 */
export class NamedBytes {
  readonly #bytes = new Map<string, number>();
  /** How many names of a project refer to the same content. */
  readonly #uses = new Map<string, number>();

  of(project: string): number {
    return this.#bytes.get(project) ?? 0;
  }

  add(name: Named): void {
    if (this.#use(name, 1) === 1) this.#change(name, name.bytes);
  }

  remove(name: Named): void {
    if (this.#use(name, -1) === 0) this.#change(name, -name.bytes);
  }

  clear(): void {
    this.#bytes.clear();
    this.#uses.clear();
  }

  /** Returns by how much the size of one project would change if these names were added and removed. */
  growth(added: readonly Named[], removed: readonly Named[]): number {
    const changes = new Map<string, { readonly bytes: number; uses: number }>();
    for (const [names, by] of [[added, 1] as const, [removed, -1] as const]) {
      for (const name of names) {
        const key = contentKey(name);
        const change = changes.get(key) ?? { bytes: name.bytes, uses: 0 };
        change.uses += by;
        changes.set(key, change);
      }
    }
    let growth = 0;
    for (const [key, { bytes, uses }] of changes) {
      const before = this.#uses.get(key) ?? 0;
      if (before === 0 && uses > 0) growth += bytes;
      if (before > 0 && before + uses <= 0) growth -= bytes;
    }
    return growth;
  }

  #use(name: Named, by: 1 | -1): number {
    const key = contentKey(name);
    const uses = (this.#uses.get(key) ?? 0) + by;
    if (uses === 0) this.#uses.delete(key);
    else this.#uses.set(key, uses);
    return uses;
  }

  #change({ project }: Named, by: number): void {
    for (let name: string | null = project; name !== null; name = projectAbove(name)) {
      const bytes = this.of(name) + by;
      if (bytes === 0) this.#bytes.delete(name);
      else this.#bytes.set(name, bytes);
    }
  }
}

/**
 * Returns the key by which content is counted. It includes the size, so that a removal always subtracts what was added.
 */
function contentKey({ project, digest, bytes }: Named): string {
  return `${bytes} ${digest} ${project}`;
}
