import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { ApiLayer } from '../../src/api/layer.ts';
import { namedSchemas, plainTypes } from './plain-types.ts';

const ROOT = join(import.meta.dirname, '../..');
export const LAYER_TYPES_FILE = join(ROOT, 'src/api/views/generated-layer-types.ts');

const HEADER = `// scripts/reference-pages generates this file from the schemas in the api folders of the layers. The clients speak the
// whole API with these types, and import no layer.`;

/** Returns the text of `LAYER_TYPES_FILE`: the layers' views and endpoints, which refer to the core's types by name. */
export async function layerTypes(layers: readonly ApiLayer[]): Promise<string> {
  const ofCore = await namedSchemas(readModules('src/{api,jobs}/**/*.ts'));
  const ofLayers = await namedSchemas(readModules('layers/*/api/*.ts'));
  const { declarations, endpoints } = plainTypes(
    new Map([...ofCore, ...ofLayers]),
    // The endpoints are sorted, because Node and the test runner list the exports of a module in different orders.
    layers.flatMap((layer) => layer.endpoints.toSorted((a, b) => (a.name < b.name ? -1 : 1))),
  );
  const text = [
    ...ofLayers.keys().map((name) => declarations.get(name)),
    `/** What each endpoint of a layer accepts and answers, by \`METHOD PATH\`. */\nexport interface LayerEndpoints ${endpoints}`,
  ].join('\n\n');
  // A type of the core is imported only if the text mentions it outside of comments.
  const words = new Set(text.replaceAll(/\/\*\*[^]*?\*\//g, '').match(/\w+/g));
  const used = [...ofCore].filter(([name]) => words.has(name));
  const imports = Map.groupBy(used, ([, { source }]) => source)
    .entries()
    .map(([file, types]) => `import type { ${types.map(([name]) => name).join(', ')} } from '${importPath(file)}';`);
  return [HEADER, [...imports].join('\n'), text].join('\n\n');
}

/** Returns the text of each file that matches the pattern, by its absolute path. */
function readModules(pattern: string): ReadonlyMap<string, string> {
  const sources = globSync(pattern, { cwd: ROOT }).map((path) => join(ROOT, path));
  return new Map(sources.toSorted().map((source) => [source, readFileSync(source, 'utf8')]));
}

function importPath(file: string): string {
  return relative(dirname(LAYER_TYPES_FILE), file).replace(/^(?!\.)/, './');
}
