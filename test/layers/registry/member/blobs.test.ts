import { describe, expect, it } from 'vitest';
import { Fault } from '../../../../src/base/errors.ts';
import { codesOf, digestOf, imageOf, serveRegistry } from './serve-registry.ts';

const BYTES = 'the bytes of a layer';

describe('blobs in the registry', () => {
  it('are read as a whole or in part, by repositories that have them', async () => {
    const { ask, pushBlob } = await serveRegistry();
    const digest = await pushBlob('team/app', BYTES);
    const path = `/v2/team/app/blobs/${digest}`;
    const whole = await ask('GET', path);
    expect(whole.status).toBe(200);
    expect(whole.text).toEqual(BYTES);
    expect(whole.headers['docker-content-digest']).toEqual(digest);
    const head = await ask('HEAD', path);
    expect(head.status).toBe(200);
    expect(head.text).toBe('');
    expect(head.headers['docker-content-digest']).toEqual(digest);
    expect(head.headers['content-length']).toBe(String(BYTES.length));
    const part = await ask('GET', path, { headers: { range: 'bytes=4-8' } });
    expect(part.status).toBe(206);
    expect(part.text).toBe('bytes');
    expect(part.headers['content-range']).toBe(`bytes 4-8/${BYTES.length}`);
    for (const range of ['bytes=100-200', 'bytes=8-4']) {
      expect((await ask('GET', path, { headers: { range } })).status).toBe(416);
    }
    const elsewhere = await ask('GET', `/v2/other/blobs/${digest}`);
    expect(elsewhere.status).toBe(404);
    expect(codesOf(elsewhere)).toEqual(['BLOB_UNKNOWN']);
  });

  it('are looked up at the leader if this node does not know them yet', async () => {
    const { ask, pushBlob, core } = await serveRegistry();
    const digest = await pushBlob('team/app', BYTES);
    const read = core.state.read.bind(core);
    core.state.read = async (consistency, view) =>
      await read(consistency, consistency === 'stale' ? () => null as never : view);
    expect((await ask('HEAD', `/v2/team/app/blobs/${digest}`)).status).toBe(200);
  });

  it('are uploaded again while the members that have them are unreachable', async () => {
    const { ask, pushBlob, blobs } = await serveRegistry();
    const digest = await pushBlob('app', BYTES);
    blobs.stat = async () => {
      throw new Fault('blobUnavailable', 'members that may have the blob are away');
    };
    expect((await ask('HEAD', `/v2/app/blobs/${digest}`)).status).toBe(404);
    const read = await ask('GET', `/v2/app/blobs/${digest}`);
    expect(read.status).toBe(503);
    expect(codesOf(read)).toEqual(['UNAVAILABLE']);
    expect(read.headers['retry-after']).toBe('1');
  });

  it('expire a day after their upload, unless a manifest lists them', async () => {
    const { ask, pushBlob, pushImage, core } = await serveRegistry();
    const lost = await pushBlob('team/app', 'lost');
    await pushImage('team/app', '1', BYTES);
    core.replica.at += 24 * 60 * 60 * 1000;
    core.replica.system({ kind: 'clock' });
    expect((await ask('HEAD', `/v2/team/app/blobs/${lost}`)).status).toBe(404);
    expect((await ask('HEAD', `/v2/team/app/blobs/${digestOf(BYTES)}`)).status).toBe(200);
  });

  it('are deleted, but not while a manifest needs them', async () => {
    const { ask, pushBlob, putManifest } = await serveRegistry();
    const digest = await pushBlob('team/app', BYTES);
    const path = `/v2/team/app/blobs/${digest}`;
    expect((await ask('DELETE', path)).status).toBe(202);
    expect((await ask('HEAD', path)).status).toBe(404);
    expect(codesOf(await ask('DELETE', path))).toEqual(['BLOB_UNKNOWN']);

    await pushBlob('team/app', BYTES);
    await pushBlob('team/app', '{}');
    const pushed = await putManifest('team/app', '1', imageOf(BYTES));
    const manifest = String(pushed.headers['docker-content-digest']);
    const refused = await ask('DELETE', path);
    expect(refused.status).toBe(405);
    expect(codesOf(refused)).toEqual(['UNSUPPORTED']);
    expect(refused.text).toContain(manifest);
    expect((await ask('DELETE', `/v2/team/app/manifests/${manifest}`)).status).toBe(202);
    expect((await ask('HEAD', path)).status).toBe(404);
  });
});
