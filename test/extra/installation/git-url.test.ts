import { execFile } from 'node:child_process';
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { cleanEnvironment, NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
/** npm installs all packages twice and builds the bundle. */
const TIMEOUT_MS = 20 * 60_000;

// npm clones the repository, so this tests the last commit and not the working tree.
it("the manual's command for a git URL installs a program that runs jobs", { timeout: TIMEOUT_MS }, async () => {
  const temp = await makeTempFolder('git-url');
  onTestFinished(() => temp.remove());
  const prefix = join(temp.path, 'prefix');
  const manual = await readFile(join(ROOT, 'docs/operations/installing.md'), 'utf8');
  const [, flags] = /^npm (install .*) git\+URL$/m.exec(manual) ?? [];
  if (flags === undefined) expect.fail('the manual has no command for a git URL');

  const args = [...flags.split(' '), '--prefix', prefix, '--prefer-offline', `git+${pathToFileURL(ROOT).href}`];
  await run('npm', args, { cwd: temp.path });
  expect((await lstat(join(prefix, 'lib/node_modules/quorate'))).isDirectory()).toBe(true);

  const program = join(prefix, 'bin/quorate');
  const node = new NodeProcess({ name: 'installed', folder: join(temp.path, 'node') });
  onTestFinished(() => node.destroy());
  node.program = program;
  await node.start('dev', ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
  const env = cleanEnvironment({ QUORATE_URL: `http://${(await node.requireFile()).http}` });
  expect((await run(program, ['run', '--', 'echo', 'hi'], { env })).stdout).toBe('hi\n');
});
