import { describe, expect, it } from 'vitest';
import { forArchitecture, parseManifest } from '../../../../src/content/images/manifest.ts';

const part = (digest: string, more = {}) => ({ mediaType: 'some/type', digest, size: 1, ...more });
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
});
