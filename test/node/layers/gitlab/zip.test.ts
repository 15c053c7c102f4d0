import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { writeZip } from '../../../../node/layers/gitlab/zip.ts';

test('an archive fails with the error of a file that cannot be read to its end', async () => {
  async function* damaged(): AsyncGenerator<Uint8Array, void> {
    yield Buffer.from('a');
    throw new Error('damaged');
  }
  const open = async (): Promise<Readable> => Readable.from(damaged(), { objectMode: false });
  const archive = writeZip([{ kind: 'file', path: 'file', size: 2, permissions: 0o644, open }], {});
  await expect(buffer(archive)).rejects.toThrow('damaged');
});
