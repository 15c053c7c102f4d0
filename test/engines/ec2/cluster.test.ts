import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import { quote } from '../../../src/base/text.ts';
import { programFolder } from '../../node/pools/program-context.ts';
import { TestCluster } from '../../support/nodes/cluster.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { CloudGuide } from '../../support/pools/cloud-guide.ts';
import { ec2Error } from '../../support/pools/faulty-ec2.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { REGION, ROLE_KEY_ID, TestCloud } from './cloud.ts';

const STEP = { timeoutMs: 180_000, everyMs: 250 };

it('grows, backs off, recovers, loses a spot instance and returns to zero', { timeout: 900_000 }, async () => {
  const folder = await programFolder();
  const cloud = await TestCloud.start();
  const { ec2, subnets, image } = cloud;
  cloud.bootInstances(folder, QUORATE);
  const config = join(folder, 'config.json');
  writeFileSync(config, JSON.stringify({ engines: { ec2: { kind: 'ec2', endpoint: cloud.endpoint } } }));
  cloud.giveRole(folder);
  const cluster = await TestCluster.start({ size: 3, flags: ['--no-runner', '--config', config] });
  let tails = '';
  onTestFailed(() => void process.stderr.write(tails));
  onTestFinished(() => {
    tails = `${cluster.logTails()}\n${cloud.logs()}`;
    return cluster.close();
  });
  const api = () => (cluster.nodes.find((node) => node.running) as NodeProcess).api;
  const shown = async () => JSON.parse((await api().http.send('GET', '/v1/pools/aws', {})).text) as PoolView;
  const until = (what: string, isTrue: () => Promise<boolean> | boolean) =>
    waitUntil(what, async () => (await isTrue()) || null, STEP);
  const untilRunning = (id: string) => until('the job to run', async () => (await api().job(id)).state === 'running');
  const jobs: string[] = [];
  /** Each job holds one machine until the end. */
  const submit = async (): Promise<string> => {
    const command = ['sh', '-c', `until [ -e ${quote(folder)}/done ]; do sleep 0.2; done`];
    const { id } = await api().submit({ command, resources: { cpu: 1, memory: '64MiB' }, isolation: 'process' });
    jobs.push(id);
    return id;
  };

  const driver = { kind: 'ec2', region: REGION, image, instanceTypes: ['m5.large', 'c5.large'], subnets, spot: true };
  const machine = { cpu: 1, memory: '256MiB' };
  const settings = { driver, machine, url: await cluster.urls(), max: 3, idleTime: '2s' };
  expectStatus(await api().http.send('PUT', '/v1/pools/aws', { body: JSON.stringify(settings) }), 200, 201);

  // No capacity, and then throttling and garbage.
  ec2.isShort = () => true;
  const first = await submit();
  await until('a shortage', async () => (await shown()).problem?.kind === 'shortage');
  expect((await shown()).problem?.message).toContain('InsufficientInstanceCapacity');
  ec2.faults.RunInstances.push(ec2Error(503, 'RequestLimitExceeded'));
  ec2.faults.DescribeInstances.push({ status: 200, body: '<DescribeInstancesResponse><reserv' });
  ec2.isShort = () => false;
  await untilRunning(first);
  expect(ec2.launched).toHaveLength(1);
  expect(ec2.requests.at(-1)?.headers.authorization).toContain(ROLE_KEY_ID);

  // An answer is lost, and the instance is neither listed nor booted until the request has been repeated.
  const boot = ec2.onLaunch;
  const requestsFor = (token: string | null) => ec2.requests.filter(({ form }) => form.get('ClientToken') === token);
  const holdNextInstance = async (fault: 'lost' | 'hang') => {
    const before = ec2.launched.length;
    ec2.onLaunch = () => {};
    ec2.isListed = (id) => ec2.launched.findIndex((each) => each.id === id) < before;
    ec2.faults.RunInstances.push(ec2Error(500, 'InsufficientInstanceCapacity'), fault);
    const job = await submit();
    const { id, form } = await waitUntil('an instance', () => ec2.launched[before] ?? null, STEP);
    const release = async (): Promise<void> => {
      ec2.onLaunch = boot;
      ec2.isListed = () => true;
      boot(id, form);
      await untilRunning(job);
      expect(ec2.launched).toHaveLength(before + 1);
    };
    return { token: form.get('ClientToken'), release };
  };
  const lost = await holdNextInstance('lost');
  await until('the repeated request', () => requestsFor(lost.token).length === 2);
  await lost.release();

  // The manager dies while it waits for an answer, and its successor does not know the zone.
  const hanging = await holdNextInstance('hang');
  const { manager } = await shown();
  for (const node of cluster.nodes) if ((await node.requireFile()).nodeId === manager) await node.killNode();
  await until('the successor', async () => (await shown()).problem?.message.includes('zone is unknown') ?? false);
  expect(requestsFor(hanging.token)).toHaveLength(1);
  await hanging.release();

  const reclaimed = ec2.launched[0]?.id ?? '';
  cloud.announceReclaim(reclaimed);
  await until('the reclaimed instance to power off', () => cloud.poweredOff.has(reclaimed));
  await until('its replacement', () => ec2.launched.length === 4);
  await untilRunning(first);

  ec2.faults.TerminateInstances.push(ec2Error(500, 'InternalError'), 'lost');
  writeFileSync(join(folder, 'done'), '');
  for (const id of jobs) expect(await api().waitFinal(id)).toMatchObject({ state: 'succeeded' });
  await until('an empty pool', async () => Object.values((await shown()).machines).every((count) => count === 0));
  expect(await cloud.alive()).toEqual([]);
  expect(ec2.launched.length).toBe(4);
});

it('runs the first job of the guide while its first type is sold out', { timeout: 400_000 }, async () => {
  const folder = await programFolder();
  const guide = new CloudGuide('ec2', folder);
  const cloud = await TestCloud.start();
  const known: Record<string, string[]> = { ami: [cloud.image], sg: [cloud.securityGroup], subnet: [...cloud.subnets] };
  for (const [id, kind = ''] of guide.block('yaml').matchAll(/\b(ami|sg|subnet)-\w+/g)) {
    cloud.aliases.set(id, known[kind]?.shift() ?? id);
  }
  cloud.bootInstances(folder, guide.program);
  cloud.giveRole(folder);
  cloud.ec2.isShort = (type) => type === 'm7i.large';
  const config = JSON.stringify({ engines: { ec2: { kind: 'ec2', endpoint: cloud.endpoint } } });
  expect(await guide.follow(config, 'aws.yaml')).toMatch(/^Linux /m);
  expect(cloud.ec2.launched.map(({ form }) => form.get('InstanceType'))).toEqual(['m6i.large']);
  for (const { form } of cloud.ec2.requests) expect(guide.block('json')).toContain(`"ec2:${form.get('Action')}"`);
});
