import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { expandTypes } from './client-types.ts';

/** Builds each library from its sources: one module and one file of declarations, without dependencies. */

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');

interface Library {
  readonly name: string;
  /** Its folder in `src/`. */
  readonly source: string;
  /** Changes the declarations that the compiler has written, before they are bundled. */
  readonly editTypes?: (folder: string) => Promise<void>;
}

/** Writes `client.js` and `client.d.ts`. */
export function bundleClient(folder: string): Promise<void> {
  return bundleLibrary({ name: 'client', source: 'client', editTypes: expandTypes }, folder);
}

/** Writes `test.js` and `test.d.ts`. */
export function bundleTestLibrary(folder: string): Promise<void> {
  return bundleLibrary({ name: 'test', source: 'testing' }, folder);
}

async function bundleLibrary(library: Library, folder: string): Promise<void> {
  await bundleModule(library, join(folder, `${library.name}.js`));
  await using declarations = await mkdtempDisposable(join(tmpdir(), 'quorate-declarations-'));
  await bundleDeclarations(library, declarations.path, join(folder, `${library.name}.d.ts`));
}

async function bundleModule({ source }: Library, file: string): Promise<void> {
  await using bundle = await rolldown({ input: join(ROOT, `src/${source}/index.ts`), platform: 'neutral' });
  await bundle.write({ file, format: 'es' });
}

/**
 * The compiler writes a file for each source that is reached; of these the bundle keeps what is exported. It does not
 * check the types again, and one thread needs half of the processor time.
 */
async function bundleDeclarations({ source, editTypes }: Library, folder: string, file: string): Promise<void> {
  const flags =
    '--ignoreConfig --noCheck --singleThreaded --declaration --emitDeclarationOnly --allowImportingTsExtensions --strict --exactOptionalPropertyTypes --skipLibCheck --target esnext --module nodenext --types node';
  await run(
    join(ROOT, 'node_modules/.bin/tsc'),
    [...flags.split(' '), '--rootDir', 'src', '--outDir', folder, `src/${source}/index.ts`],
    { cwd: ROOT },
  );
  await editTypes?.(folder);
  await using bundle = await rolldown({
    input: join(folder, source, 'index.d.ts'),
    platform: 'neutral',
    external: /^[^./]/,
    treeshake: { moduleSideEffects: false },
    plugins: [dts({ dtsOnly: true, generator: 'oxc', tsconfig: false, cwd: folder })],
  });
  await bundle.write({ file, format: 'es' });
}
