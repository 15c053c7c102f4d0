import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { BUCKET_MISTAKES, CUT_OFF_ACKNOWLEDGES, LEAVER_ACKNOWLEDGES } from './content/content-mistakes.ts';
import { findMistake } from './find-mistakes.ts';
import { MISTAKES } from './mistakes.ts';

/** The mistakes that the first seeds reveal. `scripts/sim --mutants` searches for all mistakes. */
const QUICK = ['vote sent before it is durable', 'a read before a commit in the term'];
/** The search ends at the first seed that shows the mistake, so this only has to be enough for a slow machine. */
const MINUTES = 5;

describe('the simulator', () => {
  it.each(QUICK)('finds this mistake: %s', { timeout: (MINUTES + 1) * 60_000 }, async (name) => {
    const mistake = MISTAKES.find((known) => known.name === name);
    if (mistake === undefined) throw new Error(`no mistake is called ${name}`);
    const { seed, invariant } = await findMistake(mistake, MINUTES);
    expect(seed).not.toBeNull();
    expect(invariant).not.toMatch(/no unexpected error/);
  });
});

describe('the simulation of content', { timeout: (MINUTES + 1) * 60_000 }, () => {
  it.each([
    { ...CUT_OFF_ACKNOWLEDGES, loss: /has 1 of \d after put/ },
    { ...LEAVER_ACKNOWLEDGES, loss: /has \d of \d after (the removal|put)/ },
  ])('finds this mistake: $name', async ({ loss, ...mistake }) => {
    expect((await findMistake(mistake, MINUTES, ['--content'])).invariant).toMatch(loss);
  });

  it.each(BUCKET_MISTAKES)('finds this mistake: $name', async ({ breaks, ...mistake }) => {
    expect((await findMistake(mistake, MINUTES, ['--content'])).invariant).toContain(breaks);
  });

  it.each([
    { seed: '47', storage: 'without a bucket' },
    { seed: '48', storage: 'with a bucket' },
  ])('replays a seed $storage exactly, with or without a trace', async ({ seed }) => {
    const hashOf = async (...flags: string[]): Promise<string | undefined> => {
      const args = [join(import.meta.dirname, 'main.ts'), '--content', '--seed', seed, ...flags];
      return /trace (\w+)$/m.exec((await promisify(execFile)(process.execPath, args)).stdout)?.[1];
    };
    expect(await hashOf('--trace')).toBe((await hashOf()) ?? 'no hash');
  });
});
