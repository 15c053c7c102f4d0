import { readFileSync } from 'node:fs';
import { copyFile, cp, mkdir, realpath, symlink, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { type OutputOptions, type Plugin, rolldown } from 'rolldown';
import { CONSOLE_BUNDLE } from '../node/server/http/routes/console-files.ts';
import { bundleConsole } from './bundle-console.ts';

/**
 * Bundles the program and its packages into a few files, which `scripts/quorate` starts in the same way as the sources.
 * A bundle starts with a third of the processor time, because Node neither strips types nor opens hundreds of files.
 * The files are CommonJS, because an `import` of a built-in module would also load all its lazily loaded parts.
 */

const ROOT = join(import.meta.dirname, '..');
const MODULES = 'lib/program';
/** The folders with builds of LevelDB for systems on which Quorate does not run. */
const OTHER_SYSTEMS = /\/prebuilds\/(?:android|win32)-[^/]+$/;
const OWN_SOURCES = /\.ts$/;
const REQUIRED_PACKAGE = /(?<=createRequire\(import\.meta\.url\)\(')[\w-]+(?=')/g;
const SEPARATE_FILE = /new URL\('([^']+\.ts)', import\.meta\.url\)/g;
const TEXT_FILE = /readFileSync\(\s*new URL\('([^']+)', import\.meta\.url\),\s*'utf8',?\s*\)/g;
/**
 * The modules that are bundled into one file together with their imports, because loading a further file costs more
 * than evaluating the code that a command leaves unused.
 */
const COMMAND_LINE = /\/node\/(?:program|cli\/commands\/jobs\/run)\.ts$/;
const LAYER_DECLARATION = /\/layers\/[\w-]+\/layer\.ts$/;
const OUTPUT: OutputOptions = {
  format: 'cjs',
  strict: true,
  exports: 'named',
  dynamicImportInCjs: false,
  // Node decodes a file faster if it has only ASCII, and keeps it in half the memory.
  charset: 'ascii',
  comments: { legal: true, annotation: false, jsdoc: false },
  codeSplitting: { groups: [{ name: 'command-line', test: COMMAND_LINE }] },
  // All files are in one folder, so that each finds the others under the same relative path.
  entryFileNames: '[name].js',
  chunkFileNames: '[name]-[hash].js',
};

/** Adds an entry point to the next bundle, and returns the name of the file that it will be written to. */
type AddEntry = (name: string, source: string) => string;

/** Writes the bundled program and its console into a folder, which must be empty or not yet exist. */
export async function bundleProgram(folder: string): Promise<void> {
  await bundleModules(folder);
  await writeFile(join(folder, MODULES, '..', CONSOLE_BUNDLE), JSON.stringify(await bundleConsole()));
}

/**
 * Writes the program without its console, in rounds: the threads and processes that one bundle starts are the entry
 * points of the next bundle. They share no files with the command line, because each thread or process keeps all source
 * text that it has loaded in memory.
 */
async function bundleModules(folder: string): Promise<void> {
  const modules = join(folder, MODULES);
  const entries = new Map([['main', 'node/main.ts']]);
  const addEntry: AddEntry = (name, source) => {
    entries.set(name, source);
    return `${name}.js`;
  };
  for (let bundled = 0; bundled < entries.size;) {
    const newEntries = [...entries].slice(bundled);
    const input = Object.fromEntries(newEntries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
    const plugins = [inlineTextFiles(), findEntries(addEntry), ...(bundled === 0 ? [] : [omitActions()])];
    bundled = entries.size;
    await using bundle = await rolldown({
      cwd: ROOT,
      input,
      platform: 'node',
      external: [
        // msgpackr works without this native package, which only makes it faster.
        'msgpackr-extract',
        // grpc-js needs this package only for channelz and ORCA, which this program does not serve.
        '@grpc/proto-loader',
        // ws works without these native packages, which only make it faster.
        'bufferutil',
        'utf-8-validate',
      ],
      checks: { ineffectiveDynamicImport: false },
      plugins,
    });
    await bundle.write({ ...OUTPUT, dir: modules });
  }
  await copyFiles(folder, modules);
}

/** Adds the files that are not bundled: the builds of LevelDB, a package.json and the start script. */
async function copyFiles(folder: string, modules: string): Promise<void> {
  const packages = join(ROOT, 'node_modules');
  await cp(join(packages, 'classic-level/prebuilds'), join(modules, 'prebuilds'), {
    recursive: true,
    filter: (path) => !OTHER_SYSTEMS.test(path),
  });
  // The surrounding package declares ES modules, but the bundled files are CommonJS.
  await writeFile(join(modules, 'package.json'), '{ "type": "commonjs" }\n');
  await mkdir(join(folder, 'scripts'), { recursive: true });
  await copyFile(join(ROOT, 'scripts/quorate'), join(folder, 'scripts/quorate'));
}

/** Replaces `readFileSync(new URL('./x', import.meta.url), 'utf8')` in a source by the text of that file. */
function inlineTextFiles(): Plugin {
  return {
    name: 'text-files',
    transform: {
      filter: { id: OWN_SOURCES, code: 'import.meta.url' },
      handler: (code, id) =>
        code.replaceAll(TEXT_FILE, (_call, path: string) =>
          JSON.stringify(readFileSync(resolve(dirname(id), path), 'utf8')),
        ),
    },
  };
}

/**
 * Returns a plugin that leaves out the actions of the layers' commands. Threads import the list of layers but run no
 * command, so their bundle needs no copy of the actions.
 */
function omitActions(): Plugin {
  return {
    name: 'no-actions',
    resolveId: {
      filter: { id: /^\.\/cli\// },
      handler: (id, importer, { kind }) =>
        kind === 'dynamic-import' && LAYER_DECLARATION.test(importer ?? '') ? { id, external: true } : null,
    },
  };
}

/**
 * Finds the files that a source starts as a thread or process, `new URL('./x.ts', import.meta.url)`, and the packages
 * that it loads only when it needs them, `createRequire(import.meta.url)('x')`.
 */
function findEntries(addEntry: AddEntry): Plugin {
  return {
    name: 'entries',
    transform: {
      filter: { id: OWN_SOURCES, code: 'import.meta.url' },
      handler: (code, id) =>
        code
          .replaceAll(REQUIRED_PACKAGE, (name) => `./${addEntry(`package-${name}`, name)}`)
          .replaceAll(SEPARATE_FILE, (_url, path: string) => {
            const source = resolve(dirname(id), path);
            const name = relative(ROOT, source)
              .replace(/^node\/|\.ts$/g, '')
              .replaceAll('/', '-');
            return `new URL('./${addEntry(name, source)}', import.meta.url)`;
          }),
    },
  };
}

if (import.meta.main) {
  const [, , folder, flag] = process.argv;
  if (folder === undefined || (flag !== undefined && flag !== '--no-console')) {
    throw new Error('usage: bundle-program.ts FOLDER [--no-console]');
  }
  if (flag === undefined) await bundleProgram(resolve(folder));
  else await bundleModules(resolve(folder));
  // The symlink makes the program start with the Node of this checkout.
  await symlink(await realpath(join(ROOT, 'node_modules')), join(folder, 'node_modules'));
}
