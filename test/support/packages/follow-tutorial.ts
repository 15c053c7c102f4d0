import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { runShell } from '../command-line/run-shell.ts';
import { NodeProcess } from '../nodes/node-process.ts';
import { isAlive, processesOf } from '../processes.ts';
import { commandsOf, fencedBlocks } from '../shell-blocks.ts';
import { expectOutputsOfPage } from '../shown-output.ts';
import { waitUntil } from '../wait-until.ts';

/** Without the checkout and its Node. */
const PATH = '/usr/bin:/bin';
/** The one command that the reader types in the first terminal. */
const START = /^quorate dev (.*)$/m;
const ANY_PORTS = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

/** Runs the commands of docs/tutorial.md with an installed `program`, and checks what the page says about them. */
export async function followTutorial(program: string, folder: string): Promise<void> {
  const blocks = fencedBlocks('docs/tutorial.md');
  const script = commandsOf(blocks);
  const flags = START.exec(script)?.[1]?.split(' ') ?? expect.fail('the tutorial starts no node');
  await mkdir(join(folder, 'scripts'));
  await symlink(program, join(folder, 'scripts/quorate'));
  const place = { prefix: [], env: { PATH, HOME: folder }, socketPath: null };
  const node = new NodeProcess({ name: 'tutorial', folder, place });
  node.program = program;
  try {
    await node.start('dev', [...flags, ...ANY_PORTS]);
    const { http } = await node.requireFile();
    const typed = script.replace(START, '').replaceAll('127.0.0.1:8750', http);
    const { stdout, stderr, failed } = await runShell(typed, { folder, env: { PATH, QUORATE_URL: `http://${http}` } });
    expect(failed, stdout + stderr).toEqual([
      "quorate test --list 'ls tests/*.sh' -- sh {test}",
      'quorate pipeline run',
    ]);
    expectOutputsOfPage(blocks, stdout);
    await node.stop('SIGINT');
    await waitUntil('the machines of the pool to end', () => !processesOf(folder).some(isAlive) || null);
  } finally {
    node.destroy();
  }
}
