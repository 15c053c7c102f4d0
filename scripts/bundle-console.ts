import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { type OutputAsset, type OutputChunk, type Plugin, rolldown } from 'rolldown';
import type { ConsoleBundle } from '../node/server/http/routes/console-files.ts';
import { bundleManual } from './bundle-manual.ts';

/** Bundles the web console for browsers. When this file is run as a program, it prints the bundle as JSON. */

const ROOT = join(import.meta.dirname, '..');
const SOURCES = join(ROOT, 'console');
const HASH_DIGITS = 8;
const WORKER_FILE = /new URL\('([^']+\.ts)', import\.meta\.url\)/g;
/**
 * The shared components, which nearly every page needs. They are bundled as one file, so that they arrive with the
 * console's frame instead of in a further round trip.
 */
const COMPONENTS = /\/console\/ui\//;
const PACKAGE_STYLE = /^@import '([^']+)';$/gm;

/** Returns the files of the console by name, each compressed with gzip and encoded in base64. */
export async function bundleConsole(): Promise<ConsoleBundle> {
  const output = await bundleScripts();
  const chunks = output.filter((file) => file.type === 'chunk');
  const images = output
    .filter((file) => file.type === 'asset')
    .map(({ fileName, source }) => ({ fileName, code: source }));
  const main = chunks.find(({ name, isEntry }) => isEntry && name === 'main');
  if (main === undefined) throw new Error('the bundle of the console has no main file');
  const style = hashedAsset('style', 'css', readStyles());
  const icon = hashedAsset('icon', 'svg', readFileSync(join(SOURCES, 'icon.svg'), 'utf8'));
  const head = [
    `<link rel="icon" type="image/svg+xml" href="/ui/${icon.fileName}" />`,
    `<link rel="stylesheet" href="/ui/${style.fileName}" />`,
    `<script type="module" src="/ui/${main.fileName}"></script>`,
    ...[...importsOf(main, chunks)].map((name) => `<link rel="modulepreload" href="/ui/${name}" />`),
  ];
  const page = readFileSync(join(SOURCES, 'index.html'), 'utf8').replace('</head>', `${head.join('\n')}\n</head>`);
  const files = [{ fileName: 'index.html', code: page }, style, icon, ...chunks, ...images];
  return Object.fromEntries(
    files.map(({ fileName, code }) => [fileName, gzipSync(code, { level: 9 }).toString('base64')]),
  );
}

async function bundleScripts(): Promise<readonly (OutputChunk | OutputAsset)[]> {
  await using bundle = await rolldown({
    cwd: ROOT,
    input: { main: 'console/main.tsx' },
    platform: 'browser',
    tsconfig: 'console/tsconfig.json',
    plugins: [bundleWorkers(), bundleManual()],
    // An import that is not found would otherwise fail only in the browser.
    onLog: (level, log, report) => report(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log),
  });
  const { output } = await bundle.generate({
    format: 'es',
    minify: true,
    codeSplitting: { groups: [{ name: 'components', test: COMPONENTS }] },
    comments: { legal: true, annotation: false, jsdoc: false },
    entryFileNames: 'assets/[name]-[hash].js',
    chunkFileNames: 'assets/[name]-[hash].js',
  });
  return output;
}

/**
 * Returns a plugin that bundles each file that a source starts as a web worker: `new URL('./x.ts', import.meta.url)`.
 */
function bundleWorkers(): Plugin {
  return {
    name: 'web-workers',
    transform(code, id) {
      if (!id.startsWith(SOURCES)) return null;
      return code.replaceAll(WORKER_FILE, (_url, path: string) => {
        const reference = this.emitFile({ type: 'chunk', id: resolve(dirname(id), path) });
        return `new URL(import.meta.ROLLUP_FILE_URL_${reference})`;
      });
    },
  };
}

/** Returns the files that a chunk imports directly or indirectly, so that the browser can request them all at once. */
function importsOf(main: OutputChunk, chunks: readonly OutputChunk[]): ReadonlySet<string> {
  const names = new Set(main.imports);
  // Iterating a Set also visits the names that the loop adds, so this finds the indirect imports too.
  for (const name of names) {
    const chunk = chunks.find(({ fileName }) => fileName === name);
    for (const imported of chunk?.imports ?? []) names.add(imported);
  }
  return names;
}

/**
 * Returns all style sheets as one text. The styles of `ui/` come first, so that the others override them. Each rule
 * `@import 'PACKAGE/FILE';` is replaced with that file.
 */
function readStyles(): string {
  const paths = new Set(['ui/style.css', ...globSync('**/style.css', { cwd: SOURCES }).toSorted()]);
  return [...paths]
    .map((path) => readFileSync(join(SOURCES, path), 'utf8'))
    .join('\n')
    .replaceAll(PACKAGE_STYLE, (_rule, path: string) => readFileSync(join(ROOT, 'node_modules', path), 'utf8'));
}

/** Returns a file whose name contains a hash of its content. */
function hashedAsset(name: string, extension: string, code: string): { fileName: string; code: string } {
  const hash = createHash('sha256').update(code).digest('hex').slice(0, HASH_DIGITS);
  return { fileName: `assets/${name}-${hash}.${extension}`, code };
}

if (import.meta.main) process.stdout.write(JSON.stringify(await bundleConsole()));
