import { describe, expect, it } from 'vitest';
import { codesOf, digestOf, imageOf, INDEX, serveRegistry } from './serve-registry.ts';

describe('the registry lists', () => {
  it('the tags of a repository in pages', async () => {
    const { ask, pushImage } = await serveRegistry();
    const unknown = await ask('GET', '/v2/app/tags/list');
    expect(unknown.status).toBe(404);
    expect(codesOf(unknown)).toEqual(['NAME_UNKNOWN']);
    for (const tag of ['b', 'a', 'C', 'd']) await pushImage('app', tag);
    await pushImage('app/more', 'x');
    const list = async (query: string) => {
      const { headers, json } = await ask('GET', `/v2/app/tags/list${query}`);
      return [json<{ tags: string[] }>().tags.join(' '), headers['link']];
    };
    expect(await list('')).toEqual(['C a b d', undefined]);
    expect(await list('?n=2')).toEqual(['C a', '</v2/app/tags/list?n=2&last=a>; rel="next"']);
    expect(await list('?n=2&last=a')).toEqual(['b d', undefined]);
    expect(await list('?last=b')).toEqual(['d', undefined]);
    expect(await list('?n=0')).toEqual(['', undefined]);
    expect((await ask('GET', '/v2/app/tags/list?n=-1')).status).toBe(400);
    const digest = await pushImage('untagged', '1');
    await ask('DELETE', '/v2/untagged/manifests/1');
    expect((await ask('GET', '/v2/untagged/tags/list')).json()).toEqual({ name: 'untagged', tags: [] });
    expect(digest).toMatch(/^sha256:/);
  });

  it('all repositories', async () => {
    const { ask, pushImage } = await serveRegistry();
    for (const name of ['team/sub/app', 'app', 'team/app']) await pushImage(name, '1');
    const repositories = ['default/app', 'team/app', 'team/sub/app'];
    expect((await ask('GET', '/v2/_catalog')).json()).toEqual({ repositories });
    const page = await ask('GET', '/v2/_catalog?n=1&last=default/app');
    expect(page.json()).toEqual({ repositories: ['team/app'] });
    expect(page.headers['link']).toBe('</v2/_catalog?n=1&last=team%2Fapp>; rel="next"');
  });

  it('the manifests that refer to another one, by their type', async () => {
    const { ask, pushImage, putManifest } = await serveRegistry();
    const subject = { mediaType: 'x/y', digest: digestOf('not pushed yet'), size: 3 };
    await pushImage('app', '1', 'layer');
    const refer = async (tag: string, more: object) => {
      const answer = await putManifest('app', tag, imageOf('layer', { subject, ...more }));
      expect(answer.status).toBe(201);
      expect(answer.headers['oci-subject']).toEqual(subject.digest);
      return String(answer.headers['docker-content-digest']);
    };
    const signature = await refer('s', { artifactType: 'x/signature', annotations: { by: 'Ann' } });
    const image = await refer('i', {});

    const path = `/v2/app/referrers/${subject.digest}`;
    const all = await ask('GET', path);
    expect(all.status).toBe(200);
    expect(all.headers['content-type']).toEqual(INDEX);
    expect(all.headers['oci-filters-applied']).toBeUndefined();
    const { manifests, ...index } = all.json<{ manifests: { digest: string }[] }>();
    expect(index).toEqual({ schemaVersion: 2, mediaType: INDEX });
    expect(manifests.map(({ digest }) => digest).toSorted()).toEqual([signature, image].toSorted());

    const signatures = await ask('GET', `${path}?artifactType=x/signature`);
    expect(signatures.headers['oci-filters-applied']).toBe('artifactType');
    expect(signatures.json<{ manifests: object[] }>().manifests).toEqual([
      expect.objectContaining({ digest: signature, artifactType: 'x/signature', annotations: { by: 'Ann' } }),
    ]);
    expect((await ask('GET', `/v2/unknown/referrers/${digestOf('')}`)).json()).toEqual({ ...index, manifests: [] });
    expect((await ask('GET', '/v2/app/referrers/sha256:12')).status).toBe(400);
  });

  it('many of those manifests in pages', async () => {
    const { ask, pushImage, putManifest } = await serveRegistry();
    const subject = { mediaType: 'x/y', digest: digestOf('subject'), size: 3 };
    await pushImage('app', '1', 'layer');
    for (let at = 0; at < 101; at += 1) {
      await putManifest('app', 'same', imageOf('layer', { subject, annotations: { at: String(at) } }));
    }
    const first = await ask('GET', `/v2/app/referrers/${subject.digest}`);
    const next = /^<(.*)>; rel="next"$/.exec(String(first.headers['link']))?.[1] ?? '';
    const last = await ask('GET', next);
    const counts = [first, last].map((page) => page.json<{ manifests: object[] }>().manifests.length);
    expect(counts).toEqual([100, 1]);
    expect(last.headers['link']).toBeUndefined();
  });
});
