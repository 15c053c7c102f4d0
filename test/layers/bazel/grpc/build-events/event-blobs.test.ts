import { describe, expect, it } from 'vitest';
import { EventBlobs } from '../../../../../layers/bazel/grpc/build-events/event-blobs.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/limits.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import type { EventBlob } from '../../../../../layers/bazel/rules/invocation.ts';

function useStore() {
  const blobs = new Map<string, Uint8Array>();
  const events = new EventBlobs({
    blobs: {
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
  const read = (kept: readonly EventBlob[]) =>
    Buffer.concat(kept.map(({ blob }) => blobs.get(blob.replace('sha256:', '')) ?? Buffer.alloc(0))).toString();
  return { blobs, events, read };
}

describe('the event blobs of a build', () => {
  it('contain all events in order and remain few', async () => {
    const { events, read } = useStore();
    let kept: readonly EventBlob[] = [];
    let all = '';
    for (let n = 0; n < 300; n += 1) {
      const text = `${n} `.repeat(1 + (n % 7));
      all += text;
      kept = await events.add(kept, Buffer.from(text));
      expect(kept.length).toBeLessThan(12);
    }
    expect(read(kept)).toBe(all);
  });

  it('remain unchanged when one cannot be read for merging', async () => {
    const { events, blobs } = useStore();
    const first = await events.add([], Buffer.from('a'));
    blobs.clear();
    expect(await events.add(first, Buffer.from('b'))).toMatchObject([...first, { bytes: 1 }]);
  });

  it('are not merged beyond their maximum size, and have a total limit', async () => {
    const { events } = useStore();
    const full = await events.add([], Buffer.alloc(GRPC_LIMITS.eventBlobBytes));
    expect(await events.add(full, Buffer.alloc(GRPC_LIMITS.eventBlobBytes / 2))).toHaveLength(2);
    const most = [{ blob: full[0]!.blob, bytes: LIMITS.invocationBytes }];
    await expect(events.add(most, Buffer.from('x'))).rejects.toMatchObject({
      code: 'tooLarge',
      details: { limit: { name: 'invocationBytes' } },
    });
  });
});
