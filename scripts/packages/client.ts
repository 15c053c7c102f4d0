import { copyFile, mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { bundleClient, CLIENT_FILES } from './libraries.ts';
import { npmPack } from './npm-pack.ts';

const ROOT = join(import.meta.dirname, '../..');
const PAGE = 'docs/reference/client.md';
/** The versions of Node that the client supports. It uses `AbortSignal.any`, which came with 20.3. */
const ENGINES = { node: '>=20.3' };
const CLIENT = { types: './client.d.ts', default: './client.js' };
const FILES = { types: './files.d.ts', default: './files.js' };

/**
 * Builds the package of the client alone.
 *
 * @param bundled the folder with `CLIENT_FILES`
 * @param work an empty folder
 * @returns the path of the package
 */
export async function buildClient(name: string, bundled: string, work: string, destination: string): Promise<string> {
  for (const file of CLIENT_FILES) await copyFile(join(bundled, file), join(work, file));
  await writeManifest(name, work);
  await copyFile(join(ROOT, 'LICENSE'), join(work, 'LICENSE'));
  await writeFile(join(work, 'README.md'), withoutLinks(await readFile(join(ROOT, PAGE), 'utf8')));
  return npmPack(work, destination);
}

/** Replaces each link to a page of the manual with its path in the repository, since the package has no other page. */
function withoutLinks(page: string): string {
  return page.replaceAll(
    /\[([^\]]+)\]\(([\w./-]+\.md)(?:#[\w-]+)?\)/g,
    (_link, text: string, path: string) => `${text} (\`${join(dirname(PAGE), path)}\`)`,
  );
}

async function writeManifest(name: string, folder: string): Promise<void> {
  const { version, license } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  const manifest = {
    name,
    version,
    description: 'The client of Quorate, a job API on a peer-to-peer cluster, for Node and browsers.',
    license,
    type: 'module',
    exports: { '.': CLIENT, './client': CLIENT, './files': FILES, './package.json': './package.json' },
    sideEffects: false,
    engines: ENGINES,
  };
  await writeFile(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

interface Manifest {
  readonly version: string;
  readonly license: string;
}

// scripts/pack-client runs this file as a program.
if (import.meta.main) {
  const [, , name, destination] = process.argv;
  if (name === undefined || destination === undefined) throw new Error('usage: client.ts NAME FOLDER');
  await using temp = await mkdtempDisposable(join(tmpdir(), 'quorate-client-'));
  const bundled = join(temp.path, 'bundled');
  const work = join(temp.path, 'package');
  await bundleClient(bundled);
  await mkdir(work);
  await mkdir(destination, { recursive: true });
  console.log(await buildClient(name, bundled, work, destination));
}
