import { expect, test } from 'vitest';
import {
  type PackCandidate,
  chooseStoredPacks,
  REUSED_PACKS,
} from '../../../../../../layers/gitlab/pipelines/project/packs/choose-packs.ts';

const OBJECT_BYTES = 1000;

function packOf(ids: Iterable<string>, isInHistory = true): PackCandidate {
  const objects = Array.from(ids, (id) => ({ id, bytes: OBJECT_BYTES }));
  const digest = { function: 'sha256', hash: '', size: objects.length * OBJECT_BYTES } as const;
  return { stored: { name: '', pack: digest, index: digest, tips: [] }, objects, isInHistory };
}

test('a pack with an unwanted object is reused only if that is in the history of the commit', () => {
  const wanted = new Set('abcdef');
  const own = packOf('abx');
  const foreign = packOf('cdy', false);
  const exact = packOf('e', false);
  const choice = chooseStoredPacks([own, foreign, exact], wanted);
  expect(choice).toEqual({ reused: [own, exact], obsolete: [], remaining: new Set('cdf') });
});

test('a pack is obsolete if most of it is unwanted or in a larger pack', () => {
  const large = packOf('abcd');
  const covered = packOf('abe');
  const outdated = packOf('fxy');
  const choice = chooseStoredPacks([covered, outdated, large], new Set('abcdef'));
  expect(choice).toEqual({ reused: [large], obsolete: [covered, outdated], remaining: new Set('ef') });
});

test('over many commits the packs stay few, and each object is uploaded only a few times', () => {
  const commits = 250;
  const base = packOf(Array.from({ length: 300 }, (_, at) => `base ${at}`));
  const wanted = new Set(base.objects.map(({ id }) => id));
  let packs: readonly PackCandidate[] = [base];
  let uploaded = 0;
  for (let commit = 0; commit < commits; commit += 1) {
    const { reused, remaining } = chooseStoredPacks(packs, wanted.add(`new ${commit}`));
    expect(reused.length).toBeLessThanOrEqual(REUSED_PACKS);
    packs = [...reused, packOf(remaining)];
    uploaded += remaining.size;
  }
  expect(packs[0]).toBe(base);
  expect(uploaded).toBeLessThan(commits * Math.log2(commits));
});
