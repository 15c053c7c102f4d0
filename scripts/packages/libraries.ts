import { execFile } from 'node:child_process';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Plugin, rolldown } from 'rolldown';
import { isolatedDeclarationSync } from 'rolldown/experimental';
import { dts } from 'rolldown-plugin-dts';
import { expandTypes } from './client-types.ts';

/** Builds each library from its sources: one module and one file of declarations, without dependencies. */

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');

interface Library {
  readonly name: string;
  /** The folder that contains the library's `index.ts`. */
  readonly source: string;
  /** Changes the declarations that the compiler has written, before they are bundled. */
  readonly editTypes?: (folder: string) => Promise<void>;
}

export const CLIENT_FILES = ['client.js', 'client.d.ts', 'files.js', 'files.d.ts'];

/** Bundles the client, and writes the files that `CLIENT_FILES` lists into a folder. */
export async function bundleClient(folder: string): Promise<void> {
  await bundleLibrary({ name: 'client', source: 'src/client', editTypes: expandTypes }, folder);
  await bundleFiles(folder);
}

/** Bundles the part of the client that only Node can load. Its declarations import those of the client beside it. */
async function bundleFiles(folder: string): Promise<void> {
  const input = join(ROOT, 'node/client/files.ts');
  const transform = { target: 'node20' };
  await using bundle = await rolldown({ input, platform: 'node', transform, plugins: [withoutBlake3()] });
  const license = await readFile(join(ROOT, 'node_modules/ignore/LICENSE-MIT'), 'utf8');
  const banner = `/*! This file contains parts of @bufbuild/protobuf (Apache-2.0 and BSD-3-Clause), and ignore:\n\n${license}*/`;
  await bundle.write({ file: join(folder, 'files.js'), format: 'es', codeSplitting: false, banner });
  const { code, errors } = isolatedDeclarationSync(input, await readFile(input, 'utf8'));
  if (errors.length > 0) throw new Error(`cannot declare the types of ${input}: ${errors[0]?.message}`);
  await writeFile(join(folder, 'files.d.ts'), code.replace('../../src/client/index.ts', './client.js'));
}

/** Returns a plugin that replaces the package for BLAKE3 with a stub. Uploads use SHA-256, so they never need it. */
function withoutBlake3(): Plugin {
  const id = '\0hash-wasm';
  return {
    name: 'without-blake3',
    resolveId: (source) => (source === 'hash-wasm' ? id : null),
    load: (source) => (source === id ? 'export const createBLAKE3 = undefined;' : null),
  };
}

/** Bundles the library `quorate/test`, and writes `test.js` and `test.d.ts` into a folder. */
export function bundleTestLibrary(folder: string): Promise<void> {
  return bundleLibrary({ name: 'test', source: 'src/testing' }, folder);
}

async function bundleLibrary(library: Library, folder: string): Promise<void> {
  await bundleModule(library, join(folder, `${library.name}.js`));
  await using declarations = await mkdtempDisposable(join(tmpdir(), 'quorate-declarations-'));
  await bundleDeclarations(library, declarations.path, join(folder, `${library.name}.d.ts`));
}

async function bundleModule({ source }: Library, file: string): Promise<void> {
  await using bundle = await rolldown({ input: join(ROOT, source, 'index.ts'), platform: 'neutral' });
  await bundle.write({ file, format: 'es' });
}

/**
 * Writes the declarations of a library as one file. The compiler writes a file into `folder` for each source that the
 * library reaches, and the bundle keeps what the library exports. The compiler does not check the types again, and runs
 * in one thread, which halves its processor time.
 */
async function bundleDeclarations({ source, editTypes }: Library, folder: string, file: string): Promise<void> {
  const flags =
    '--ignoreConfig --noCheck --singleThreaded --declaration --emitDeclarationOnly --allowImportingTsExtensions --strict --exactOptionalPropertyTypes --skipLibCheck --target esnext --module nodenext --types node';
  await run(
    join(ROOT, 'node_modules/.bin/tsc'),
    [...flags.split(' '), '--rootDir', '.', '--outDir', folder, `${source}/index.ts`],
    { cwd: ROOT },
  );
  await editTypes?.(join(folder, 'src'));
  await using bundle = await rolldown({
    input: join(folder, source, 'index.d.ts'),
    platform: 'neutral',
    external: /^[^./]/,
    treeshake: { moduleSideEffects: false },
    plugins: [dts({ dtsOnly: true, generator: 'oxc', tsconfig: false, cwd: folder })],
  });
  await bundle.write({ file, format: 'es' });
}
