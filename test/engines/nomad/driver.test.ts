import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Driver } from '../../../node/pools/driver.ts';
import { nomadEngine } from '../../../node/pools/engines.ts';
import { openDriver } from '../../../node/pools/nomad/driver.ts';
import type { NomadOptions } from '../../../src/pools/driver-settings.ts';
import { ZERO } from '../../../src/resources/resources.ts';
import { NEVER, programContext, programFolder, REQUEST } from '../../node/pools/program-context.ts';
import { awaitFile, awaitMachine, awaitNoMachine, standInWorker } from '../stand-in-worker.ts';
import { AGENT, jobsInNomad, nomad } from './agent.ts';

const TASK = { taskDriver: 'raw_exec', mhzPerCpu: 100 } as const;
const GUIDE = join(import.meta.dirname, '../../../docs/operations/pools/nomad.md');

function driverWith(options: NomadOptions, engine: object = {}, memoryMiB = 300): Driver {
  const context = programContext('', { namespace: 'ci', ...options }, nomadEngine.parse({ ...AGENT, ...engine }));
  const machine = { total: { ...ZERO, cpuMilli: 1000, memoryBytes: memoryMiB * 1024 * 1024 }, labels: {} };
  const secret = (name: string): Promise<string> =>
    Promise.resolve(name === 'NOMAD' ? readFileSync(AGENT.tokenFile ?? '', 'utf8') : crypto.randomUUID());
  return openDriver({ ...context, settings: { ...context.settings, machine }, secret });
}

/** Tasks run as `nobody`. */
async function sharedFolder(): Promise<string> {
  const folder = await programFolder();
  chmodSync(folder, 0o777);
  return folder;
}

it('runs one worker for a repeated request, gives it time to end, and leaves no job', async () => {
  const folder = await sharedFolder();
  const options = { ...TASK, region: 'global', tokenSecret: 'NOMAD' };
  const driver = driverWith(options, { program: standInWorker(folder), tokenFile: undefined });
  expect(await driver.check(REQUEST, NEVER)).toContain('has room');
  expect(jobsInNomad()).toEqual([]);

  const { id = '' } = await driver.start(REQUEST, NEVER);
  expect(await driver.start(REQUEST, NEVER)).toEqual({ id });
  const started = await awaitFile(folder, 'started');
  expect(started).toContain(`${REQUEST.token}\nworker\n--name\nit's $HOME\n`);
  expect(started.split(REQUEST.token)).toHaveLength(2);

  const successor = driverWith(TASK);
  expect(await successor.list(NEVER)).toEqual([{ id, name: REQUEST.name, state: 'running' }]);
  await successor.stop({ id, name: REQUEST.name }, NEVER);
  await successor.stop({ id, name: REQUEST.name }, NEVER);
  await awaitFile(folder, 'ended');
  expect(jobsInNomad()).toEqual([]);
});

it.each([
  [{}, 64_000, 'memory exhausted on 1 node'],
  [{ constraints: [{ attribute: '${node.class}', value: 'large' }] }, 300, '"${node.class} = large" excludes 1 node'],
  [{ datacenters: ['missing'] }, 300, 'no node is available'],
])('says why a job with %j and %i MiB waits', async (options, memoryMiB, words) => {
  const driver = driverWith({ ...TASK, ...options }, {}, memoryMiB);
  expect(await driver.check(REQUEST, NEVER)).toContain(words);
  await driver.start(REQUEST, NEVER);
  const machine = await awaitMachine(driver, ({ message = '' }) => message.includes(words));
  expect(machine.problem).toBe(words.includes('exhausted') ? undefined : 'shortage');
  await driver.stop(machine, NEVER);
  await awaitNoMachine(driver);
});

it.each([{ tokenSecret: 'WRONG' }, { namespace: 'default' }, { region: 'missing' }, { nodePool: 'missing' }])(
  'refuses %j',
  async (options) => {
    const driver = driverWith({ ...TASK, ...options });
    await expect(driver.check(REQUEST, NEVER)).rejects.toMatchObject({ kind: 'refused' });
    await expect(driver.start(REQUEST, NEVER)).rejects.toMatchObject({ kind: 'refused' });
  },
);

it.each([{ caFile: undefined }, { certFile: undefined, keyFile: undefined }])(
  'needs each certificate',
  async (engine) => {
    await expect(driverWith(TASK, engine).list(NEVER)).rejects.toMatchObject({ kind: 'unreachable' });
  },
);

it('fails to list without the right to, instead of reporting no machines', async () => {
  await expect(driverWith({ ...TASK, namespace: 'default' }).list(NEVER)).rejects.toMatchObject({ kind: 'refused' });
});

it('reports why a worker did not start, and does not run it again', async () => {
  const driver = driverWith(TASK, { program: ['/missing/quorate'] });
  await driver.start(REQUEST, NEVER);
  const machine = await awaitMachine(driver, ({ state }) => state === 'ended');
  expect(machine.message).toMatch(/failed: Exit Code: 127.*missing\/quorate: not found/);
  await driver.stop(machine, NEVER);
  expect(jobsInNomad()).toEqual([]);
});

it('says why Nomad has ended a worker', async () => {
  const folder = await sharedFolder();
  const driver = driverWith(TASK, { program: standInWorker(folder) });
  await driver.start(REQUEST, NEVER);
  await awaitFile(folder, 'started');
  onTestFinished(() => void nomad(['node', 'drain', '-self', '-disable']));
  nomad(['node', 'drain', '-self', '-enable', '-force', '-detach']);
  await driver.stop(await awaitMachine(driver, ({ message = '' }) => message.includes('migrated')), NEVER);
  await awaitFile(folder, 'ended');
});

it("dispatches the guide's job and keeps it, and refuses one that would restart", async () => {
  const folder = await sharedFolder();
  const job = /```text\n(job .*?)```/s.exec(readFileSync(GUIDE, 'utf8'))?.[1] ?? '';
  const driver = driverWith({ job: 'ci-worker' }, { program: standInWorker(folder) });
  onTestFinished(() => void nomad(['job', 'stop', '-purge', '-detach', 'ci-worker']));
  nomad(['job', 'run', '-'], job.replace('attempts = 0', 'attempts = 1'));
  await expect(driver.check(REQUEST, NEVER)).rejects.toThrow('needs restart');
  nomad(['job', 'run', '-'], job.replace('config {', 'env {\nTZ = "UTC"\n}\n$&'));
  await driver.start(REQUEST, NEVER);
  expect(await awaitFile(folder, 'started')).toContain('QUORATE_VARIABLE_SOURCES=TZ');
  await driver.stop({ id: '', name: REQUEST.name }, NEVER);
  await awaitFile(folder, 'ended');
  expect(jobsInNomad()).toMatchObject([{ ID: 'ci-worker' }]);
});
