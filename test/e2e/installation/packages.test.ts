import { copyFile, mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { followTutorial } from '../../support/packages/follow-tutorial.ts';
import { run, usePackages } from './built-packages.ts';

const packages = usePackages('npm', 'client');

/**
 * Writes a project that already has the Node that `npm ci` has installed for this checkout: to unpack the same version
 * once more would take longer than everything else that npm does here.
 */
async function makeProject(folder: string): Promise<void> {
  const installed = dirname(dirname(process.execPath));
  const copy = join(folder, 'node');
  await mkdir(join(copy, 'bin'), { recursive: true });
  for (const file of ['package.json', 'bin/node']) await copyFile(join(installed, file), join(copy, file));
  const dependencies = { [basename(installed)]: 'file:node' };
  await writeFile(join(folder, 'package.json'), JSON.stringify({ private: true, type: 'module', dependencies }));
}

describe('the packages for npm', () => {
  let folder: string;

  beforeAll(async () => {
    folder = join(packages.folder(), 'project');
    await makeProject(folder);
    const archives = [await packages.find(/^quorate-[\d.]+tgz$/), await packages.find(/^quorate-client-/)];
    await run('npm', ['install', '--no-audit', '--no-fund', ...archives], { cwd: folder, env: packages.env() });
  });

  it('run a job where nothing else is installed', async () => {
    await packages.expectRunsJob(join(folder, 'node_modules/.bin/quorate'));
  });

  it('run the tutorial as written', needs('curl'), async () => {
    await followTutorial(
      join(folder, 'node_modules/.bin/quorate'),
      await mkdtemp(join(packages.folder(), 'tutorial-')),
    );
  });

  it.each(['quorate/client', 'quorate-client'])('have the client: %s', async (name) => {
    const script = `import { QuorateClient } from '${name}'; console.log(typeof QuorateClient)`;
    expect(
      (await run('node', ['--input-type=module', '-e', script], { cwd: folder, env: packages.env() })).stdout,
    ).toBe('function\n');
  });

  it.each(['quorate/files', 'quorate-client/files'])('have the part of the client for Node: %s', async (name) => {
    const script = `import { uploadFolder } from '${name}'; console.log(typeof uploadFolder)`;
    expect(
      (await run('node', ['--input-type=module', '-e', script], { cwd: folder, env: packages.env() })).stdout,
    ).toBe('function\n');
  });

  it('have the library for test schedulers', async () => {
    const args = [
      '--input-type=module',
      '-e',
      "import * as test from 'quorate/test'; console.log(test.Scheduler.name)",
    ];
    expect((await run(process.execPath, args, { cwd: folder, env: packages.env() })).stdout).toBe('Scheduler\n');
  });
});
