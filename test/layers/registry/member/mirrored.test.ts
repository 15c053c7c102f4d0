import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pino } from 'pino';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parseMirroredRegistry } from '../../../../node/blobs/api/registry-mirror.ts';
import { BlobHost } from '../../../../node/blobs/blob-host.ts';
import { httpRoutes } from '../../../../layers/registry/member/http-routes.ts';
import { createClusterKey } from '../../../../node/platform/libp2p/cluster-key.ts';
import { createNodeKey, encodeNodeKey, nodeIdOf } from '../../../../node/platform/libp2p/identity.ts';
import { NodeWarnings } from '../../../../node/platform/node-warnings.ts';
import { MirroredImages } from '../../../../node/server/blobs/mirrored-images.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import { type ImageRegistry, startImageRegistry } from '../../../support/images/image-registry.ts';
import { startSlowRegistry } from '../../../support/images/slow-registry.ts';
import { FakeCore } from '../../../node/server/http/fake-core.ts';
import { serve, type Reply } from '../../../node/server/http/serving.ts';
import { tempFolder } from '../../../node/server/storage/temp-folder.ts';
import { testMember } from '../../../support/test-member.ts';
import { codesOf, digestOf, IMAGE } from './serve-registry.ts';

const logger = pino({ level: 'silent' });

/** A node without others that mirrors these registries. */
async function mirrorOf(...registries: readonly Pick<ImageRegistry, 'host'>[]) {
  return await mirrorAt(2, registries);
}

async function mirrorAt(
  level: number,
  registries: readonly Pick<ImageRegistry, 'host'>[],
  mirrorForwardAfterMs = 60_000,
) {
  const mirrors = registries.map(({ host }) => parseMirroredRegistry(host)!);
  const folder = await tempFolder();
  const key = await createNodeKey();
  const network = {
    self: nodeIdOf(key),
    privateKey: encodeNodeKey(key),
    clusterKey: createClusterKey(),
    clusterId: 'test',
    listen: { host: '127.0.0.1', port: 0 },
    advertise: [],
  };
  const data = { folder, capacityBytes: 1e9, copies: 1, network, mirrors };
  const blobs = await BlobHost.open({ ...data, limits: { mirrorForwardAfterMs } }, logger);
  onTestFinished(() => blobs.close());
  const core = new FakeCore();
  if (level > 1) core.replica.system({ kind: 'raiseLevel', level });
  const propose: Replica['propose'] = async (by, commands) => core.replica.propose(by, commands);
  const replica = { state: core.replica.state, propose };
  const warnings = new NodeWarnings(logger);
  const mirror = new MirroredImages(testMember({ replica, warnings, logger }), blobs, mirrors);
  const served = blobs.store;
  const { ask, port } = await serve(core, {
    blobs: served,
    layerRoutes: httpRoutes({ core, blobs: served, mirror, logger }),
  });
  const pathOf = ({ host }: Pick<ImageRegistry, 'host'>) => `/v2/${host}/team/app`;
  return {
    ask,
    url: `http://127.0.0.1:${port}`,
    warnings,
    mirror,
    names: core.replica.state.names,
    tag: (registry: Pick<ImageRegistry, 'host'>, tag = '1') => ask('GET', `${pathOf(registry)}/manifests/${tag}`),
    blob: (registry: Pick<ImageRegistry, 'host'>, digest: string) => ask('GET', `${pathOf(registry)}/blobs/${digest}`),
  };
}

async function folderWith(text: string): Promise<string> {
  const folder = join(await tempFolder(), 'layer');
  mkdirSync(folder);
  writeFileSync(join(folder, 'file'), text);
  return folder;
}

function layerOf(manifest: Reply): string {
  return manifest.json<{ layers: { digest: string }[] }>().layers[0]!.digest;
}

