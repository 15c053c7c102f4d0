import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { run } from '../../support/lab/commands.ts';
import { Lab } from '../../support/lab/lab.ts';
import { needs } from '../../support/needs/needs.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { environmentOfImage } from '../../support/packages/kubernetes-manifest.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const PORTS = [8750, 8751, 8752, 8753];

/** Two nodes with the variables of the image, at 10.77.0.1 and 10.77.0.2 in a network of their own. */
async function twoHosts() {
  const temp = await makeTempFolder('addresses');
  const lab = await Lab.open({ env: () => ({ ...environmentOfImage(), QUORATE_NO_RUNNER: 'true' }) });
  const add = (name: string) => new NodeProcess({ name, folder: join(temp.path, name), place: lab.place(name) });
  const first = add('first');
  const second = add('second');
  onTestFinished(async () => {
    for (const node of [first, second]) node.destroy();
    await lab.close();
    await temp.remove();
  });
  const runOn = ({ name }: NodeProcess, script: string) =>
    run('ip', 'netns', 'exec', lab.host(name).namespace, 'bash', '-ec', script);
  return { first, second, runOn };
}

async function joinTo(first: NodeProcess, second: NodeProcess): Promise<void> {
  second.token = await first.readSecret('admin.token');
  await second.start('up', ['--join', await first.readSecret('join.token')]);
}

async function advertisedAddresses(node: NodeProcess): Promise<readonly string[]> {
  const { members } = await node.api.cluster();
  return members.flatMap(({ addresses }) => addresses.map((address) => address.split('/')[2] ?? '')).toSorted();
}

function connectToPorts(host: string): string {
  return PORTS.map((port) => `: <>/dev/tcp/${host}/${port}`).join('\n');
}

describe('a node with the addresses of the image', needs('networks'), () => {
  it('adds IPv6 to a data folder that was used with IPv4, and admits a node whose IPv6 is disabled', async () => {
    const { first, second, runOn } = await twoHosts();
    runOn(first, 'ip address add fd77::1/64 dev eth0 nodad');
    runOn(second, 'echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6');
    await first.start('up', ['--bootstrap', '--http=0.0.0.0:8750', '--p2p=0.0.0.0:8751', '--grpc=0.0.0.0:8752']);
    await first.stop();
    await first.start('up', []);
    await joinTo(first, second);

    await expect.poll(() => advertisedAddresses(second)).toEqual(['10.77.0.1', '10.77.0.2', 'fd77::1']);
    for (const host of ['10.77.0.1', '10.77.0.2', 'fd77::1']) runOn(first, connectToPorts(host));
    expect(await first.file()).toMatchObject({ http: '[::]:8750', p2p: '[::]:8751', grpc: '[::]:8752' });
    expect(await second.file()).toMatchObject({ http: '0.0.0.0:8750', p2p: '0.0.0.0:8751', grpc: '0.0.0.0:8752' });
  });

  it('forms a cluster in a network that has only public IPv6 addresses', async () => {
    const { first, second, runOn } = await twoHosts();
    // The range is reserved for documentation (RFC 9637), but libp2p considers it public.
    runOn(first, 'ip -4 address flush dev eth0; ip address add 3fff::1/64 dev eth0 nodad');
    runOn(second, 'ip -4 address flush dev eth0; ip address add 3fff::2/64 dev eth0 nodad');
    await first.start('up', ['--bootstrap']);
    await joinTo(first, second);

    await expect.poll(() => advertisedAddresses(second)).toEqual(['3fff::1', '3fff::2']);
    runOn(second, connectToPorts('3fff::1'));
  });

  it('records the port that it listens on, not the published one that it advertises', async () => {
    const { first } = await twoHosts();
    await first.start('up', ['--bootstrap', '--advertise', '10.77.0.2:18751']);
    expect(await first.file()).toMatchObject({ p2p: '[::]:8751' });
  });
});
