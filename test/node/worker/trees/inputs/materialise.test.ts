import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { TaskWindow } from '../../../../../node/worker/trees/inputs/materialise.ts';

const never = new AbortController().signal;
const endless = () => new Promise<void>(() => {});

describe('a window of tasks', () => {
  it('limits each kind, and finishes after the last task', async () => {
    using tasks = new TaskWindow({ small: 1, large: 1 }, never);
    const events = [] as string[];
    const first = Promise.withResolvers<void>();
    await tasks.start('small', () => first.promise);
    await tasks.start('large', async () => void events.push('large'));
    const second = tasks.start('small', () => nextTurn().then(() => void events.push('small')));
    await nextTurn();
    await nextTurn();
    expect(events).toEqual(['large']);
    first.resolve();
    await second;
    await tasks.finish();
    expect(events).toEqual(['large', 'small']);
  });

  it('throws the first failure without waiting for other tasks, and starts no more', async () => {
    using tasks = new TaskWindow({ any: 2 }, never);
    await tasks.start('any', endless);
    await tasks.start('any', () => nextTurn().then(() => Promise.reject(new Error('first'))));
    await expect(tasks.finish()).rejects.toThrow('first');
    await expect(tasks.start('any', () => expect.unreachable())).rejects.toThrow('first');
  });

  it('stops waiting after an abort', async () => {
    const stop = new AbortController();
    using tasks = new TaskWindow({ any: 1 }, stop.signal);
    await tasks.start('any', endless);
    const waiting = tasks.start('any', endless);
    stop.abort();
    await expect(waiting).rejects.toThrow('abort');
  });

  it('aborts running tasks when its caller leaves', async () => {
    const tasks = new TaskWindow({ any: 1 }, never);
    await tasks.start('any', endless);
    tasks[Symbol.dispose]();
    expect(tasks.signal.aborted).toBe(true);
  });
});
