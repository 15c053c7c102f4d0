import type { VNode } from 'preact';
import type { PoolView } from '../../../src/api/views/pool-view.ts';
import { formatQuantity, formatSize } from '../../../src/api/wording/format.ts';
import { State } from '../../ui/state.tsx';

export function PoolState({ pool: { state, problem, mismatch } }: { readonly pool: PoolView }): VNode {
  return state === 'active' && (problem ?? mismatch) !== null ? (
    <State state="problem" tone="bad" />
  ) : (
    <State state={state} />
  );
}

export function countMachines({ machines }: PoolView): number {
  return Object.values(machines).reduce((sum, count) => sum + count, 0);
}

export function describeMachine({ settings: { machine } }: PoolView): string {
  const { cpu, memory, gpu = 0 } = machine;
  const gpus = gpu === 0 ? [] : [formatQuantity(gpu, 'GPU')];
  return [formatQuantity(cpu, 'CPU'), typeof memory === 'string' ? memory : formatSize(memory), ...gpus].join(', ');
}

/** Returns a sentence that explains why the pool grows, shrinks or waits. */
export function describeActivity(pool: PoolView): string {
  const { state, manager, problem, mismatch, settings, machines } = pool;
  const { min = 0, max, driver, idleTime } = settings;
  const coming = machines.requested + machines.starting;
  const going = machines.draining + machines.stopping;
  if (state === 'deleting')
    return `Being deleted: it waits for ${formatQuantity(countMachines(pool), 'machine')} to finish and stop.`;
  if (state === 'paused') return 'Paused: it starts no machines until it is resumed.';
  if (problem?.failures === 0) return `Has a problem: ${problem.message}`;
  if (problem !== null) return `Waits after ${formatQuantity(problem.failures, 'failure')}: ${problem.message}`;
  if (manager === null) return `Waits for a manager: a live member needs the engine ${driver.engine ?? driver.kind}.`;
  if (mismatch !== null) return `Its machines do not suit waiting jobs: ${mismatch}`;
  if (coming > 0) {
    const why =
      countMachines(pool) <= min ? `to reach its minimum of ${min}` : 'for waiting jobs, or as spare capacity';
    return `Grows by ${formatQuantity(coming, 'machine')} ${why}.`;
  }
  if (going > 0) return `Shrinks by ${formatQuantity(going, 'machine')}: idle, or due to be replaced.`;
  if (machines.running >= max)
    return `At its maximum of ${formatQuantity(max, 'machine')}: it adds none for waiting jobs.`;
  if (machines.running === 0) return 'Empty: it starts a machine when a waiting job needs one.';
  if (machines.running <= min)
    return `At its minimum of ${formatQuantity(min, 'machine')}: it grows when waiting jobs need more.`;
  return `Steady: machines beyond the spare ones are removed when idle${idleTime === undefined ? '' : ` for ${idleTime}`}.`;
}
