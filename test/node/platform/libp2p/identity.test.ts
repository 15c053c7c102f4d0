import { describe, expect, test } from 'vitest';
import {
  createNodeKey,
  decodeNodeKey,
  encodeNodeKey,
  loadNodeKey,
  nodeIdOf,
} from '../../../../node/platform/libp2p/identity.ts';
import { Fault } from '../../../../src/base/errors.ts';

function folder(read: (stored: Map<string, string>, name: string) => string | null) {
  const stored = new Map<string, string>();
  return {
    stored,
    readSecret: async (name: string) => read(stored, name),
    writeSecret: async (name: string, content: string) => void stored.set(name, content),
  };
}

describe("the node's key", () => {
  test('identifies the same node after it was stored and loaded', async () => {
    const key = await createNodeKey();
    expect(nodeIdOf(decodeNodeKey(encodeNodeKey(key)))).toBe(nodeIdOf(key));
    expect(nodeIdOf(key)).toMatch(/^12D3KooW/);
  });

  test('is created at the first start and kept', async () => {
    const files = folder((stored, name) => stored.get(name) ?? null);
    const first = await loadNodeKey(files);
    expect(files.stored.size).toBe(1);
    expect(nodeIdOf(await loadNodeKey(files))).toBe(nodeIdOf(first));
  });

  test('is not replaced when it exists but cannot be read', async () => {
    const files = folder(() => {
      throw Object.assign(new Error('not allowed'), { code: 'EACCES' });
    });
    await expect(loadNodeKey(files)).rejects.toThrow('not allowed');
    expect(files.stored.size).toBe(0);
  });

  test('causes a fault when it is damaged', async () => {
    await expect(loadNodeKey(folder(() => 'AAAA'))).rejects.toThrow(Fault);
    await expect(loadNodeKey(folder(() => ''))).rejects.toThrow(Fault);
  });
});
