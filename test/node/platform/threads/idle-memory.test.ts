import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { createIdleCheck } from '../../../../node/platform/threads/idle-memory.ts';

const MIB = 1024 * 1024;
const RETURNED = ['free', 'shrink', 'free', 'shrink', 'trim'];

function thread(liveBytes = 30 * MIB) {
  const state = { busyMs: 0, heapBytes: 3 * liveBytes, objectBytes: 10 * MIB };
  const calls: string[] = [];
  const check = createIdleCheck({
    busyMs: () => state.busyMs,
    heapBytes: () => state.heapBytes,
    objectBytes: () => state.objectBytes,
    freeBuffers: () => calls.push('free'),
    trim: () => calls.push('trim'),
    shrinkHeap() {
      calls.push('shrink');
      state.heapBytes = liveBytes;
      state.busyMs += 1_000;
    },
  });
  /** @returns the calls during intervals with this much work */
  const after = (...busyMs: readonly number[]): readonly string[] => {
    for (const ms of busyMs) {
      state.busyMs += ms;
      check();
    }
    return calls.splice(0);
  };
  return { state, after, idle: () => after(...Array.from({ length: 50 }, () => 40)) };
}

describe('costs of returning memory', () => {
  it('are two collections after the start, although these make the thread busy', () => {
    const { idle } = thread();
    expect(idle()).toEqual(RETURNED);
    expect(idle()).toEqual([]);
  });

  it('are none during work with short gaps', () => {
    expect(thread().after(900, 0, 900, 0, 900, 900, 0, 900)).toEqual([]);
  });

  it('are none in a gap of 24 s, also if the work came between two collections', () => {
    const { after } = thread();
    expect(after(900, 0, 0)).toEqual(['free', 'shrink']);
    expect(after(900, 900, 0, 0, 0, 0, 0, 0)).toEqual([]);
    expect(after(0)).toEqual(['free', 'shrink']);
  });

  it.each([
    [10, 6, RETURNED],
    [30, 7, []],
    [30, 9, RETURNED],
    [1_000, 90, []],
    [1_000, 110, RETURNED],
  ])('for a heap of %i MiB that grew by %i MiB are %j', (live, growth, calls) => {
    const { state, idle } = thread(live * MIB);
    idle();
    state.heapBytes += growth * MIB;
    expect(idle()).toEqual(calls);
  });
});

describe('a thread that never becomes idle', () => {
  const twoMinutesOf = (...pattern: number[]) => Array.from({ length: 30 }, (_, n) => pattern[n % pattern.length]!);

  it.each([[[400]], [[400, 40, 40]]])('frees its buffers once a minute during light work: %j', (pattern) => {
    expect(thread().after(...twoMinutesOf(900, ...pattern))).toEqual(['free', 'trim', 'free', 'trim']);
  });

  it('is not interrupted during heavy work', () => {
    expect(thread().after(...twoMinutesOf(3000))).toEqual([]);
  });
});

describe('an idle thread', () => {
  it('frees its buffers after work, even if V8 has shrunk the heap meanwhile', () => {
    const { state, after, idle } = thread();
    idle();
    state.heapBytes += 50 * MIB;
    after(900);
    state.heapBytes -= 50 * MIB;
    expect(idle()).toEqual(RETURNED);
  });

  it('starts no collection of so many objects that its pause could cause an election', () => {
    const { state, idle } = thread(300 * MIB);
    state.objectBytes = 300 * MIB;
    expect(idle()).toEqual(['free', 'free', 'trim']);
    expect(idle()).toEqual([]);
  });

  it('takes no further step while new work runs', () => {
    const { after, idle } = thread();
    expect(after(0, 0, 900, 900, 900)).toEqual(['free', 'shrink']);
    expect(idle()).toEqual(['free', 'shrink', 'trim']);
  });

  it('returns what work has left between its last collection and the trim', () => {
    const { state, after, idle } = thread();
    expect(after(0, 0, 0, 0)).toEqual(['free', 'shrink', 'free', 'shrink']);
    state.heapBytes += 50 * MIB;
    after(900);
    expect(idle()).toEqual(['trim', ...RETURNED]);
  });
});

describe('this version of Node', () => {
  it('collects its whole heap on request and knows the flag for buffers, without a warning', async () => {
    const folder = new URL('../../../../node/platform/threads/', import.meta.url).href;
    const script = `
      import { setImmediate } from 'node:timers/promises';
      import { countBuffersWithHeap } from '${folder}idle-memory.ts';
      import { loadNativeMemory } from '${folder}native-memory.ts';
      countBuffersWithHeap();
      const native = loadNativeMemory();
      const garbage = new WeakRef(Array.from({ length: 1_000_000 }, (_, n) => ({ n })));
      for (let round = 0; ; round += 1) {
        if (round === 20) throw new Error('the garbage was not collected');
        await setImmediate();
        const collections = new PerformanceObserver((list) => {
          if (list.getEntries().some(({ detail }) => detail.kind === 4)) collected = true;
        });
        let collected = false;
        collections.observe({ type: 'gc' });
        native.shrinkHeap();
        while (!collected) await setImmediate();
        collections.disconnect();
        if (garbage.deref() === undefined) break;
      }
      native.trim();`;
    const flags = [
      '--disable-warning=ExperimentalWarning',
      '--no-memory-reducer',
      '--input-type=module',
      '--eval',
      script,
    ];
    expect(await promisify(execFile)(process.execPath, flags, { timeout: 20_000 })).toEqual({ stdout: '', stderr: '' });
  });
});
