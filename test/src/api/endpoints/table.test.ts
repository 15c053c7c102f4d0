import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ENDPOINTS } from '../../../../src/api/endpoints/table.ts';

const FOLDER = join(import.meta.dirname, '../../../../src/api/endpoints');

it('lists the endpoints of every file in src/api/endpoints', async () => {
  const files = await Promise.all((await readdir(FOLDER)).map((file) => readFile(join(FOLDER, file), 'utf8')));
  const defined = files.flatMap((text) => [...text.matchAll(/^export const \w+ = endpoint\(/gm)]);
  expect(ENDPOINTS).toHaveLength(defined.length);
});
