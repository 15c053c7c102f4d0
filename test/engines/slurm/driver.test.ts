import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Driver } from '../../../node/pools/driver.ts';
import { slurmEngine } from '../../../node/pools/engines.ts';
import { openDriver } from '../../../node/pools/slurm/driver.ts';
import type { SlurmOptions } from '../../../src/pools/driver-settings.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import { NEVER, programContext, programFolder, REQUEST } from '../../node/pools/program-context.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { awaitFile, awaitMachine, awaitNoMachine, standInWorker } from '../stand-in-worker.ts';

function driverIn(folder: string, options: SlurmOptions, engine: object = {}): Driver {
  const outputFolder = join(folder, 'output');
  const context = programContext(folder, options, slurmEngine.parse({ outputFolder, ...engine }));
  const machine = { total: { ...ZERO, cpuMilli: 1500, memoryBytes: 300 * 1024 * 1024 }, labels: {} };
  const settings = { ...context.settings, machine, lifetimeMs: 3_600_000 };
  return openDriver({ ...context, clusterId: folder.slice(-6), settings });
}

it("runs a worker in an allocation of the pool's size, and gives it time to end", async () => {
  const folder = await programFolder();
  const driver = driverIn(folder, { constraint: 'fast' }, { program: standInWorker(folder), env: { PRIVATE: 'x' } });
  expect(await driver.check(REQUEST, NEVER)).toContain('expects it to start at');
  expect(await driver.list(NEVER)).toEqual([]);

  const { id = '' } = await driver.start(REQUEST, NEVER);
  const started = await awaitFile(folder, 'started');
  expect(started).toContain(`${REQUEST.token}\nworker\n--name\nit's $HOME\n`);
  expect(started).not.toContain('PRIVATE');
  const job = execFileSync('scontrol', ['show', 'job', id], { encoding: 'utf8' });
  for (const field of ['Requeue=0', 'TimeLimit=01:00:00', 'cpu=2,mem=684M']) expect(job).toContain(field);
  expect(job).not.toContain(REQUEST.token);

  const successor = driverIn(folder, {});
  expect(await successor.list(NEVER)).toEqual([{ id, name: REQUEST.name, state: 'running' }]);
  await successor.stop({ id, name: REQUEST.name }, NEVER);
  await awaitFile(folder, 'ended');
  await awaitNoMachine(successor);
  await successor.stop({ id: '', name: 'never-started' }, NEVER);
  expect(readdirSync(join(folder, 'output'))).toEqual([]);
});

it('says why a job waits, and stops both jobs of a repeated request', async () => {
  const driver = driverIn(await programFolder(), { partition: 'closed' });
  await driver.start(REQUEST, NEVER);
  await driver.start(REQUEST, NEVER);
  const machine = await awaitMachine(driver, ({ message = '' }) => message.includes('PENDING (PartitionDown)'));
  expect(await driver.list(NEVER)).toHaveLength(1);
  await driver.stop(machine, NEVER);
  await awaitNoMachine(driver);
});

it('reports a job that exceeds the time limit of its partition', async () => {
  const driver = driverIn(await programFolder(), { partition: 'debug' });
  await driver.start(REQUEST, NEVER);
  const machine = await awaitMachine(driver, ({ problem }) => problem === 'refused');
  expect(machine.message).toContain('PartitionTimeLimit');
  await driver.stop(machine, NEVER);
});

it.each([
  [{ partition: 'missing' }, /invalid partition/i],
  [{ constraint: 'missing' }, /invalid feature/i],
  [{ gres: 'missing:1' }, /invalid generic resource/i],
])('refuses %j in the words of Slurm', async (options, words) => {
  const driver = driverIn(await programFolder(), options);
  const refusal = { kind: 'refused', message: expect.stringMatching(words) as string };
  await expect(driver.check(REQUEST, NEVER)).rejects.toMatchObject(refusal);
  await expect(driver.start(REQUEST, NEVER)).rejects.toMatchObject(refusal);
});

it('reports why a worker did not start, and leaves nothing on the node', async () => {
  const folder = await programFolder();
  const setup = `export TMPDIR=${folder}/node; mkdir $TMPDIR`;
  const driver = driverIn(folder, {}, { program: [QUORATE], setup });
  const workerArguments = ['--url', 'http://127.0.0.1:1', '--unreachable-exit', '1s'];
  await driver.start({ name: REQUEST.name, token: REQUEST.token, workerArguments }, NEVER);
  const machine = await awaitMachine(driver, ({ state }) => state === 'ended');
  expect(machine.message).toMatch(/FAILED \(NonZeroExitCode\): .*127\.0\.0\.1:1/);
  expect(readdirSync(join(folder, 'node'))).toEqual([]);
  await driver.stop(machine, NEVER);
  expect(await driver.list(NEVER)).toEqual([]);
});
