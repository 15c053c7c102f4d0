import { execFileSync } from 'node:child_process';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { QuorateClient } from '../../../src/client/client.ts';
import { jobsOf } from '../../support/workloads/c-program.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { needs } from '../../support/needs/needs.ts';

const PARTS = ['one', 'two', 'three', 'four', 'five'];
const cluster = useSharedCluster({ size: 3 });

/** `main` prints what the other files return; all include a header that includes another. */
async function writeProgram(folder: string): Promise<readonly string[]> {
  await mkdir(join(folder, 'include/deep'), { recursive: true });
  await mkdir(join(folder, 'parts'));
  await writeFile(join(folder, 'include/deep/unit.h'), '#define UNIT 7\n');
  const declared = PARTS.map((name) => `int ${name}(void);\n`).join('');
  await writeFile(join(folder, 'include/parts.h'), `#include "deep/unit.h"\n${declared}`);
  for (const [at, name] of PARTS.entries()) {
    const text = `#include "parts.h"\nint ${name}(void) { return ${at + 1} * UNIT; }\n`;
    await writeFile(join(folder, `parts/${name}.c`), text);
  }
  const sum = PARTS.map((name) => `${name}()`).join(' + ');
  const main = `#include <stdio.h>\n#include "parts.h"\nint main(void) { printf("%d\\n", ${sum}); return 0; }\n`;
  await writeFile(join(folder, 'main.c'), main);
  return [...PARTS.map((name) => `parts/${name}.c`), 'main.c'];
}

it('compiles a program on three nodes, one job per file, and links their outputs', needs('gcc'), async () => {
  const temp = await makeTempFolder('program');
  onTestFinished(() => temp.remove());
  const sources = await writeProgram(temp.path);
  const headers = ['include/parts.h', 'include/deep/unit.h'];
  const [follower, third] = await cluster().followers();
  if (follower === undefined || third === undefined) throw new Error('a cluster of three has two followers');
  const { http } = await follower.requireFile();
  const client = new QuorateClient({ urls: [http], token: await cluster().adminToken() });

  const lines = await jobsOf(client, { name: 'sum', folder: temp.path, headers, sources, flags: ['-Iinclude'] });
  const nodes = cluster().nodes;
  // Each node compiles, and so finds inputs and leaves outputs.
  const spread = lines.map((line, at) => ({ ...line, constraints: [`host == ${nodes[at % nodes.length]?.name}`] }));
  const answers = await follower.api.submitBatch(spread);
  const link = answers.at(-1);
  if (link === undefined || 'error' in link) throw new Error(JSON.stringify(answers));
  expect(await third.api.waitFinal(link.id)).toMatchObject({ state: 'succeeded', reason: null });

  const program = join(temp.path, 'sum');
  await runQuorate(['get', link.id, 'sum', '-o', program], {
    env: { QUORATE_URL: (await third.requireFile()).http, QUORATE_TOKEN: await cluster().adminToken() },
  });
  await chmod(program, 0o755);
  expect(execFileSync(program, { encoding: 'utf8' })).toBe('105\n');
});
