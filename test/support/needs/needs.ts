import type { TestOptions } from 'vitest';
import { isMet, type Need } from './requirements.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** Why the test is skipped. */
    missing?: readonly Need[];
  }
}

const probed = new Map<Need, boolean>();

/**
 * The options of a test or suite that is skipped where the machine lacks something:
 * `describe('go test', needs('go'), …)`. The summary of `scripts/test` then says what to install.
 */
export function needs(...all: readonly Need[]): Pick<TestOptions, 'skip' | 'meta'> {
  const missing = all.filter((need) => !probed.getOrInsertComputed(need, isMet));
  return missing.length === 0 ? {} : { skip: true, meta: { missing } };
}
