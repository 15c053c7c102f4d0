import { hash } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { responseTo, readReply, type Reply } from '../../../node/server/http/serving.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import { codesOf, digestOf, IMAGE, imageOf, INDEX, LAYER, serveRegistry } from './serve-registry.ts';

const DOCKER = 'application/vnd.docker.distribution.manifest.v2+json';
const DOCKER_LIST = 'application/vnd.docker.distribution.manifest.list.v2+json';

const childOf = (digest: string) => ({ mediaType: IMAGE, digest, size: 1 });
const digestIn = ({ headers }: Reply): string => String(headers['docker-content-digest']);

describe('manifests in the registry', () => {
  it('are read as they were pushed, by tag and by digest', async () => {
    const { ask, pushBlob } = await serveRegistry();
    await pushBlob('team/sub/app', '{}');
    await pushBlob('team/sub/app', 'layer');
    const body = JSON.stringify({ ...imageOf('layer'), 'x-unknown': [1, null] }, null, 3);
    const headers = { 'content-type': 'application/vnd.oci.image.manifest.v1+json; charset=utf-8' };
    const pushed = await ask('PUT', '/v2/team/sub/app/manifests/v1.0', { headers, body });
    const digest = digestOf(body);
    expect(pushed.status).toBe(201);
    expect(pushed.headers).toMatchObject({
      location: `/v2/team/sub/app/manifests/${digest}`,
      'docker-content-digest': digest,
    });
    for (const reference of ['v1.0', digest]) {
      const path = `/v2/team/sub/app/manifests/${reference}`;
      const expected = {
        'content-type': 'application/vnd.oci.image.manifest.v1+json',
        'docker-content-digest': digest,
      };
      const got = await ask('GET', path);
      expect(got.status).toBe(200);
      expect(got.text).toEqual(body);
      expect(got.headers).toMatchObject(expected);
      const head = await ask('HEAD', path);
      expect(head.status).toBe(200);
      expect(head.text).toBe('');
      expect(head.headers).toMatchObject({ ...expected, 'content-length': String(body.length) });
    }
    const unknown = await ask('GET', '/v2/team/sub/app/manifests/v2.0');
    expect(unknown.status).toBe(404);
    expect(codesOf(unknown)).toEqual(['MANIFEST_UNKNOWN']);
  });

  it('belong to the project that their name begins with, or else to the default one', async () => {
    const { ask, pushImage, core } = await serveRegistry();
    await pushImage('app', '1');
    expect((await ask('HEAD', '/v2/default/app/manifests/1')).status).toBe(200);
    await pushImage('team/sub/app', '1');
    const found = [...core.replica.state.names.values()].map(({ project, name }) => `${project} ${name}`);
    expect(found.filter((name) => name.endsWith(':1'))).toEqual(['default app:1', 'team sub/app:1']);
  });

  it('count with the sizes of their blobs, whatever sizes they declare', async () => {
    const { pushBlob, putManifest, core } = await serveRegistry();
    for (const blob of ['{}', 'layer']) await pushBlob('team/app', blob);
    const image = { ...imageOf('layer'), layers: [{ mediaType: LAYER, digest: digestOf('layer'), size: 0 }] };
    expect((await putManifest('team/app', '1', image)).status).toBe(201);
    expect(core.replica.state.names.bytes.of('team')).toBe(`{}layer${JSON.stringify(image)}`.length);
  });

  it('count the blobs that they share once, also with an index that lists them', async () => {
    const { pushBlob, putManifest, core } = await serveRegistry();
    core.replica.system({ kind: 'raiseLevel', level: FEATURES.blobSizesOfNames });
    const image = imageOf('layer');
    const other = { ...image, annotations: { commit: '2' } };
    const index = { schemaVersion: 2, mediaType: INDEX, manifests: [childOf(digestOf(JSON.stringify(image)))] };
    for (const repository of ['team/app', 'team/tool']) {
      for (const blob of ['{}', 'layer']) await pushBlob(repository, blob);
    }
    expect((await putManifest('team/app', '1', image)).status).toBe(201);
    expect((await putManifest('team/tool', '2', other)).status).toBe(201);
    expect((await putManifest('team/app', 'all', index, {})).status).toBe(201);
    const stored = ['{}', 'layer', ...[image, other, index].map((manifest) => JSON.stringify(manifest))];
    expect(core.replica.state.names.bytes.of('team')).toBe(stored.join('').length);
  });

  it('may be a cache of BuildKit, which is an index of blobs', async () => {
    const { pushBlob, putManifest, ask } = await serveRegistry();
    const config = {
      mediaType: 'application/vnd.buildkit.cacheconfig.v0',
      digest: await pushBlob('cache', '{}'),
      size: 2,
    };
    const layer = { mediaType: LAYER, digest: digestOf('layer'), size: 5 };
    const push = () =>
      putManifest('cache', '1', { schemaVersion: 2, mediaType: INDEX, manifests: [layer, config] }, {});
    expect(codesOf(await push())).toEqual(['MANIFEST_BLOB_UNKNOWN']);
    await pushBlob('cache', 'layer');
    expect((await push()).status).toBe(201);
    expect((await ask('GET', `/v2/cache/blobs/${layer.digest}`)).text).toBe('layer');
    expect((await ask('DELETE', `/v2/cache/blobs/${layer.digest}`)).status).toBe(405);
    const found = await ask('GET', '/v2/cache/manifests/1');
    expect(found.headers['content-type']).toBe(INDEX);
    expect((await ask('DELETE', `/v2/cache/manifests/${digestOf(found.bytes)}`)).status).toBe(202);
  });

  it('are refused while the repository lacks the blobs that they reference', async () => {
    const { pushBlob, putManifest, blobs, core } = await serveRegistry();
    await pushBlob('team/app', '{}');
    await pushBlob('other', 'layer');
    const refused = await putManifest('team/app', '1', imageOf('layer'));
    expect(refused.status).toBe(404);
    expect(codesOf(refused)).toEqual(['MANIFEST_BLOB_UNKNOWN']);
    expect(refused.text).toContain(digestOf('layer'));
    const child = { mediaType: 'x/y', digest: digestOf('no manifest'), size: 3 };
    const index = { schemaVersion: 2, mediaType: INDEX, manifests: [child] };
    expect(codesOf(await putManifest('team/app', '1', index, {}))).toEqual(['MANIFEST_BLOB_UNKNOWN']);

    const layer = await pushBlob('team/app', 'layer');
    blobs.stored.delete(layer.slice('sha256:'.length));
    expect(codesOf(await putManifest('team/app', '1', imageOf('layer')))).toEqual(['MANIFEST_BLOB_UNKNOWN']);
    expect([...core.replica.state.names.values()].filter(({ space }) => space === 'image')).toEqual([]);
  });

  it.each([
    [new Rejection('notFound', 'its object is lost'), 404],
    [new Fault('bucketUnavailable', 'the bucket does not answer'), 201],
  ])('whose listed layer cannot be read, because %s, get the status %d', async (error, status) => {
    const { pushBlob, putManifest, blobs } = await serveRegistry();
    await pushBlob('app', '{}');
    await pushBlob('app', 'layer');
    vi.spyOn(blobs, 'open').mockRejectedValue(error);
    expect((await putManifest('app', '1', imageOf('layer'))).status).toBe(status);
  });

  it('are refused if they list an image whose layer is lost', async () => {
    const { pushImage, putManifest, blobs } = await serveRegistry();
    const index = { schemaVersion: 2, mediaType: INDEX, manifests: [childOf(await pushImage('app', '1', 'layer'))] };
    const text = JSON.stringify(index);
    expect((await putManifest('app', 'inner', index, {})).status).toBe(201);
    const outer = { ...index, manifests: [{ mediaType: INDEX, digest: digestOf(text), size: text.length }] };
    expect((await putManifest('app', 'outer', outer, {})).status).toBe(201);
    blobs.stored.delete(digestOf('layer').slice('sha256:'.length));
    for (const one of [index, outer])
      expect(codesOf(await putManifest('app', 'all', one, {}))).toEqual(['MANIFEST_BLOB_UNKNOWN']);
  });

  it('may list foreign layers', async () => {
    const { pushBlob, putManifest } = await serveRegistry();
    await pushBlob('app', '{}');
    const urls = ['https://layers.example/1'];
    const layers = [{ mediaType: LAYER, digest: digestOf('elsewhere'), size: 9, urls }];
    expect((await putManifest('app', '1', imageOf('', { layers }))).status).toBe(201);
  });

  it('of Docker and of unknown types are accepted, if their references can be determined', async () => {
    const { ask, pushImage, pushBlob, putManifest } = await serveRegistry();
    await pushImage('app', 'oci', 'layer');
    for (const type of [DOCKER, 'application/vnd.example.thing+json']) {
      const manifest = imageOf('layer', { mediaType: type });
      const pushed = await putManifest('app', 'other', manifest, { 'content-type': type });
      expect(pushed.status).toBe(201);
      expect((await ask('GET', '/v2/app/manifests/other')).headers['content-type']).toBe(type);
      const child = { mediaType: type, digest: pushed.headers['docker-content-digest'], size: 1 };
      const list = { schemaVersion: 2, mediaType: DOCKER_LIST, manifests: [child] };
      expect((await putManifest('app', 'list', list, { 'content-type': DOCKER_LIST })).status).toBe(201);
    }
    await pushBlob('app', 'blob');
    expect(codesOf(await putManifest('app', 'x', { schemaVersion: 2 }, {}))).toEqual(['MANIFEST_INVALID']);
  });

  it.each([
    ['an older Docker manifest', { schemaVersion: 1, layers: [] }, {}],
    ['both layers and manifests', { schemaVersion: 2, layers: [], manifests: [] }, {}],
    ['another type than it says', imageOf('layer'), { 'content-type': DOCKER }],
    ['a malformed layer', { layers: [{ digest: digestOf(''), size: -1 }] }, {}],
    ['text', 'text', {}],
  ])('are refused with %s', async (_, manifest, headers) => {
    const { putManifest } = await serveRegistry();
    const answer = await putManifest('app', '1', manifest as object, headers);
    expect(answer.status).toBe(400);
    expect(codesOf(answer)).toEqual(['MANIFEST_INVALID']);
  });

  it('are refused with another digest or a size above 4 MiB', async () => {
    const { open, pushImage, putManifest } = await serveRegistry();
    await pushImage('app', '1', 'layer');
    const other = await putManifest('app', digestOf('other'), imageOf('layer'));
    expect(other.status).toBe(400);
    expect(codesOf(other)).toEqual(['DIGEST_INVALID']);
    const large = open('PUT', '/v2/app/manifests/1', { 'content-length': String(4 * 1024 * 1024 + 1) });
    const answer = responseTo(large);
    large.flushHeaders();
    const refused = await readReply(await answer);
    expect(refused.status).toBe(413);
    expect(codesOf(refused)).toEqual(['SIZE_INVALID']);
    large.destroy();
  });

  it('may have and list digests by SHA-512', async () => {
    const { ask, putManifest, pushBlob } = await serveRegistry();
    await pushBlob('app', '{}');
    const digest = `sha512:${hash('sha512', 'layer')}`;
    expect((await ask('POST', `/v2/app/blobs/uploads/?digest=${digest}`, { body: 'layer' })).status).toBe(201);
    const manifest = imageOf('', { layers: [{ mediaType: LAYER, digest, size: 5 }] });
    const own = `sha512:${hash('sha512', JSON.stringify(manifest))}`;
    const pushed = await putManifest('app', `${own}?tag=1`, manifest);
    expect(pushed.status).toBe(201);
    expect(pushed.headers['docker-content-digest']).toEqual(own);
    expect((await ask('HEAD', '/v2/app/manifests/1')).headers['docker-content-digest']).toBe(own);
    expect((await ask('GET', `/v2/app/blobs/${digest}`)).text).toBe('layer');
  });

  it('get several tags at once', async () => {
    const { ask, pushImage, putManifest } = await serveRegistry();
    const digest = await pushImage('app', '1', 'layer');
    const pushed = await putManifest('app', `${digest}?tag=1.2&tag=latest`, imageOf('layer'));
    expect(pushed.status).toBe(201);
    expect(pushed.headers['oci-tag']).toBe('1.2, latest');
    expect((await ask('GET', '/v2/app/tags/list')).json()).toEqual({ name: 'app', tags: ['1', '1.2', 'latest'] });
    const tags = Array.from({ length: 101 }, (_, at) => `tag=${at}`).join('&');
    expect((await putManifest('app', `${digest}?${tags}`, imageOf('layer'))).status).toBe(414);
  });

  it('are deleted with their tags, and tags alone', async () => {
    const { ask, pushImage, core } = await serveRegistry();
    const first = await pushImage('app', '1', 'one');
    await pushImage('app', '2', 'one');
    await pushImage('app', '3', 'other');
    expect((await ask('DELETE', '/v2/app/manifests/2')).status).toBe(202);
    expect((await ask('HEAD', '/v2/app/manifests/2')).status).toBe(404);
    expect((await ask('HEAD', `/v2/app/manifests/${first}`)).status).toBe(200);
    const proposed = core.proposed.length;
    expect((await ask('DELETE', `/v2/app/manifests/${first}`)).status).toBe(202);
    expect(core.proposed.length - proposed).toBe(1);
    expect((await ask('GET', '/v2/app/tags/list')).json()).toEqual({ name: 'app', tags: ['3'] });
    const again = await ask('DELETE', `/v2/app/manifests/${first}`);
    expect(again.status).toBe(404);
    expect(codesOf(again)).toEqual(['MANIFEST_UNKNOWN']);
  });

  it('that only a deleted index needs are deleted with it, with their signatures', async () => {
    const { ask, pushImage, putManifest } = await serveRegistry();
    const platforms = await Promise.all(
      ['amd64', 'arm64', 'riscv64', 's390x'].map((one) => pushImage('app', one, one)),
    );
    const [only, inner, tagged, shared] = platforms as [string, string, string, string];
    const signature = digestIn(await putManifest('app', 'signed', imageOf('amd64', { subject: childOf(only) })));
    const indexes: string[] = [];
    for (const children of [[inner], [shared], []]) {
      const manifests = (children.length > 0 ? children : [only, tagged, shared, indexes[0]!]).map(childOf);
      const index = { schemaVersion: 2, mediaType: INDEX, manifests };
      indexes.push(digestIn(await putManifest('app', `index${indexes.length}`, index, {})));
    }
    for (const tag of ['amd64', 'arm64', 's390x', 'signed', 'index0']) await ask('DELETE', `/v2/app/manifests/${tag}`);
    const refused = await ask('DELETE', `/v2/app/manifests/${only}`);
    expect(refused.status).toBe(405);
    expect(codesOf(refused)).toEqual(['UNSUPPORTED']);
    expect(refused.text).toContain(indexes[2]);

    expect((await ask('DELETE', `/v2/app/manifests/${indexes[2]}`)).status).toBe(202);
    const statuses = async (...digests: readonly string[]) =>
      await Promise.all(digests.map(async (one) => (await ask('HEAD', `/v2/app/manifests/${one}`)).status));
    expect(await statuses(indexes[2]!, indexes[0]!, only, inner, signature)).toEqual([404, 404, 404, 404, 404]);
    expect(await statuses(tagged, shared, indexes[1]!)).toEqual([200, 200, 200]);
    expect((await ask('GET', '/v2/app/tags/list')).json()).toEqual({ name: 'app', tags: ['index1', 'riscv64'] });
  });

  it('are not listed by an index if they are deleted while it is pushed', async () => {
    const { ask, pushImage, putManifest, core } = await serveRegistry();
    const child = await pushImage('app', '1');
    const propose = core.state.propose.bind(core);
    core.state.propose = async (who, command, view) => {
      core.state.propose = propose;
      expect((await ask('DELETE', `/v2/app/manifests/${child}`)).status).toBe(202);
      return await propose(who, command, view);
    };
    const index = { schemaVersion: 2, mediaType: INDEX, manifests: [childOf(child)] };
    expect((await putManifest('app', 'index', index, {})).status).toBe(409);
    expect((await ask('HEAD', '/v2/app/manifests/index')).status).toBe(404);
  });

  it('are deleted without the tags that have moved to another manifest meanwhile', async () => {
    const { ask, pushImage, core } = await serveRegistry();
    const old = await pushImage('app', 'latest', 'old');
    const propose = core.state.propose.bind(core);
    core.state.propose = async (who, command, view) => {
      core.state.propose = propose;
      // Another client tags the old manifest again, and moves the tag, just before the manifest is deleted.
      await pushImage('app', 'again', 'old');
      await pushImage('app', 'latest', 'new');
      return await propose(who, command, view);
    };
    expect((await ask('DELETE', `/v2/app/manifests/${old}`)).status).toBe(202);
    expect((await ask('GET', '/v2/app/tags/list')).json()).toEqual({ name: 'app', tags: ['latest'] });
  });
});
