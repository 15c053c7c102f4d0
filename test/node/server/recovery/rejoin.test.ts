import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createNodeKey, loadNodeKey, nodeIdOf, signAs } from '../../../../node/platform/libp2p/identity.ts';
import { encodeJoinToken } from '../../../../node/server/p2p/join-token.ts';
import { pendingRejoin, prepareRejoin, readRejoining } from '../../../../node/server/recovery/rejoin.ts';
import { checkSuccession, successionText } from '../../../../node/server/recovery/succession.ts';
import { openDataFolder } from '../../../../node/server/storage/data-folder.ts';
import { withRepair } from '../../../../node/server/storage/repair-advice.ts';
import type { NodeId, TokenId } from '../../../../src/base/ids.ts';
import { tempFolder } from '../storage/temp-folder.ts';

const KEY = Buffer.alloc(32, 7);

function tokenOf(clusterId = 'cluster', key = KEY, secret = 'secret'): string {
  const expiresAt = Date.now() + 60_000;
  return encodeJoinToken({ clusterId, key, addresses: ['127.0.0.1:1'], id: 'id' as TokenId, secret, expiresAt });
}

/** The folder of a node that has a log and a state. */
async function nodeFolder(): Promise<{ readonly path: string; readonly nodeId: NodeId }> {
  const path = join(await tempFolder(), 'data');
  const folder = await openDataFolder(path);
  const nodeId = nodeIdOf(await loadNodeKey(folder));
  await folder.writeSecret('cluster.key', KEY.toString('base64url'));
  await folder.writeSecret('introduction.json', '[]');
  await folder.bindCluster('cluster');
  await folder.bindNode(nodeId);
  for (const part of ['log', 'state']) {
    await mkdir(join(path, part));
    await writeFile(join(path, part, 'content'), part);
  }
  await folder.close();
  return { path, nodeId };
}

async function idIn(path: string): Promise<NodeId> {
  const folder = await openDataFolder(path);
  try {
    return nodeIdOf(await loadNodeKey(folder));
  } finally {
    await folder.close();
  }
}

