import { execFile } from 'node:child_process';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { bundleTestLibrary, CLIENT_FILES } from '../../../scripts/packages/libraries.ts';
import { checkTypes, readExamples } from '../../support/page-examples.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { packClient } from '../../support/packages/client-package.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const PAGE = join(ROOT, 'docs/reference/test-library.md');

const examples = (await readExamples(PAGE)).map((example, at) => ({ ...example, file: `example-${at}.mts` }));
const cluster = useSharedCluster({ size: 1 });
let folder: string;

beforeAll(async () => {
  folder = join(cluster().folder, 'test-library-program');
  const { unpacked } = packClient();
  const installed = join(folder, 'node_modules/quorate');
  for (const file of CLIENT_FILES) await cp(join(unpacked, file), join(installed, 'dist', file));
  await bundleTestLibrary(join(installed, 'dist'));
  await cp(join(ROOT, 'package.json'), join(installed, 'package.json'));
  for (const { file, code } of examples) await writeFile(join(folder, file), code);
});

describe('the page about quorate/test', () => {
  it('shows the output of each of its programs', async () => {
    expect(examples).toHaveLength((await readFile(PAGE, 'utf8')).split('```js\n').length - 1);
  });

  it('agrees with the types of the package', async () => {
    const files = examples.map(({ file }) => file);
    expect(await checkTypes(folder, files)).toBe('');
  });

  it.each(examples)('shows the real output below "$name"', async ({ file, output }) => {
    const { http } = await cluster().node(0).requireFile();
    const env = { QUORATE_URL: http, QUORATE_TOKEN: await cluster().adminToken() };
    expect((await run(process.execPath, [file], { cwd: folder, env })).stdout).toBe(output);
  });
});
