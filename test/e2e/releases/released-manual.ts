import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { type LibraryExample, libraryExamples, type ReleasedPage } from '../../releases/manual.ts';
import type { Release } from '../../releases/releases.ts';
import { testCommands } from '../../support/manual/page-commands.ts';
import { type Desk, useDesk } from '../../support/manual/use-desk.ts';
import { needs } from '../../support/needs/needs.ts';
import { PYTHON } from '../../support/needs/tools-folder.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { unpackRelease } from '../../support/nodes/other-versions.ts';
import { QUORATE } from '../../support/nodes/program.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const EXAMPLE_MS = 170_000;
const LIBRARY_SOURCES = { client: 'src/client/index.ts', files: 'node/client/files.ts', test: 'src/testing/index.ts' };

/** An example counts only if it passes with its own release, which this variable puts in the place of this version. */
const usesOwnRelease = process.env['TEST_OWN_RELEASE'] !== undefined;

/**
 * Declares the tests that run the examples of a release's manual with the node, the command line and the libraries of
 * this version: all programs in JavaScript and Python, and the commands of the given pages.
 */
export function testManual(release: Release, pages: readonly ReleasedPage[]): void {
  const install = async (folder: string) => (usesOwnRelease ? await unpackRelease(release.commit, folder) : QUORATE);
  const withSharedNode = pages.filter(({ reader }) => reader.nodeFlags === undefined);

  describe('with one node for all pages', () => {
    const desk = useDesk({ install });
    testCommands(withSharedNode, desk);
    testLibraryExamples(release, desk);
  });

  for (const page of pages) {
    const flags = page.reader.nodeFlags;
    if (flags !== undefined)
      describe('with a node of its own', () => testCommands([page], useDesk({ install, flags })));
  }
}

function testLibraryExamples(release: Release, desk: () => Desk): void {
  const programs = () => join(desk().folder, 'programs');
  beforeAll(() => installJavaScript(release, programs()));

  for (const example of libraryExamples(release)) {
    const { page, line, info, output } = example;
    const options = info === 'python' ? needs('pythonTools', 'pythonLibraries') : {};
    it.concurrent(`the program at ${page}:${line} prints what the page shows`, options, async () => {
      const { http } = await desk().node.requireFile();
      const cwd = await mkdtemp(join(programs(), 'example-'));
      const { command, file, env } = await prepare(release, example, cwd);
      await writeFile(join(cwd, file), example.text);
      const environment = cleanEnvironment({ ...env, QUORATE_URL: `http://${http}` });
      const { stdout } = await run(command, [file], { cwd, env: environment, timeout: EXAMPLE_MS });
      expect(stdout).toBe(output);
    });
  }
}

interface Interpreter {
  readonly command: string;
  /** The name that the program must have. */
  readonly file: string;
  readonly env: Readonly<Record<string, string>>;
}

async function prepare(release: Release, { info }: LibraryExample, folder: string): Promise<Interpreter> {
  if (info === 'js') return { command: process.execPath, file: 'example.mjs', env: {} };
  const env = { PYTHONPATH: await installPython(release, `${folder}-library`), PYTHONDONTWRITEBYTECODE: '1' };
  return { command: PYTHON, file: 'example.py', env };
}

/** Creates a package `quorate` whose modules export the sources, which saves the time for bundling them. */
async function installJavaScript(release: Release, project: string): Promise<void> {
  const folder = join(project, 'node_modules/quorate');
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'package.json'), JSON.stringify({ exports: { './*': './*.mjs' } }));
  for (const [name, source] of Object.entries(LIBRARY_SOURCES)) {
    const module = usesOwnRelease ? join(surfaceOf(release), `${name}.js`) : join(ROOT, source);
    await writeFile(join(folder, `${name}.mjs`), `export * from '${pathToFileURL(module).href}';\n`);
  }
}

/** @returns the folder that contains the package */
async function installPython(release: Release, folder: string): Promise<string> {
  if (!usesOwnRelease) return join(ROOT, 'clients/python');
  await mkdir(folder);
  await run('tar', ['-xzf', join(surfaceOf(release), 'python.tar.gz'), '-C', folder]);
  return folder;
}

function surfaceOf({ commit }: Release): string {
  return join(ROOT, 'test/releases', commit, 'surface');
}
