import { execFileSync } from 'node:child_process';
import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { VERSION } from '../../../../node/platform/version.ts';
import { installCommandLine } from '../../../../node/worker/files/job-command-line.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

it('installs only the program of a checkout, in place of an earlier one, and it runs anywhere', async () => {
  const temp = await makeTempFolder('install');
  onTestFinished(() => temp.remove());
  const folder = join(temp.path, 'first');
  const moved = join(temp.path, 'with a space');
  await mkdir(join(folder, 'quorate/earlier'), { recursive: true });
  await installCommandLine(folder);
  expect(await readdir(temp.path)).toEqual(['first']);
  const paths = await readdir(folder, { recursive: true });
  const others = paths.filter((path) => !/^quorate\/[0-9a-f]{16}(\/lib(\/program.*)?)?$/.test(path));
  expect(others.toSorted()).toEqual(['bin', 'bin/quorate', 'node', 'quorate']);
  await rename(folder, moved);
  expect(execFileSync(join(moved, 'bin/quorate'), ['--version'], { env: { PATH: '' }, encoding: 'utf8' })).toContain(
    VERSION,
  );
}, 120_000);
