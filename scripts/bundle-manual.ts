import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Plugin, PluginContext } from 'rolldown';
import { chaptersOf, readManual, sectionsOf } from './read-manual.ts';

const ROOT = join(import.meta.dirname, '..');
const MAIN_MODULE = join(ROOT, 'console/manual/bundled-manual.ts');
const GENERATED = 'generated:';

/**
 * Returns a plugin that fills `bundled-manual.ts` with the manual. Each page, and the text for the search, is a further
 * module, so that a browser loads only what it shows.
 */
export function bundleManual(): Plugin {
  let modules: ReadonlyMap<string, string> | undefined;
  return {
    name: 'manual',
    resolveId: (id) => (id.startsWith(GENERATED) ? id : null),
    load(id) {
      if (id === MAIN_MODULE) modules = generateModules(this);
      return modules?.get(id);
    },
  };
}

/** Returns the code of each module by its id. */
function generateModules(bundler: PluginContext): ReadonlyMap<string, string> {
  const pages = readManual((file) => {
    const source = readFileSync(join(ROOT, file));
    return `/ui/${bundler.getFileName(bundler.emitFile({ type: 'asset', name: basename(file), source }))}`;
  });
  const modules = new Map<string, string>();
  const addLoader = (name: string, value: unknown): string => {
    const id = `${GENERATED}/manual-${name.replaceAll('/', '-')}`;
    modules.set(id, `export default JSON.parse(${JSON.stringify(JSON.stringify(value))});`);
    return `async () => (await import(${JSON.stringify(id)})).default`;
  };
  const loaders = pages.map(({ path, body }) => `[${JSON.stringify(path)}, ${addLoader(`page-${path}`, body)}]`);
  const fields = [
    `chapters: ${JSON.stringify(chaptersOf(pages))}`,
    `pages: new Map([${loaders.join()}])`,
    `loadSections: ${addLoader('sections', pages.flatMap(sectionsOf))}`,
  ];
  return modules.set(MAIN_MODULE, `export const MANUAL = { ${fields.join()} };`);
}
