import { readFileSync } from 'node:fs';
import { copyFile, cp, mkdir, realpath, symlink, writeFile } from 'node:fs/promises';
import http from 'node:http';
import { dirname, join, relative, resolve } from 'node:path';
import { rolldown, type Plugin } from 'rolldown';
import { CONSOLE_BUNDLE } from '../node/server/http/console/console-files.ts';
import { bundleConsole } from './bundle-console.ts';

/**
 * Bundles the program and its packages into a few files, which `scripts/quorate` starts as it starts the sources. A
 * bundle starts with a third of the processor time, because Node neither removes types nor opens hundreds of files.
 */

const ROOT = join(import.meta.dirname, '..');
const MODULES = 'lib/program';
/** LevelDB comes compiled for these, too, where Quorate does not run. */
const OTHER_SYSTEMS = /\/prebuilds\/(?:android|win32)-[^/]+$/;
const REQUIRED_PACKAGE = /createRequire\(import\.meta\.url\)\((?='[\w-]+')/g;
const SEPARATE_FILE = /new URL\('([^']+\.ts)', import\.meta\.url\)/g;
const TEXT_FILE = /readFileSync\(\s*new URL\('([^']+)', import\.meta\.url\),\s*'utf8',?\s*\)/g;

/** @param folder must not exist or be empty */
export async function bundleProgram(folder: string): Promise<void> {
  await bundleModules(folder);
  await writeFile(join(folder, MODULES, '..', CONSOLE_BUNDLE), JSON.stringify(await bundleConsole()));
}

async function bundleModules(folder: string): Promise<void> {
  const modules = join(folder, MODULES);
  await using bundle = await rolldown({
    cwd: ROOT,
    input: { main: 'node/main.ts' },
    platform: 'node',
    external: [
      // Optional and native: msgpackr is faster with it.
      'msgpackr-extract',
      // Used by grpc-js only for services that this program does not have: channelz and ORCA.
      '@grpc/proto-loader',
      // Optional and native: ws is faster with them.
      'bufferutil',
      'utf-8-validate',
    ],
    plugins: [inlineTextFiles(), bundleSeparateFiles(), bundleRequiredPackages(), importHttpWithoutFetch()],
  });
  await bundle.write({
    dir: modules,
    format: 'es',
    // Node decodes a file faster if it has only ASCII, and keeps it in half the memory.
    charset: 'ascii',
    comments: { legal: true, annotation: false, jsdoc: false },
    // Packages in the older module format find their files by it.
    banner: 'var __dirname = import.meta.dirname;',
    // All files lie in one folder, so that each finds the others under the same relative path.
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  });
  await copyFiles(folder, modules);
}

async function copyFiles(folder: string, modules: string): Promise<void> {
  const packages = join(ROOT, 'node_modules');
  await cp(join(packages, 'classic-level/prebuilds'), join(modules, 'prebuilds'), {
    recursive: true,
    filter: (path) => !OTHER_SYSTEMS.test(path),
  });
  // Without it, Node would parse each file once more to find out that it is a module.
  await writeFile(join(modules, 'package.json'), '{ "type": "module" }\n');
  await mkdir(join(folder, 'scripts'), { recursive: true });
  await copyFile(join(ROOT, 'scripts/quorate'), join(folder, 'scripts/quorate'));
}

/** Replaces `readFileSync(new URL('./x', import.meta.url), 'utf8')` in a source by the text of that file. */
function inlineTextFiles(): Plugin {
  return {
    name: 'text-files',
    transform(code, id) {
      if (!id.endsWith('.ts')) return null;
      return code.replaceAll(TEXT_FILE, (_call, path: string) =>
        JSON.stringify(readFileSync(resolve(dirname(id), path), 'utf8')),
      );
    },
  };
}

/** Each file that a source starts as a thread or process, `new URL('./x.ts', import.meta.url)`, gets a bundle. */
function bundleSeparateFiles(): Plugin {
  return {
    name: 'separate-files',
    transform(code, id) {
      if (id.includes('node_modules') || !id.endsWith('.ts')) return null;
      return code.replaceAll(SEPARATE_FILE, (_url, path: string) => {
        const source = resolve(dirname(id), path);
        const fileName = relative(join(ROOT, 'node'), source).replaceAll('/', '-').replace(/ts$/, 'js');
        this.emitFile({ type: 'chunk', id: source, fileName });
        return `new URL('./${fileName}', import.meta.url)`;
      });
    },
  };
}

/** A package that a source loads only when it needs it is part of the bundle, and is still evaluated only then. */
function bundleRequiredPackages(): Plugin {
  return {
    name: 'required-packages',
    transform: (code, id) => (id.includes('node_modules') ? null : code.replaceAll(REQUIRED_PACKAGE, 'require(')),
  };
}

/**
 * An `import` of `node:http` reads all exports. One of them has a getter that loads Node's client for `fetch`, which
 * would take a tenth of the processor time that a node needs to start. So the exports with getters are left out.
 */
function importHttpWithoutFetch(): Plugin {
  const exported = Object.entries(Object.getOwnPropertyDescriptors(http));
  const names = exported.flatMap(([name, { get }]) => (get === undefined ? [name] : []));
  const code = `const http = process.getBuiltinModule('node:http');
export default http;
export const { ${names.join(', ')} } = http;`;
  return {
    name: 'import-http-without-fetch',
    resolveId: (id, importer, { kind }) =>
      id === 'node:http' && importer !== undefined && kind !== 'require-call' ? '\0http' : null,
    load: (id) => (id === '\0http' ? code : null),
  };
}

if (import.meta.main) {
  const [, , folder, flag] = process.argv;
  if (folder === undefined || (flag !== undefined && flag !== '--no-console')) {
    throw new Error('usage: bundle-program.ts FOLDER [--no-console]');
  }
  await (flag === undefined ? bundleProgram : bundleModules)(resolve(folder));
  // The program is started with the Node of this checkout.
  await symlink(await realpath(join(ROOT, 'node_modules')), join(folder, 'node_modules'));
}
