import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { SecretSealer } from '../../../../node/server/secrets/sealer.ts';

const clusterKey = randomBytes(32);
const sealer = new SecretSealer({ clusterKey });
const TOKEN = { project: 'web', name: 'TOKEN' };
const VALUE = 'correct horse, battery — staple';

describe('a sealed value', () => {
  it('is readable by every node that has the cluster key', () => {
    expect(new SecretSealer({ clusterKey }).open(TOKEN, sealer.seal(TOKEN, VALUE))).toBe(VALUE);
  });

  it('differs each time, and does not reveal its content', () => {
    const sealed = sealer.seal(TOKEN, VALUE);
    expect(sealer.seal(TOKEN, VALUE)).not.toBe(sealed);
    expect(Buffer.from(sealed, 'base64url').includes('horse')).toBe(false);
  });

  it('is refused under another key or name, and when one byte is changed', () => {
    const sealed = sealer.seal(TOKEN, VALUE);
    const corrupt = expect.objectContaining({ code: 'corrupt' });
    expect(() => new SecretSealer({ clusterKey: randomBytes(32) }).open(TOKEN, sealed)).toThrow(corrupt);
    expect(() => sealer.open({ ...TOKEN, name: 'OTHER' }, sealed)).toThrow(corrupt);
    expect(() => sealer.open({ ...TOKEN, project: 'mail' }, sealed)).toThrow(corrupt);
    expect(() => sealer.open(TOKEN, '')).toThrow(corrupt);
    const bytes = Buffer.from(sealed, 'base64url');
    for (const at of bytes.keys()) {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 1;
      expect(() => sealer.open(TOKEN, changed.toString('base64url'))).toThrow(corrupt);
    }
  });
});
