import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { CreatedJoinToken } from '../../../src/api/views/views.ts';
import { TestCluster } from '../../support/nodes/cluster.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

const ANY_PORT = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

async function joinToken(
  cluster: TestCluster,
  limits: { readonly uses: number; readonly ttl: string },
): Promise<string> {
  const answer = await cluster.node(0).api.http.post('/v1/tokens/join', limits);
  return expectStatus(answer, 201).json<CreatedJoinToken>().token;
}

async function expectRefused(node: NodeProcess, token: string, message: RegExp): Promise<void> {
  await node.launch('up', ['--join', token, ...ANY_PORT]);
  const { code } = await node.ended();
  expect(code, node.logTail()).not.toBe(0);
  expect(node.logTail()).toMatch(message);
}

describe('joining', () => {
  const cluster = useCluster({ size: 1 });
  let extra: NodeProcess | null = null;

  afterEach(() => extra?.destroy());

  it('admits one node with a token for one use, and that node reads blobs as soon as it is ready', async () => {
    const body = 'stored before the join';
    const path = `/v1/blobs/sha256/${createHash('sha256').update(body).digest('hex')}`;
    expectStatus(await cluster().node(0).api.http.send('PUT', path, { body }), 201);
    const token = await joinToken(cluster(), { uses: 1, ttl: '1h' });
    const joined = await cluster().join(token);
    expectStatus(await joined.api.http.get(path), 200);
    extra = cluster().add();
    await expectRefused(extra, token, /\(tokenUsedUp\)/);
    cluster().nodes.pop();
  });

  it('refuses a token that has expired', async () => {
    const token = await joinToken(cluster(), { uses: 1, ttl: '1s' });
    extra = cluster().add();
    // The cluster has the clock of this machine, so a longer pause changes nothing.
    await sleep(1_100);
    await expectRefused(extra, token, /\(tokenExpired\)/);
    cluster().nodes.pop();
  });

  it('refuses a malformed token', async () => {
    extra = cluster().add();
    await expectRefused(extra, 'not-a-token', /join/i);
    cluster().nodes.pop();
  });

  it('tries again while the member does not answer, until it does or the node is stopped', async () => {
    const member = cluster().node(0);
    const token = await joinToken(cluster(), { uses: 1, ttl: '1h' });
    const joiner = cluster().add();
    const retries = (): number => joiner.logTail().split('trying again').length;
    const launchAndFailOnce = async (): Promise<void> => {
      const before = retries();
      await joiner.launch('up', ['--join', token, ...ANY_PORT]);
      await waitUntil('a failed attempt', () => retries() > before || null);
    };
    member.pause();
    try {
      await launchAndFailOnce();
      await joiner.stop();
      expect(await joiner.ended()).toEqual({ code: 143, signal: null });
      await launchAndFailOnce();
    } finally {
      member.resume();
    }
    joiner.token = await cluster().adminToken();
    await joiner.ready();
  });

  it('promotes a node to voter, which then restarts with only its data folder', async () => {
    const node = cluster().nodes.at(-1)!;
    const { nodeId } = await node.requireFile();
    await waitUntil('the joiner to vote', async () => {
      const { members } = await node.api.cluster();
      return members.find((member) => member.id === nodeId)?.role === 'voter' ? true : null;
    });
    await node.stop();
    await cluster().restart(node);
    expect((await node.requireFile()).nodeId).toBe(nodeId);
    expect((await node.api.cluster()).clusterId).toBe((await cluster().node(0).api.cluster()).clusterId);
  });

  it('leaves the cluster unchanged after all refusals', async () => {
    const { members } = await cluster().node(0).api.cluster();
    expect(members).toHaveLength(cluster().nodes.length);
  });
});

describe('a node with the key of another cluster', () => {
  let older: TestCluster;
  let newer: TestCluster;

  beforeAll(async () => {
    older = await TestCluster.start({ size: 1 });
    newer = await TestCluster.start({ size: 0 });
  });

  afterAll(async () => {
    await older.close();
    await newer.close();
  });

  it('reports that the key is wrong', async () => {
    const token = await older.node(0).readSecret('join.token');
    const { p2p } = await older.node(0).requireFile();
    await older.node(0).stop();
    const other = newer.add();
    await other.start('up', ['--bootstrap', ...ANY_PORT, '--p2p', p2p]);

    const stranger = newer.add();
    await stranger.launch('up', ['--join', token, ...ANY_PORT]);
    const { code } = await stranger.ended();
    expect(code).not.toBe(0);
    expect(stranger.logTail()).toMatch(/key/i);
  });
});
