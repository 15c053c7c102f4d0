import type { Job } from '../../jobs/job.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import { NOTHING_STORED, plus, storedBy, type StoredBytes } from '../../projects/stored-bytes.ts';

/** What one entry of the log adds to the stored bytes of projects, and takes from them. */
export class StorageTally {
  readonly #changes = new Map<string, StoredBytes>();

  /** @param before null for a new job */
  count(before: Job | null, { past, plan }: Job): void {
    const known = before?.past.length ?? 0;
    if (past.length > known) this.#add(plan.project, storedBy(past.slice(known)));
  }

  subtract(project: string, { files, logs }: StoredBytes): void {
    this.#add(project, { files: -files, logs: -logs });
  }

  /** @returns the changed sums; null: nothing is stored any more */
  *addTo(stored: ReadonlyMap<string, StoredBytes>): Generator<readonly [string, StoredBytes | null]> {
    for (const [project, change] of this.#changes) {
      const { files, logs } = plus(stored.get(project) ?? NOTHING_STORED, change);
      const now = { files: Math.max(0, files), logs: Math.max(0, logs) };
      yield [project, now.files === 0 && now.logs === 0 ? null : now];
    }
  }

  #add(project: string, change: StoredBytes): void {
    if (change.files === 0 && change.logs === 0) return;
    for (let name: string | null = project; name !== null; name = projectAbove(name)) {
      this.#changes.set(name, plus(this.#changes.get(name) ?? NOTHING_STORED, change));
    }
  }
}
