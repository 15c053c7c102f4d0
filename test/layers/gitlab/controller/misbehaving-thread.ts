import type { NodeCalls, DriveProgress, ThreadCalls } from '../../../../layers/gitlab/controller/thread/calls.ts';
import { connectToParent } from '../../../../node/platform/threads/thread-calls.ts';

// Stands for the pipeline thread. The id of a pipeline says what it does; others wait until they are changed.

const parent = connectToParent<NodeCalls>();
const waiting = new Map<number, () => void>();
const kept: unknown[] = [];

parent.serve<Pick<ThreadCalls, 'ping' | 'drive' | 'changed'>>({
  ping: async () => undefined,
  changed: async (task) => waiting.get(task)?.(),
  async drive({ pipeline }, { number }, signal): Promise<DriveProgress> {
    if (pipeline === 'crash') setImmediate(() => JSON.parse('{'));
    else if (pipeline === 'stall') for (;;);
    else if (pipeline === 'grow') setInterval(() => kept.push(new Uint8Array(8 * 1024 * 1024)), 20);
    else void parent.remote.activity(number, 'waiting');
    await new Promise<void>((resolve, reject) => {
      waiting.set(number, resolve);
      signal.addEventListener('abort', reject);
    });
    return { status: 'success', counts: {}, problem: null, asOf: 0 };
  },
});
