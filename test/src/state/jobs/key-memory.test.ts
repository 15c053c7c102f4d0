import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

async function inHeap(kind: 'job' | 'batch', kept: 'keys' | 'replica'): Promise<unknown> {
  const program = join(import.meta.dirname, 'retained-commands.ts');
  return JSON.parse((await promisify(execFile)(process.execPath, [program, kind, kept])).stdout);
}

it.each(['job', 'batch'] as const)('the key of a %s does not keep its command in memory', async (kind) => {
  expect(await inHeap(kind, 'keys')).toEqual({ retained: 21, commands: 0 });
});

it('a heap snapshot shows the commands that are in memory', async () => {
  expect(await inHeap('job', 'replica')).toEqual({ retained: 1, commands: 20 });
});
