import { chmodSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import type { MachineView, PoolView } from '../../src/api/views/pool-view.ts';
import { quote } from '../../src/base/quote.ts';
import { TestCluster } from '../support/nodes/cluster.ts';
import { expectStatus } from '../support/nodes/node-api.ts';
import type { NodeProcess } from '../support/nodes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';

const STEP = { timeoutMs: 120_000, everyMs: 200 };

export interface BatchSystem {
  readonly engine: object;
  readonly driver: object;
  /** The ids of all jobs that wait or run in it. */
  jobs(): readonly string[];
  /** As its administrator would. */
  cancel(id: string): void;
}

/** A pool grows from nothing, loses a machine and its manager, and shrinks to nothing. Prints the time of each step. */
export async function runBatchScenario(folder: string, system: BatchSystem): Promise<void> {
  let began = performance.now();
  const report = (step: string): void => {
    process.stderr.write(`${((performance.now() - began) / 1000).toFixed(1).padStart(5)} s  ${step}\n`);
    began = performance.now();
  };
  // Workers may run as another user.
  chmodSync(folder, 0o777);
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ engines: { batch: system.engine } }));
  const cluster = await TestCluster.start({ size: 3, flags: ['--no-runner', '--config', `${folder}/config.json`] });
  let tails = '';
  onTestFailed(() => void process.stderr.write(tails));
  onTestFinished(() => {
    tails = cluster.logTails();
    return cluster.close();
  });
  const api = () => (cluster.nodes.find((node) => node.running) as NodeProcess).api;
  const get = async <View>(path: string) => JSON.parse((await api().http.send('GET', path, {})).text) as View;
  const machines = async () => (await get<{ items: MachineView[] }>('/v1/pools/ci/machines')).items;
  const started = () => readdirSync(folder).filter((name) => name.startsWith('started-')).length;
  report('three members started');

  const driver = { ...system.driver, engine: 'batch' };
  const machine = { cpu: 1, memory: '512MiB' };
  const body = JSON.stringify({ driver, machine, url: await cluster.urls(), max: 2, idleTime: '1s', lifetime: '1h' });
  expectStatus(await api().http.send('POST', '/v1/pools/ci/check', { body }), 200);
  expectStatus(await api().http.send('PUT', '/v1/pools/ci', { body }), 200, 201);
  expect(system.jobs()).toEqual([]);
  report('dry run, and pool created');

  const script = `cd ${quote(folder)}; mktemp started-XXXXXX; until [ -e done ]; do sleep 0.2; done`;
  const spec = { command: ['sh', '-c', script], resources: { cpu: 1, memory: '64MiB' }, isolation: 'process' };
  const jobs = [await api().submit(spec), await api().submit(spec), await api().submit(spec)];
  await waitUntil('two jobs to run', () => started() === 2 || null, STEP);
  const [cancelled = '', kept] = system.jobs();
  expect(system.jobs()).toHaveLength(2);
  report('two of three jobs run on two new machines');

  system.cancel(cancelled);
  await waitUntil('a job on another machine', () => started() === 3 || null, STEP);
  const before = system.jobs().filter((id) => id !== cancelled);
  expect(before).toEqual(expect.arrayContaining([kept]));
  report('a machine that the engine cancelled is replaced');

  const { manager } = await get<PoolView>('/v1/pools/ci');
  for (const node of cluster.nodes) if ((await node.requireFile()).nodeId === manager) await node.killNode();
  const isTakenOver = async () => ![manager, null, undefined].includes((await get<PoolView>('/v1/pools/ci')).manager);
  await waitUntil('another manager', async () => (await isTakenOver()) || null, STEP);
  report('another member manages the pool after a kill');

  writeFileSync(join(folder, 'done'), '');
  for (const { id } of jobs) {
    const { state, attempts } = await api().waitFinal(id);
    expect(state, JSON.stringify(attempts)).toBe('succeeded');
  }
  await waitUntil('no machines', async () => (await machines()).length + system.jobs().length === 0 || null, STEP);
  expect(await api().runners()).toEqual([]);
  report('all jobs succeeded, and no machine, runner or job of the engine is left');
}
