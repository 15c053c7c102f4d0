import { globSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { format } from 'oxfmt';
import { expect, it } from 'vitest';
import FORMAT from '../../.oxfmtrc.json' with { type: 'json' };
import { LAYER_TYPES_FILE, layerTypes } from '../../scripts/packages/layer-types.ts';
import { API_LAYERS } from '../support/api-layers.ts';
import { errorsPage } from './reference-pages/errors-page.ts';
import { apiTables, commandLineTables, withTables } from './reference-pages/generated-tables.ts';
import { gitlabJobsPage } from './reference-pages/gitlab-jobs-page.ts';
import { limitsPage } from './reference-pages/limits-page.ts';
import { metricsPage, registeredMetrics } from './reference-pages/metrics-page.ts';
import { pythonTypes } from './reference-pages/python-types.ts';
import { javaScriptTables, pythonTables } from './reference-pages/signatures.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string): Promise<string> => readFile(join(ROOT, path), 'utf8');

/** `scripts/reference-pages` runs this file with `--update`, which writes the pages. */
it.each([
  ['api.md', async () => withTables(await read('docs/reference/api.md'), apiTables())],
  ['client.md', async () => withTables(await read('docs/reference/client.md'), javaScriptTables())],
  ['command-line.md', async () => withTables(await read('docs/reference/command-line.md'), commandLineTables())],
  ['errors.md', errorsPage],
  ['gitlab-jobs.md', gitlabJobsPage],
  ['limits.md', async () => limitsPage(await read('src/base/limits.ts'))],
  ['metrics.md', metricsPage],
  ['python.md', async () => withTables(await read('docs/reference/python.md'), pythonTables())],
])('docs/%s is up to date; otherwise run scripts/reference-pages', async (name, makePage) => {
  const path = join(ROOT, 'docs/reference', name);
  const { code } = await format(path, await makePage(), FORMAT);
  await expect(code).toMatchFileSnapshot(path);
});

it('the types of the Python client are up to date; otherwise run scripts/reference-pages', async () => {
  await expect(pythonTypes()).toMatchFileSnapshot(join(ROOT, 'clients/python/quorate/types.py'));
});

it("the clients' types of the layers are up to date; otherwise run scripts/reference-pages", async () => {
  const { code } = await format(LAYER_TYPES_FILE, await layerTypes(API_LAYERS), FORMAT);
  await expect(code).toMatchFileSnapshot(LAYER_TYPES_FILE);
});

it('the metrics page has every metric that the sources name', async () => {
  // The plugins of test frameworks have such names too.
  const files = globSync('{node,layers}/**/*.ts', { cwd: ROOT, exclude: ['layers/test-runs/run/frameworks/**'] });
  const sources = files.map((file) => readFile(join(ROOT, file), 'utf8'));
  const named = (await Promise.all(sources)).flatMap((text) => text.match(/(?<=')quorate_\w+(?=')/g) ?? []);
  const scripts = globSync('{node,layers}/**/*.sh', { cwd: ROOT }).map((file) => readFile(join(ROOT, file), 'utf8'));
  const shellFunctions = (await Promise.all(scripts)).flatMap((text) => text.match(/^quorate_\w+(?=\(\))/gm) ?? []);
  const metrics = new Set(named).difference(new Set(shellFunctions));
  expect(registeredMetrics().map(({ name }) => name)).toEqual([...metrics].toSorted());
});
