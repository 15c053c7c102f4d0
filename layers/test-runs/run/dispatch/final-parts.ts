import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { LIMITS } from '../../../../src/base/limits.ts';
import { FINAL_REPORT_PREFIX, type FinalPart } from '../frameworks/common/framework.ts';

/** The files that batches leave for the last step of a run. Files for checks and for reports have separate budgets. */
export class FinalParts {
  readonly #parts: FinalPart[] = [];
  readonly #bytes = { check: 0, report: 0 };

  /** Reads the files that one batch has left in this folder, as long as they fit into their budget. */
  async add(folder: string): Promise<void> {
    const entries = await readdir(folder, { withFileTypes: true });
    const part: Record<string, string> = {};
    for (const { name } of entries.filter((entry) => entry.isFile() && entry.name.startsWith('final'))) {
      const { size } = await stat(join(folder, name));
      this.#bytes[purposeOf(name)] += size;
      if (!this.exceedLimit(purposeOf(name))) part[name] = await readFile(join(folder, name), 'utf8');
    }
    this.#parts.push(part);
  }

  hasFilesForCheck(): boolean {
    return this.exceedLimit('check') || this.#parts.flatMap(Object.keys).some((name) => purposeOf(name) === 'check');
  }

  exceedLimit(purpose: 'check' | 'report'): boolean {
    return this.#bytes[purpose] > LIMITS.testFinalCheckBytes;
  }

  /**
   * Returns the files of each batch. If one file did not fit into its budget, all files for that purpose are left out,
   * because a report of only some batches would look complete.
   */
  complete(): readonly FinalPart[] {
    const isComplete = ([name]: readonly [string, string]): boolean => !this.exceedLimit(purposeOf(name));
    return this.#parts.map((part) => Object.fromEntries(Object.entries(part).filter(isComplete)));
  }
}

/**
 * Returns what a file is for. The marker may be anywhere in the name, as a command with several parts adds prefixes.
 */
function purposeOf(name: string): 'check' | 'report' {
  return name.includes(FINAL_REPORT_PREFIX) ? 'report' : 'check';
}
