import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { followShared } from '../../console/api/shared-stream.ts';

const channels = new Set<FakeChannel>();

class FakeChannel extends EventTarget {
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
    channels.add(this);
  }

  postMessage(data: unknown): void {
    if (!channels.has(this)) return;
    const others = [...channels].filter((other) => other !== this && other.name === this.name);
    for (const other of others) other.dispatchEvent(new MessageEvent('message', { data }));
  }

  close(): void {
    channels.delete(this);
  }
}

interface Tab {
  readonly seen: string[];
  hasStream: boolean;
  hasEnded: boolean;
}

/** Opens a tab whose own stream yields one item and then stays open. */
async function openTab(name: string, item: string): Promise<Tab> {
  const tab: Tab = { seen: [], hasStream: true, hasEnded: false };
  async function* open(signal: AbortSignal): AsyncGenerator<string> {
    yield item;
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    tab.hasStream = false;
  }
  const onItem = (one: string): void => void tab.seen.push(one);
  const stream = { name, open, onItem, onHandover: () => onItem('handover') };
  void followShared(stream, new AbortController().signal).then(() => (tab.hasEnded = true));
  await vi.advanceTimersByTimeAsync(10_000);
  return tab;
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal('BroadcastChannel', FakeChannel);
});

afterEach(() => {
  channels.clear();
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

it('shares one stream among the tabs of a login, and with no others', async () => {
  const earlier = await openTab('ann', 'a');
  const ofOtherLogin = await openTab('bob', 'b');
  const later = await openTab('ann', 'c');
  expect(earlier).toEqual({ seen: ['a', 'handover', 'c'], hasStream: false, hasEnded: false });
  expect(ofOtherLogin).toEqual({ seen: ['b'], hasStream: true, hasEnded: false });
  expect(later).toEqual({ seen: ['c'], hasStream: true, hasEnded: false });
});

it('stops following a frozen tab', async () => {
  const follower = await openTab('ann', 'a');
  await openTab('ann', 'b');
  [...channels].at(-1)?.close();
  await vi.advanceTimersByTimeAsync(7000);
  expect(follower.hasEnded).toBe(true);
});
