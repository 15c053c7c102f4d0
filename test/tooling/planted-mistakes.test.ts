import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { RAFT_MISTAKES } from '../raft/mistakes/all.ts';
import { CONTENT_MISTAKES } from '../sim/content/content-mistakes.ts';
import { type Mistake, MISTAKES as CLUSTER_MISTAKES } from '../sim/mistakes.ts';
import { POOL_MISTAKES } from '../sim/pools/pool-mistakes.ts';
import { YEAR_BUCKET_MISTAKES, YEAR_MISTAKES } from '../sim/year/year-mistakes.ts';
import { MISTAKES as SCHEDULING_MISTAKES } from '../src/scheduling/mistakes.ts';
import { applyMutation, type Mutation } from '../support/mutant.ts';
import * as SINGLE_MUTATIONS from '../support/mutations.ts';
import { NEXT_CHANGES } from '../support/nodes/other-versions.ts';

/**
 * Mistakes are planted by replacing source text, and the tests that plant them are too slow for CI. This test notices
 * at once when an edit of the sources removes or duplicates such a text. Every list of mutations belongs in `LISTS`.
 */

const ROOT = join(import.meta.dirname, '../..');

const LISTS: Readonly<Record<string, readonly Mistake[]>> = {
  'the scripts of Raft': RAFT_MISTAKES.map((mutation) => toMistake(mutation.what, mutation)),
  'the guarantees of the scheduler': SCHEDULING_MISTAKES.map((mutation) => toMistake(mutation.what, mutation)),
  'the simulation of clusters': CLUSTER_MISTAKES,
  'the simulation of content': CONTENT_MISTAKES,
  'the simulation of pools': POOL_MISTAKES,
  'the simulated year': [...YEAR_MISTAKES, ...YEAR_BUCKET_MISTAKES],
  'the upgrade to the next version': [{ name: 'the next version', mutations: NEXT_CHANGES }],
  'single tests': Object.entries(SINGLE_MUTATIONS).map(([name, mutation]) => toMistake(name, mutation)),
};

describe('each text that a mutation replaces occurs exactly once in its file', () => {
  it.each(Object.entries(LISTS))('for %s', (_list, mistakes) => {
    expect(mistakes).not.toHaveLength(0);
    for (const { name, mutations } of mistakes)
      expect.soft(() => applyInMemory(mutations), `for ${name}`).not.toThrow();
  });
});

function toMistake(name: string, mutation: Mutation): Mistake {
  return { name, mutations: [mutation] };
}

/** Applies the mutations in order, as `makeMutant` does, but writes no file. */
function applyInMemory(mutations: readonly Mutation[]): void {
  const texts = new Map<string, string>();
  for (const mutation of mutations) {
    const text = texts.get(mutation.file) ?? readFileSync(join(ROOT, mutation.file), 'utf8');
    texts.set(mutation.file, applyMutation(text, mutation));
  }
}
