import { Registry } from 'prom-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Delivery } from '../../../../node/server/traces/collector-link.ts';
import type { TraceSpan } from '../../../../node/server/traces/span.ts';
import { CHARACTERS_MAX, SpanQueue } from '../../../../node/server/traces/span-queue.ts';
import { testMember } from '../../../support/test-member.ts';

const DOWN: Delivery = { kind: 'unavailable', problem: 'it is down' };

/** @param answers after them, the collector accepts everything */
function setUp(answers: (Delivery | Promise<Delivery>)[], batching = { batchSpans: 2, queueSpans: 3 }) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const registry = new Registry();
  const batches: string[] = [];
  const warned: (string | null)[] = [];
  const link = {
    async send(spans: readonly TraceSpan[]): Promise<Delivery> {
      batches.push(spans.map(({ name }) => name).join(''));
      return await (answers.shift() ?? { kind: 'accepted', rejected: 0 });
    },
    close() {},
  };
  const warnings = { set: (_: string, detail: string | null) => void warned.push(detail?.split('; see')[0] ?? null) };
  const queue = new SpanQueue(testMember({ registry, warnings }), link, { ...batching, delayMs: 5000 });
  const add = (names: string, error = ''): void => {
    for (const name of names) queue.add({ traceId: '', spanId: '', parentSpanId: null, name, start: 0, end: 0, error });
  };
  const counts = async () => (await registry.getMetricsAsJSON())[0]?.values.map(({ value }) => value);
  return { queue, add, batches, warned, counts };
}

async function pass(ms: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
  for (let turn = 0; turn < 10; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

it('sends a full batch at once, the rest after the delay, and then has no timer', async () => {
  const { add, batches, counts } = setUp([]);
  add('abc');
  expect(batches).toEqual([]);
  await pass(0);
  expect(batches).toEqual(['ab']);
  await pass(5000);
  expect(batches).toEqual(['ab', 'c']);
  expect(await counts()).toEqual([3, 0]);
  expect(vi.getTimerCount()).toBe(0);
});

it('keeps what fits while the collector is down, and warns until it is back', async () => {
  const { add, batches, warned, counts } = setUp([{ ...DOWN, afterMs: 9000 }]);
  add('ab');
  await pass(0);
  add('cde');
  await pass(8999);
  expect(batches).toEqual(['ab']);
  expect(warned).toEqual(['it is down; spans are kept and sent again']);
  await pass(1);
  await pass(5000);
  expect(batches).toEqual(['ab', 'ab', 'c']);
  expect(await counts()).toEqual([3, 2]);
  expect(warned.at(-1)).toMatch(/queue was full/);
  add('fg');
  await pass(0);
  expect(warned.at(-1)).toBeNull();
});

it('drops and counts what the collector refuses', async () => {
  const { add, batches, warned, counts } = setUp([
    { kind: 'refused', problem: '401' },
    { kind: 'accepted', rejected: 1 },
  ]);
  add('ab');
  await pass(0);
  add('cd');
  await pass(0);
  expect(batches).toEqual(['ab', 'cd']);
  expect(await counts()).toEqual([1, 3]);
  expect(warned).toEqual(['401, so spans are dropped', 'the collector rejects some spans']);
});

it('can end its warning once it has nothing left to send', async () => {
  const { queue, add, warned } = setUp([
    { ...DOWN, afterMs: 9000 },
    { kind: 'refused', problem: '401' },
  ]);
  add('ab');
  await pass(0);
  queue.endWarningIfEmpty();
  await pass(9000);
  queue.endWarningIfEmpty();
  expect(warned).toEqual(['it is down; spans are kept and sent again', '401, so spans are dropped', null]);
});

it('does not use its closed link for spans that arrive after it has stopped', async () => {
  const { queue, add, batches, counts } = setUp([]);
  await queue.stop();
  add('a');
  await pass(0);
  expect(batches).toEqual([]);
  expect(await counts()).toEqual([0, 1]);
});

it('limits batches and the queue by their size too', async () => {
  const { add, batches, counts } = setUp([DOWN], { batchSpans: 100, queueSpans: 100 });
  add('abc', 'x'.repeat(CHARACTERS_MAX.queue / 2));
  await pass(0);
  expect(batches).toEqual(['a']);
  expect(await counts()).toEqual([0, 1]);
});

it.each([
  ['accepts', []],
  ['is down', [DOWN]],
  ['never answers', [new Promise<Delivery>(() => {})]],
])('sends the rest when it stops, and ends if the collector %s', async (_, answers) => {
  const { queue, add, batches } = setUp(answers);
  add('a');
  const stopped = queue.stop();
  await pass(0);
  await pass(2000);
  await stopped;
  expect(batches).toEqual(['a']);
  expect(vi.getTimerCount()).toBe(0);
});

it.each([
  [120_000, 120_000],
  [Infinity, 3_600_000],
])('pauses when the collector asks for %d ms, also while it stops', async (afterMs, pauseMs) => {
  const throttled = { ...DOWN, afterMs };
  const { queue, add, batches } = setUp([throttled, throttled]);
  add('ab');
  await pass(0);
  await pass(pauseMs - 1);
  expect(batches).toHaveLength(1);
  await pass(1);
  const stopped = queue.stop();
  await pass(0);
  await pass(2000);
  await stopped;
  expect(batches.length).toBe(2);
  expect(vi.getTimerCount()).toBe(0);
});
