import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { ConsoleFiles } from '../../../../../node/server/http/routes/console-files.ts';
import { makeMutant } from '../../../../support/mutant.ts';

const PARTS = [
  'scripts/bundle-console.ts',
  'scripts/bundle-manual.ts',
  'scripts/read-manual.ts',
  'console/routing/manual-path.ts',
  'docs/README.md',
  'package.json',
  'tsconfig.json',
  'console/tsconfig.json',
  'console/index.html',
  'console/icon.svg',
];

it('a checkout bundles its console again after a change, and reports a missing file', async () => {
  await using checkout = await makeMutant([], PARTS);
  const write = async (name: string, text: string): Promise<void> => {
    const path = join(checkout.folder, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text);
  };
  const files = new ConsoleFiles(checkout.folder);
  const read = async (path: string): Promise<string> => gunzipSync((await files.read(path))!).toString();
  const assetOf = async (text: string, name: string): Promise<string> =>
    read(`assets/${new RegExp(`${name}-[\\w-]+\\.\\w+`).exec(text)?.[0]}`);
  await write('src/word.ts', "export const word = 'first';");
  await write('console/a/style.css', 'second {}');
  await write('console/ui/style.css', 'first {}');
  await write('console/layout.ts', "postMessage('from the worker');");
  await write(
    'console/main.tsx',
    "import { word } from '../src/word.ts'; new Worker(new URL('./layout.ts', import.meta.url)).postMessage(word);",
  );
  const page = await read('index.html');
  expect(await assetOf(page, 'style')).toBe('first {}\nsecond {}');
  expect(await assetOf(await assetOf(page, 'main'), 'layout')).toContain('from the worker');
  expect(await files.read('index.html')).toBe(await files.read('index.html'));

  await write('src/word.ts', "import './missing.ts'; export const word = 'changed';");
  await expect(read('index.html')).rejects.toThrow('missing.ts');
  await write('src/missing.ts', '');
  expect(await assetOf(await read('index.html'), 'main')).toContain('changed');
});