describe('images of another registry', () => {
  it('are fetched once, follow their tag, and stay when the registry is gone', async () => {
    const registry = await startImageRegistry([await folderWith('first')]);
    const { tag, blob, ask, names } = await mirrorOf(registry);
    const first = await tag(registry);
    expect(first.status).toBe(200);
    expect(first.headers['content-type']).toEqual(IMAGE);
    expect(first.headers['docker-content-digest']).toBe(digestOf(first.bytes));
    const layer = layerOf(first);
    const both = await Promise.all([blob(registry, layer), blob(registry, layer)]);
    expect(both.map(({ status, bytes }) => [status, digestOf(bytes)])).toEqual([
      [200, layer],
      [200, layer],
    ]);
    const before = registry.requests.length;
    expect((await tag(registry)).bytes).toEqual(first.bytes);
    expect((await blob(registry, layer)).status).toBe(200);
    // Only the digest of the tag was asked for.
    expect(registry.requests.slice(before)).toEqual(['/v2/team/app/manifests/1']);
    expect(registry.requests.filter((path) => path.endsWith(layer))).toHaveLength(1);

    registry.push([await folderWith('second')]);
    const second = await tag(registry);
    expect(layerOf(second)).not.toBe(layer);
    expect([...names.values()]).toMatchObject([
      { space: 'image', project: registry.host, name: 'team/app:1', digest: digestOf(second.bytes), parts: [] },
    ]);
    await registry.stop();
    expect((await tag(registry)).bytes).toEqual(second.bytes);
    expect((await tag(registry, digestOf(first.bytes))).bytes).toEqual(first.bytes);
    expect((await blob(registry, layer)).status).toBe(200);
    const head = await ask('HEAD', `/v2/${registry.host}/team/app/manifests/1`);
    expect(head.status).toBe(200);
    expect(head.headers['docker-content-digest']).toEqual(digestOf(second.bytes));
    expect((await blob(registry, layerOf(second))).status).toBe(503);
    expect((await tag(registry, 'other')).status).toBe(503);
  });

  it('come with a warning while their registry is unreachable', async () => {
    const registry = await startImageRegistry([]);
    const { tag, warnings } = await mirrorOf(registry);
    const warned = async () => [(await tag(registry)).headers['warning'], warnings.list().map(({ code }) => code)];
    expect(await warned()).toEqual([undefined, []]);
    await registry.stop();
    expect(await warned()).toEqual([expect.stringMatching(/^299 - ".* is unreachable; .*"$/), ['staleImages']]);
    await startImageRegistry([], { port: Number(registry.host.split(':')[1]) });
    expect(await warned()).toEqual([undefined, []]);
  });

  it('are fetched with an anonymous token, which other hosts do not receive', async () => {
    const layers = [await folderWith('a layer')];
    const store = await startImageRegistry(layers);
    const registry = await startImageRegistry(layers, { tokensAt: '/token', blobsAt: store });
    const { tag, blob } = await mirrorOf(registry, store);
    const layer = layerOf(await tag(registry));
    expect((await blob(registry, layer)).status).toBe(200);
    expect(registry.requests.filter((path) => path.startsWith('/token'))).toHaveLength(1);
    expect(store.requests).toEqual([`/v2/team/app/blobs/${layer}`]);
    expect(store.authorizations).toEqual([undefined]);
  });

  it('are not fetched when a registry redirects to the private network of this node', async () => {
    const layers = [await folderWith('a layer')];
    const inside = await startImageRegistry(layers);
    const redirects = await startImageRegistry(layers, { blobsAt: inside });
    const asks = await startImageRegistry(layers, { tokensAt: `http://${inside.host}/token` });
    const { tag, blob } = await mirrorOf(redirects, asks);
    const refused = await blob(redirects, layerOf(await tag(redirects)));
    expect(refused.status).toBe(403);
    expect(codesOf(refused)).toEqual(['DENIED']);
    expect((await tag(asks)).status).toBe(403);
    expect(inside.requests).toEqual([]);
  });

  it('are refused if they do not match the digest or do not exist', async () => {
    const registry = await startImageRegistry([await folderWith('a layer')], { layer: (bytes) => bytes.fill(1, 600) });
    const { tag, blob } = await mirrorOf(registry);
    const layer = layerOf(await tag(registry));
    const wrong = await blob(registry, layer);
    expect(wrong.status).toBe(503);
    expect(wrong.text).toEqual(expect.stringContaining('sent content that does not match'));
    const { length } = registry.requests;
    const malformed = [await tag(registry, '%2e%2e'), await tag(registry, '1%3Fa')];
    expect(registry.requests).toHaveLength(length);
    const missing = [...malformed, await tag(registry, 'none'), await blob(registry, digestOf('none'))];
    expect(missing.map((answer) => [answer.status, ...codesOf(answer)])).toEqual([
      [404, 'MANIFEST_UNKNOWN'],
      [404, 'MANIFEST_UNKNOWN'],
      [404, 'MANIFEST_UNKNOWN'],
      [404, 'BLOB_UNKNOWN'],
    ]);
  });

  it('are not served if this node does not mirror the registry, and cannot be pushed', async () => {
    const registry = await startImageRegistry([]);
    const other = await startImageRegistry([]);
    const { tag, ask } = await mirrorOf(registry);
    const refused = await tag(other);
    expect(refused.status).toBe(404);
    expect(codesOf(refused)).toEqual(['NAME_UNKNOWN']);
    expect(other.requests).toEqual([]);
    const pushed = await ask('POST', `/v2/${registry.host}/team/app/blobs/uploads/`);
    expect(pushed.status).toBe(405);
    expect(codesOf(pushed)).toEqual(['UNSUPPORTED']);
  });

  it('are not fetched before all members support storing them', async () => {
    const registry = await startImageRegistry([]);
    const { tag, blob } = await mirrorAt(1, [registry]);
    const refused = [await tag(registry), await blob(registry, digestOf('{}'))];
    expect(refused.map(({ status, text }) => [status, /upgrade/.test(text)])).toEqual([
      [409, true],
      [409, true],
    ]);
    expect(registry.requests).toEqual([]);
  });
});

describe.each(['named', 'unknown'] as const)('a slow layer whose size is %s', (size) => {
  async function slowLayer() {
    const registry = await startSlowRegistry(size);
    const { url } = await mirrorAt(2, [registry], 1);
    const get = (request?: RequestInit) =>
      fetch(`${url}/v2/${registry.host}/app/blobs/${digestOf(registry.layer)}`, request);
    return { registry, get };
  }

  it('is passed on to all clients while it arrives, and fetched once', async () => {
    const { registry, get } = await slowLayer();
    const leaving = await get();
    const whole = await get();
    expect(whole.headers.get('content-length')).toBe(size === 'named' ? String(registry.layer.length) : null);
    for await (const _ of leaving.body!) break;
    const resumed = get({ headers: { range: 'bytes=5-' } });
    if (size === 'named') await resumed;
    registry.finish();
    expect(digestOf(await whole.bytes())).toBe(digestOf(registry.layer));
    expect((await resumed).status).toBe(206);
    expect(digestOf(await (await resumed).bytes())).toEqual(digestOf(registry.layer.subarray(5)));
    expect(registry.requests).toHaveLength(1);
  });

  it('never arrives complete if it does not match its digest', async () => {
    const { registry, get } = await slowLayer();
    const answers = [await get(), await get({ headers: { range: 'bytes=0-' } })];
    registry.finish('wrong');
    await Promise.all(answers.map((answer) => expect(answer.bytes()).rejects.toThrow('terminated')));
  });
});
