import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { JobMetrics, QUEUE_SERIES } from '../../../../../node/server/service/jobs/job-metrics.ts';
import { setQueue, submit, TestReplica } from '../../../../src/builders.ts';

it('reports the lengths of a limited number of queues, and the sum of the others', async () => {
  const replica = TestReplica.founded();
  const queues = Array.from({ length: QUEUE_SERIES + 2 }, (_, n) => `queue-${n}`);
  replica.local(setQueue('queue-7', { weight: 2 }));
  replica.local(
    ...queues.map((queue, n) => submit(n, { spec: { queue } })),
    ...queues.map((queue, n) => submit(queues.length + n, { spec: { queue: n < 10 ? 'queue-8' : queue } })),
  );
  const registry = new Registry();
  new JobMetrics(registry, () => replica.state);
  const values = (await registry.getSingleMetric('quorate_queue_length')?.get())?.values ?? [];
  const lengths = new Map(values.map(({ labels, value }) => [labels['queue'], value]));
  expect(lengths.size).toBe(QUEUE_SERIES + 1);
  expect(lengths.get('queue-7')).toBe(1);
  expect(lengths.get('queue-8')).toBe(11);
  expect(lengths.get('')).toBe(2);
  expect([...lengths.values()].reduce((sum, length) => sum + length, 0)).toBe(2 * queues.length);
});
