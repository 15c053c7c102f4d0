import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { programFolder } from '../../node/pools/program-context.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { membersHere } from '../../support/pools/members-here.ts';
import { runScenario, SCENARIO } from '../../support/pools/scenario.ts';

it('runs a pipeline in pilot jobs of Slurm, and leaves no file', SCENARIO, async () => {
  const folder = await programFolder();
  const node = join(folder, 'node');
  const outputFolder = join(folder, 'output');
  const setup = `export TMPDIR=${node}; mkdir -p $TMPDIR`;
  const engine = { kind: 'slurm', program: [QUORATE], setup, outputFolder, listInterval: '1s' };
  await runScenario({
    ...(await membersHere(engine, { kind: 'slurm', partition: 'main' })),
    reclaim: ({ id }) => void execFileSync('scancel', [id!]),
    inEngine: () => execFileSync('squeue', ['--noheader', '--format=%i'], { encoding: 'utf8' }).match(/\d+/g) ?? [],
  });
  expect(readdirSync(outputFolder)).toEqual([]);
  expect(readdirSync(node).filter((name) => /^quorate-(?:worker|start)/.test(name))).toEqual([]);
});
