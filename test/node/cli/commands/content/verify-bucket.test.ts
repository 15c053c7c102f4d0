import { expect, it } from 'vitest';
import { answerJson } from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();

it.each([
  [0, 0],
  [2, 1],
])('quorate storage verify, with %i blobs that only disks have, exits with %i', async (blobsOnDisks, code) => {
  const result = {
    objects: 1,
    blobs: 2,
    recoveredBlobs: 0,
    blobsOnDisks,
    lostBlobs: 0,
    affected: [],
    affectedCount: 0,
  };
  cli.api.handler = (_request, response) => answerJson(response, { result });
  const verified = await cli.quorate(['storage', 'verify']);
  expect(verified.code).toBe(code);
  expect(verified.stdout.includes('Repeat this command')).toBe(code === 1);
});
