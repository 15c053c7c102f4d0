import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { programFolder } from '../../node/pools/common/program-context.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { runBatchScenario } from '../batch-scenario.ts';

it('runs jobs in pilot jobs of Slurm, and leaves no file', async () => {
  const folder = await programFolder();
  const [node, outputFolder] = [join(folder, 'node'), join(folder, 'output')];
  const setup = `export TMPDIR=${node}; mkdir -p $TMPDIR`;
  await runBatchScenario(folder, {
    engine: { kind: 'slurm', program: [QUORATE], setup, outputFolder, listInterval: '1s' },
    driver: { kind: 'slurm', partition: 'main' },
    jobs: () => execFileSync('squeue', ['--noheader', '--format=%i'], { encoding: 'utf8' }).match(/\d+/g) ?? [],
    cancel: (id) => void execFileSync('scancel', [id]),
  });
  expect(readdirSync(outputFolder)).toEqual([]);
  expect(readdirSync(node).filter((name) => /^quorate-(?:worker|start)/.test(name))).toEqual([]);
});
