import { expect, it } from 'vitest';
import { answerJson } from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();

it.each([
  [{}, 0],
  [{ blobsOnDisks: 2 }, 1],
  [{ unlistedObjects: 1 }, 1],
])('quorate storage verify, with %o, exits with %i', async (found, code) => {
  const result = {
    objects: 1,
    blobs: 2,
    recoveredBlobs: 0,
    blobsOnDisks: 0,
    lostBlobs: 0,
    unlistedObjects: 0,
    affected: [],
    affectedCount: 0,
    ...found,
  };
  cli.api.handler = (_request, response) => answerJson(response, { result });
  const verified = await cli.quorate(['storage', 'verify']);
  expect(verified.code).toBe(code);
  expect(verified.stdout.includes('Repeat this command')).toBe('blobsOnDisks' in found);
  expect(verified.stdout.includes('If it is a replica')).toBe('unlistedObjects' in found);
});
