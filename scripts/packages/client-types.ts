import { readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { CORE_ENDPOINTS } from '../../src/api/endpoints/table.ts';
import { DERIVED_TYPE, namedSchemas, plainTypes } from './plain-types.ts';

const SOURCES = join(import.meta.dirname, '../../src');
const PLAIN = 'api/plain-types';

/**
 * Replaces the types that derive from zod schemas with plain types, so that the client package has no dependencies.
 * @param folder the folder with the declarations that the compiler has written, laid out like the sources
 */
export async function expandTypes(folder: string): Promise<void> {
  const paths = (await readdir(folder, { recursive: true })).filter((path) => /^(?:api|jobs)\/.*\.d\.ts$/.test(path));
  const modules = new Map<string, string>();
  for (const path of paths) {
    const text = await readFile(join(folder, path), 'utf8');
    modules.set(join(SOURCES, path.replace('.d.ts', '.ts')), text);
    const plain = relative(dirname(path), PLAIN);
    const changed = text.replaceAll(
      DERIVED_TYPE,
      (_, _comment, name: string) => `import type { ${name} } from './${plain}.ts';\nexport type { ${name} };`,
    );
    if (changed !== text) await writeFile(join(folder, path), changed);
  }
  const { declarations, endpoints } = plainTypes(await namedSchemas(modules), CORE_ENDPOINTS);
  const types = [...declarations.values(), `export interface CoreEndpoints ${endpoints}`];
  await writeFile(join(folder, `${PLAIN}.d.ts`), types.join('\n'));
}
