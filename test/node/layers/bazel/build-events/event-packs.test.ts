import { describe, expect, it } from 'vitest';
import { EventPacks } from '../../../../../node/layers/bazel/build-events/event-packs.ts';
import { GRPC_LIMITS } from '../../../../../node/layers/grpc/limits.ts';
import type { EventPack } from '../../../../../src/invocations/invocation.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';

function useStore() {
  const blobs = new Map<string, Uint8Array>();
  const packs = new EventPacks({
    host: {
      async put({ hash }, source) {
        const bytes = Buffer.concat(await Array.fromAsync(source));
        blobs.set(hash, bytes);
        return { size: bytes.length, existed: false, copies: 2 };
      },
    },
    store: {
      async readWhole({ hash }) {
        const bytes = blobs.get(hash);
        if (bytes === undefined) throw new Error('gone');
        return bytes;
      },
    },
    now: () => 0,
  });
  const read = (kept: readonly EventPack[]) =>
    Buffer.concat(kept.map(({ blob }) => blobs.get(blob.replace('sha256:', '')) ?? Buffer.alloc(0))).toString();
  return { blobs, packs, read };
}

describe('the packs of a build', () => {
  it('contain all events in order and remain few', async () => {
    const { packs, read } = useStore();
    let kept: readonly EventPack[] = [];
    let all = '';
    for (let n = 0; n < 300; n += 1) {
      const text = `${n} `.repeat(1 + (n % 7));
      all += text;
      kept = await packs.add(kept, Buffer.from(text));
      expect(kept.length).toBeLessThan(12);
    }
    expect(read(kept)).toBe(all);
  });

  it('remain unchanged when one cannot be read for merging', async () => {
    const { packs, blobs } = useStore();
    const first = await packs.add([], Buffer.from('a'));
    blobs.clear();
    expect(await packs.add(first, Buffer.from('b'))).toMatchObject([...first, { bytes: 1 }]);
  });

  it('are not merged beyond their maximum size, and have a total limit', async () => {
    const { packs } = useStore();
    const full = await packs.add([], Buffer.alloc(GRPC_LIMITS.eventPackBytes));
    expect(await packs.add(full, Buffer.alloc(GRPC_LIMITS.eventPackBytes / 2))).toHaveLength(2);
    const most = [{ blob: full[0]!.blob, bytes: LIMITS.invocationBytes }];
    await expect(packs.add(most, Buffer.from('x'))).rejects.toMatchObject({
      code: 'tooLarge',
      details: { limit: { name: 'invocationBytes' } },
    });
  });
});
