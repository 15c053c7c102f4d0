import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { LIMITS } from '../../../src/base/limits.ts';

/** The files that batches leave for `Framework.conclude`. */
export class FinalParts {
  readonly #parts: Readonly<Record<string, string>>[] = [];
  #bytes = 0;

  /** Null: they exceed `testFinalCheckBytes`. */
  get all(): readonly Readonly<Record<string, string>>[] | null {
    return this.#bytes > LIMITS.testFinalCheckBytes ? null : this.#parts;
  }

  async add(folder: string): Promise<void> {
    const entries = await readdir(folder, { withFileTypes: true });
    const part: Record<string, string> = {};
    for (const { name } of entries.filter((entry) => entry.isFile() && entry.name.startsWith('final'))) {
      const { size } = await stat(join(folder, name));
      this.#bytes += size;
      if (this.all === null) return;
      part[name] = await readFile(join(folder, name), 'utf8');
    }
    this.#parts.push(part);
  }
}