describe('a rejoin', () => {
  test('moves the old files, keeps the cluster key and creates a new key, which the old one signs', async () => {
    const { path, nodeId: before } = await nodeFolder();
    const { former, nodeId, aside } = await prepareRejoin(path, tokenOf());
    expect(former).toEqual(before);
    expect(await idIn(path)).toEqual(nodeId);
    expect(nodeId).not.toBe(before);
    expect((await readdir(aside)).toSorted()).toEqual(['introduction.json', 'log', 'node.key', 'state']);
    expect(await readFile(join(aside, 'log', 'content'), 'utf8')).toBe('log');
    expect(await readdir(path)).not.toContain('log');
    const folder = await openDataFolder(path);
    expect(folder.format).toMatchObject({ clusterId: 'cluster', nodeId: null });
    expect(await folder.readSecret('cluster.key')).toBe(KEY.toString('base64url'));
    const pending = await pendingRejoin(folder);
    expect(pending?.token.secret).toBe('secret');
    await checkSuccession(pending!.succession!, 'cluster', nodeId);
    await folder.close();
  });

  test('removes the cached results, which the cluster may have replaced', async () => {
    const { path } = await nodeFolder();
    await mkdir(join(path, 'blobs', 'results'), { recursive: true });
    await prepareRejoin(path, tokenOf());
    expect(await readdir(join(path, 'blobs'))).not.toContain('results');
  });

  test('of a copy does not sign the replacement of its original', async () => {
    const { path } = await nodeFolder();
    await writeFile(join(path, 'copied.json'), '{}');
    expect(await prepareRejoin(path, tokenOf())).toMatchObject({ former: null, isCopy: true });
    expect(await readdir(path)).not.toContain('copied.json');
  });

  test('that was interrupted at any step is completed at the next start, never with the old id and no log', async () => {
    const { path, nodeId: before } = await nodeFolder();
    const whole = join(path, '..', 'whole');
    await cp(path, whole, { recursive: true });
    const { nodeId } = await prepareRejoin(path, tokenOf());
    const decided = await readFile(join(path, 'rejoin.json'));
    const moved = ['log', 'state', 'introduction.json'];
    for (let steps = 0; steps <= moved.length; steps++) {
      const crashed = join(path, '..', `crashed-${steps}`);
      await cp(whole, crashed, { recursive: true });
      await writeFile(join(crashed, 'rejoin.json'), decided);
      const aside = join(crashed, 'aside-1');
      await mkdir(aside);
      for (const name of moved.slice(0, steps)) {
        await cp(join(crashed, name), join(aside, name), { recursive: true });
        await rm(join(crashed, name), { recursive: true });
      }
      expect(await idIn(crashed)).toBe(before);
      const folder = await openDataFolder(crashed);
      await pendingRejoin(folder);
      await folder.close();
      expect(await idIn(crashed)).toBe(nodeId);
      expect((await readdir(aside)).toSorted()).toEqual(['introduction.json', 'log', 'node.key', 'state']);
      expect(await readdir(crashed)).not.toContain('log');
    }
  });

  test('whose file is damaged is not repaired by another rejoin', async () => {
    const error = await readRejoining({ readSecret: async () => '{' }).catch(withRepair);
    expect(error).toMatchObject({ message: expect.stringContaining('Move the data folder away') });
    expect(error).toMatchObject({ message: expect.not.stringContaining('quorate rejoin') });
  });

  test('keeps the old key if the old files cannot be moved', async () => {
    const { path, nodeId: before } = await nodeFolder();
    const whole = join(path, '..', 'whole');
    await cp(path, whole, { recursive: true });
    await prepareRejoin(path, tokenOf());
    await cp(join(path, 'rejoin.json'), join(whole, 'rejoin.json'));
    await mkdir(join(whole, 'aside-1', 'state', 'in the way'), { recursive: true });
    const folder = await openDataFolder(whole);
    await expect(pendingRejoin(folder)).rejects.toMatchObject({ code: 'diskFailed' });
    await folder.close();
    expect(await idIn(whole)).toBe(before);
  });

  test('keeps the new id and its signature when it is prepared again with another token', async () => {
    const { path, nodeId: before } = await nodeFolder();
    const first = await prepareRejoin(path, tokenOf());
    const second = await prepareRejoin(path, tokenOf('cluster', KEY, 'better'));
    expect(second).toEqual(first);
    expect(second.former).toBe(before);
    const folder = await openDataFolder(path);
    expect((await pendingRejoin(folder))?.token.secret).toBe('better');
    await folder.close();
  });

  test('can be prepared again for a cluster that was recovered meanwhile', async () => {
    const { path } = await nodeFolder();
    const { nodeId } = await prepareRejoin(path, tokenOf());
    expect(await prepareRejoin(path, tokenOf('recovered'))).toMatchObject({ former: null, nodeId });
    const folder = await openDataFolder(path);
    await folder.bindCluster('recovered');
    expect(folder.format).toMatchObject({ clusterId: 'recovered', nodeId: null });
    expect((await pendingRejoin(folder))?.token.clusterId).toBe('recovered');
    await folder.close();
  });

  test('joins its own cluster after that has rotated its key', async () => {
    const { path } = await nodeFolder();
    expect((await prepareRejoin(path, tokenOf('cluster', Buffer.alloc(32, 9)))).former).not.toBeNull();
  });

  test('joins only the recovered cluster, which has the same key', async () => {
    const { path } = await nodeFolder();
    await expect(prepareRejoin(path, tokenOf('other', Buffer.alloc(32, 8)))).rejects.toMatchObject({
      code: 'wrongCluster',
    });
    expect(await readdir(path)).toContain('log');
    await prepareRejoin(path, tokenOf('recovered'));
    const folder = await openDataFolder(path);
    expect(folder.format.clusterId).toBe('recovered');
    await folder.close();
  });

  test('joins a cluster that was recovered and has rotated its key, but only if that is forced', async () => {
    const { path } = await nodeFolder();
    const token = tokenOf('recovered', Buffer.alloc(32, 8));
    await expect(prepareRejoin(path, token)).rejects.toThrow('add --force');
    expect((await prepareRejoin(path, token, 'anyCluster')).former).not.toBeNull();
  });

  test('is refused for a folder that is in use or is not a data folder', async () => {
    const { path } = await nodeFolder();
    await expect(prepareRejoin(join(path, 'nowhere'), tokenOf())).rejects.toMatchObject({ code: 'notFound' });
    const held = await openDataFolder(path);
    await expect(prepareRejoin(path, tokenOf())).rejects.toMatchObject({ code: 'conflict' });
    await held.close();
  });
});

test('only the former member can sign which node replaces it', async () => {
  const former = await createNodeKey();
  const stranger = await createNodeKey();
  const successor = nodeIdOf(await createNodeKey());
  const id = nodeIdOf(former);
  const proof = await signAs(former, successionText('cluster', id, successor));
  await checkSuccession({ former: id, proof }, 'cluster', successor);
  const forged = await signAs(stranger, successionText('cluster', id, successor));
  const refused = { code: 'joinRefused' };
  await expect(checkSuccession({ former: id, proof: forged }, 'cluster', successor)).rejects.toMatchObject(refused);
  await expect(checkSuccession({ former: id, proof }, 'other', successor)).rejects.toMatchObject(refused);
  await expect(checkSuccession({ former: id, proof }, 'cluster', nodeIdOf(stranger))).rejects.toMatchObject(refused);
  await expect(checkSuccession({ former: 'x' as NodeId, proof }, 'cluster', successor)).rejects.toMatchObject(refused);
});
