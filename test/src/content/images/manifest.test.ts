import { describe, expect, it } from 'vitest';
import { parseManifest } from '../../../../src/content/images/manifest.ts';
import { canRun, forArchitecture } from '../../../../src/content/images/platform.ts';

const part = (digest: string, more = {}) => ({
  mediaType: 'application/vnd.oci.image.manifest.v1+json',
  digest,
  size: 1,
  ...more,
});
const parse = (text: string) => parseManifest(Buffer.from(text));
const indexOf = (...manifests: object[]) => {
  const manifest = parse(JSON.stringify({ schemaVersion: 2, manifests }));
  if (manifest.kind !== 'index') throw new Error('it is an index');
  return manifest;
};

describe('a manifest', () => {
  it('names the parts of an image', () => {
    const text = JSON.stringify({ schemaVersion: 2, config: part('c'), layers: [part('l')], annotations: { a: 'b' } });
    expect(parse(text)).toMatchObject({ config: { digest: 'c' }, layers: [{ digest: 'l' }] });
  });

  it('may have null for empty fields, and omit its version', () => {
    const empty = { urls: null, platform: null };
    const image = { config: part('c', empty), layers: null, manifests: null, annotations: null, subject: null };
    expect(parse(JSON.stringify(image))).toMatchObject({ kind: 'image', config: { digest: 'c' }, layers: [] });
    expect(parse('{"mediaType":"","manifests":null}')).toMatchObject({ kind: 'index', mediaType: null, manifests: [] });
    expect(forArchitecture(indexOf(part('a', empty)), 'amd64')?.digest).toBe('a');
  });

  it.each(['{', '{}', '[]', 'null', '{"schemaVersion":1}', '{"schemaVersion":2,"config":{},"layers":[]}'])(
    '%s is refused',
    (text) => expect(() => parse(text)).toThrow(expect.objectContaining({ code: 'invalidRequest' })),
  );
});

describe('of an index', () => {
  it('the image for the architecture of the machine is chosen, not an attestation', () => {
    const amd64 = part('a', { platform: { os: 'linux', architecture: 'amd64' } });
    const arm64 = part('b', { platform: { os: 'linux', architecture: 'arm64', variant: 'v8' } });
    const windows = part('w', { platform: { os: 'windows', architecture: 'amd64' } });
    const attestation = part('x', { platform: { os: 'unknown', architecture: 'unknown' } });
    const index = indexOf(windows, attestation, arm64, amd64);
    expect(forArchitecture(index, 'amd64')?.digest).toBe('a');
    expect(forArchitecture(index, 'arm64')?.digest).toBe('b');
    expect(forArchitecture(index, 's390x')).toBeNull();
    expect(forArchitecture(indexOf(part('only')), 'amd64')?.digest).toBe('only');
  });

  const on = (architecture: string, variant?: string) => ({ platform: { os: 'linux', architecture, variant } });

  it.each<[string, string, object, object]>([
    ['the baseline', 'amd64', on('amd64', 'v3'), on('amd64')],
    ['the baseline by its name', 'amd64', on('amd64', 'v2'), on('amd64', 'v1')],
    ['the oldest variant', 'amd64', on('amd64', 'v4'), on('amd64', 'v2')],
    ['the baseline of ARM', 'arm64', on('arm64', 'v8.2'), on('arm64')],
    ['another name of the architecture', 'arm64', on('arm', 'v7'), on('aarch64')],
    ['an entry with a platform', 'amd64', {}, on('amd64', 'v2')],
    ['no annotated attestation', 'amd64', { annotations: { 'vnd.docker.reference.type': 'attestation-manifest' } }, {}],
    ['no artifact', 'amd64', { ...on('amd64'), artifactType: 'application/spdx+json' }, on('amd64')],
    ['no other kind of content', 'amd64', { mediaType: 'application/xml' }, {}],
    ['an entry with malformed hints', 'amd64', on('s390x'), { annotations: { a: 1 }, platform: { variant: 8 } }],
  ])('%s is chosen', (_what, architecture, other, wanted) => {
    const entries = [part('other', other), part('wanted', wanted)];
    for (const order of [entries, entries.toReversed()]) {
      expect(forArchitecture(indexOf(...order), architecture)?.digest).toBe('wanted');
    }
  });
});

it.each([
  ['linux', 'x86_64', true],
  ['linux', '386', true],
  ['', '', true],
  ['linux', 'arm', false],
  ['windows', 'amd64', false],
])('whether amd64 runs an image for %s/%s: %s', (os, architecture, expected) => {
  expect(canRun({ os, architecture }, 'amd64')).toBe(expected);
});
