import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeProcess } from '../../support/nodes/node-process.ts';
import { quantileOf } from './statistics.ts';

const PAUSE_MS = 5;
const WAITING = { command: ['true'], notBefore: '2099-01-01T00:00:00Z' };

/** Adds what one client that submits there meets meanwhile. */
export async function whileSubmitting(
  { api }: NodeProcess,
  work: () => Promise<Readonly<Record<string, number>>>,
): Promise<Readonly<Record<string, number>>> {
  const latencies: number[] = [];
  let isOver = false;
  const submitting = (async () => {
    while (!isOver) {
      const sentAt = performance.now();
      await api.submit(WAITING);
      latencies.push(performance.now() - sentAt);
      await sleep(PAUSE_MS);
    }
  })();
  const result = await work().finally(() => (isOver = true));
  await submitting;
  return {
    ...result,
    submissions: latencies.length,
    p50: quantileOf(latencies, 0.5),
    p99: quantileOf(latencies, 0.99),
  };
}
