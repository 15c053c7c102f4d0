import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFailed, onTestFinished, vi } from 'vitest';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import { quote } from '../../../src/base/text.ts';
import { programFolder } from '../../node/pools/program-context.ts';
import { TestCluster } from '../../support/nodes/cluster.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { CloudGuide } from '../../support/pools/cloud-guide.ts';
import { isAlive } from '../../support/processes.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { buildPlugin, startSshd, TestGroup } from './cloud.ts';

const TEST_MS = 400_000;
const STEP = { timeoutMs: 120_000, everyMs: 250 };

it.each(['template', 'ssh'])(
  'keeps count of a group through faults, with workers started by %s',
  { timeout: TEST_MS },
  async (start) => {
    const folder = await programFolder();
    const group = new TestGroup(join(folder, 'group'));
    mkdirSync(group.folder);
    const engine = { kind: 'fleeting', pool: 'ci', plugin: buildPlugin(folder), ...(await settingsFor(start, group)) };
    writeFileSync(join(folder, 'config.json'), JSON.stringify({ engines: { fleeting: engine } }));
    const cluster = await TestCluster.start({ size: 3, flags: ['--no-runner', '--config', `${folder}/config.json`] });
    const tails: string[] = [];
    onTestFailed(() => void process.stderr.write(tails.join('\n')));
    onTestFinished(() => {
      tails.push(cluster.logTails());
      return cluster.close();
    });
    const urls = await cluster.urls();
    const api = () => (cluster.nodes.find((node) => node.running) as NodeProcess).api;
    const shown = async () => JSON.parse((await api().http.send('GET', '/v1/pools/ci', {})).text) as PoolView;
    writeFileSync(join(group.folder, 'token'), await api().poolToken('ci'));
    writeFileSync(join(group.folder, 'urls'), urls.join(','));

    const machine = { cpu: 1, memory: '256MiB' };
    const settings = { driver: { kind: 'fleeting', start }, machine, url: urls, max: 3, idleTime: '2s' };
    expectStatus(await api().http.send('PUT', '/v1/pools/ci', { body: JSON.stringify(settings) }), 200, 201);

    // Each job holds one machine until the end.
    const jobs: string[] = [];
    const grow = async (): Promise<void> => {
      const command = ['sh', '-c', `until [ -e ${quote(folder)}/done ]; do sleep 0.2; done`];
      const { id } = await api().submit({ command, resources: { cpu: 1, memory: '64MiB' }, isolation: 'process' });
      jobs.push(id);
      await waitUntil('the job to run', async () => (await api().job(id)).state === 'running' || null, STEP);
    };

    group.failNextIncrease('error');
    await grow();
    expect(group.created()).toHaveLength(1);

    group.failNextIncrease('crash');
    await grow();
    expect(group.created()).toHaveLength(2);

    const plugin = group.pluginPid();
    const { manager } = await shown();
    for (const node of cluster.nodes) if ((await node.requireFile()).nodeId === manager) await node.killNode();
    await waitUntil('the plugin to end with its member', () => (isAlive(plugin) ? null : true));
    await waitUntil('another plugin', () => isAlive(group.pluginPid()) || null, STEP);

    group.failNextIncrease('surplus');
    await grow();
    await waitUntil('the removal of the surplus', () => group.instances().length === 3 || null, STEP);
    expect(group.created()).toHaveLength(4);

    writeFileSync(join(folder, 'done'), '');
    for (const id of jobs) expect(await api().waitFinal(id)).toMatchObject({ state: 'succeeded' });
    const isEmpty = async () => Object.values((await shown()).machines).every((count) => count === 0) || null;
    await waitUntil('an empty pool', isEmpty, STEP);
    expect(group.instances().length).toBe(0);
    expect(group.created().length).toBe(4);
  },
);

it('runs the first job of the guide', { timeout: TEST_MS }, async () => {
  const folder = await programFolder();
  const guide = new CloudGuide('fleeting', folder);
  const standIn = join(import.meta.dirname, '../../node/pools/fleeting/stand-in.ts');
  const programs = {
    'fleeting-plugin-googlecloud': `GROUP=${quote(folder)} exec ${quote(process.execPath)} ${quote(standIn)}`,
    ssh: `XDG_STATE_HOME=${quote(folder)} exec sh -s`,
    'systemd-run': 'exit 1',
  };
  for (const [name, text] of Object.entries(programs)) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o700 });
  }
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await guide.follow(guide.block('json'), 'pool.yaml')).toMatch(/^hello$/m);
});

async function settingsFor(start: string, { folder }: TestGroup): Promise<object> {
  if (start === 'template') {
    const flags = `--url "$(cat urls)" --token @token --name "$INSTANCE" --data "$INSTANCE_FOLDER/data" --cpu 1`;
    return { settings: { folder, template: `cd ${quote(folder)}; exec ${quote(QUORATE)} worker ${flags}` } };
  }
  const { port, keyFile } = await startSshd(folder);
  return {
    settings: { folder, template: 'exec sleep 600', key_file: keyFile },
    ssh: { user: 'root', port, quorate: [QUORATE] },
  };
}
