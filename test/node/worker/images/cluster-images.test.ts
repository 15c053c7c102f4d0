import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  type LayoutStores,
  type RunnableImage,
  writeImageLayout,
} from '../../../../node/worker/images/image-layout.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { parseManifest } from '../../../../src/content/images/manifest.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { clusterWith } from './cluster-with-image.ts';

describe('images of the registry of the cluster', () => {
  it('are refused if their config is as large as a layer, of which nothing stays in memory', async () => {
    const config = { mediaType: null, digest: `sha512:${hash('sha512', '{}')}`, size: 2 };
    const manifest = parseManifest(Buffer.from(JSON.stringify({ config, layers: [] }))) as RunnableImage;
    let state = 'unread';
    const open: LayoutStores['blobs']['open'] = async (_, range) => ({
      size: 1e10,
      stream: (async function* () {
        yield Buffer.from('{}');
        state = `read up to ${range?.end}`;
      })(),
    });
    const image = { name: digestOf(Buffer.from('')), bytes: Buffer.from('{}'), manifest, storedAs: 'app:1' };
    const writing = writeImageLayout(
      { blobs: { open } } as LayoutStores,
      image,
      'unused',
      new AbortController().signal,
    );
    await expect(writing).rejects.toMatchObject({ code: 'invalidRequest' });
    expect(state).toBe(`read up to ${LIMITS.manifestBytes}`);
  });

  it('are not replaced by others with the same name, which only a digest identifies', async () => {
    const images = clusterWith('team/app:1', Buffer.from('{}'), new Map());
    expect(await images.find('team/app:1')).toMatchObject({ manifest: { hash: digestOf(Buffer.from('{}')).hash } });
    expect(await images.find('team/other:1')).toBeNull();
    await expect(images.find('team/app:2')).rejects.toMatchObject({ code: 'notFound' });
    expect(await images.find(`team/app@${formatName(digestOf(Buffer.from('other')))}`)).toBeNull();
  });

  describe('in an index', () => {
    const blobs = new Map<string, Buffer>();
    const add = (content: object, more = {}) => {
      const bytes = Buffer.from(JSON.stringify(content));
      const digest = formatName(digestOf(bytes));
      blobs.set(digest, bytes);
      return { digest, size: bytes.length, ...more };
    };
    const image = { config: add({}), layers: [] };
    const nested = (levels: number): object => (levels === 0 ? add(image) : add({ manifests: [nested(levels - 1)] }));
    async function choose(...manifests: object[]): Promise<string> {
      const images = clusterWith('team/app:1', Buffer.from(JSON.stringify({ manifests })), blobs);
      const where = { temporary: await tempFolder(), signal: new AbortController().signal };
      return await images.withLayout((await images.find('team/app:1'))!, where, async (folder) => {
        return JSON.parse(readFileSync(join(folder, 'index.json'), 'utf8')).manifests[0].digest;
      });
    }

    it('are found in further indexes, up to a limit', async () => {
      expect(await choose(nested(3))).toBe(add(image).digest);
      await expect(choose(nested(4))).rejects.toThrow('more than 4 indexes');
    });

    it('are refused with the platforms that exist', async () => {
      const on = (os: string, architecture: string, variant = '') =>
        add(image, { platform: { os, architecture, variant } });
      const choosing = choose(on('linux', 'arm', 'v7'), on('windows', 'amd64'), on('unknown', 'unknown'));
      await expect(choosing).rejects.toThrow(/, only for linux\/arm\/v7, windows\/amd64$/);
    });

    it('are refused with their type if they are artifacts', async () => {
      const config = add({}, { mediaType: 'application/vnd.cncf.helm.config.v1+json' });
      await expect(choose(add({ config, layers: [] }))).rejects.toThrow('type application/vnd.cncf.helm');
    });
  });

  it('have all layers that the cluster has, with any digest function', async () => {
    const blobs = new Map<string, Buffer>();
    const add = (text: string, by: 'sha256' | 'sha512') => {
      const digest = `${by}:${hash(by, text)}`;
      blobs.set(digest, Buffer.from(text));
      return { mediaType: 'application/vnd.oci.image.layer.v1.tar', digest, size: text.length };
    };
    const urls = ['https://layers.example/1'];
    const elsewhere = { ...add('elsewhere', 'sha256'), urls };
    blobs.delete(elsewhere.digest);
    const layers = [add('a', 'sha256'), add('b', 'sha512'), { ...add('c', 'sha256'), urls }, elsewhere];
    const config = { ...add('{}', 'sha512'), mediaType: 'application/vnd.oci.image.config.v1+json' };
    const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, config, layers }));
    const images = clusterWith('team/app:1', manifest, blobs);
    const where = { temporary: await tempFolder(), signal: new AbortController().signal };
    await images.withLayout((await images.find('team/app:1'))!, where, async (folder) => {
      const json = (path: string) => JSON.parse(readFileSync(join(folder, path), 'utf8'));
      const [docker] = json('manifest.json');
      const contents = docker.Layers.map((path: string) => readFileSync(join(folder, path), 'utf8'));
      expect(contents).toEqual(['a', 'b', 'c']);
      // Podman does not accept a config with another digest.
      const [{ digest }] = json('index.json').manifests;
      const written = json(`blobs/${digest.replace(':', '/')}`);
      expect(written).toMatchObject({ config: { digest: `sha256:${hash('sha256', '{}')}` }, layers });
      expect(json(docker.Config)).toEqual({});
    });
  });
});
