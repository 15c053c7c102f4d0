import { expect, it } from 'vitest';
import { type InputFile, sharingChooser } from '../../../../../node/worker/trees/inputs/file-kinds.ts';

const KIB = 1024;

it('copies equal inputs only while the spare space lasts, and keeps each decision', () => {
  const files = Array.from({ length: 5 }, (): InputFile => ({
    digest: { function: 'sha256', hash: 'a', size: 100 * KIB },
    kind: 'plain',
  }));
  const choose = sharingChooser('shared', 250 * KIB);
  for (const _ of ['first', 'again']) expect(files.map(choose)).toEqual(['shared', 'own', 'own', 'shared', 'shared']);
});
