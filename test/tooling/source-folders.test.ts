import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import { expect, it } from 'vitest';

const SOURCES = join(import.meta.dirname, '../../src');

/** Each folder of `src` imports only folders that stand before it, so that a part can be read without what uses it. */
const ORDER = [
  'base',
  'async',
  'testing',
  'cas',
  'resources',
  'secrets',
  'identities',
  'invocations',
  'names',
  'images',
  'audit',
  'jobs',
  'projects',
  'matching',
  'queue',
  'schedules',
  'gitlab',
  'state',
  'scheduling',
  'api',
  'client',
];

it('folders of src import in one direction', async () => {
  const found: string[] = [];
  for (const file of await readdir(SOURCES, { recursive: true })) {
    if (!file.endsWith('.ts')) continue;
    const text = await readFile(join(SOURCES, file), 'utf8');
    for (const [, target] of text.matchAll(/(?:from|import\()\s*'(\.[^']+)'/g)) {
      const [importer, imported] = [file, normalize(join(dirname(file), target!))].map(placeOf);
      if (imported! > importer!) found.push(`${file} imports ${target}`);
    }
  }
  expect(found).toEqual([]);
});

/** Files that are in no folder come before all folders. */
function placeOf(file: string): number {
  if (!file.includes('/')) return -1;
  const place = ORDER.indexOf(file.slice(0, file.indexOf('/')));
  expect(place, `${file} is in a folder that has no place in the order`).not.toBe(-1);
  return place;
}
