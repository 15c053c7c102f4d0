import type { JobCapacityView } from '../../../../src/api/views/runner-view.ts';
import type { RunnerView } from '../../../../src/api/views/views.ts';
import { sleep } from '../../../../src/async/sleep.ts';
import {
  addableMachines,
  type Host,
  layOut,
  type LayoutRequest,
  layOutUnlisted,
  poolsOfAbsent,
  type WorkerLayout,
} from './lay-out.ts';
import type { SiteRequest } from './site-request.ts';

export interface MachineSources {
  /** Returns null if the token may not list the runners. */
  readonly listRunners: () => Promise<readonly RunnerView[] | null>;
  readonly measure: () => Promise<JobCapacityView>;
}

export interface MachineWait {
  readonly checkMs: number;
  readonly patienceMs: number;
}

/**
 * Returns the layout of the workers. A run that lacked a test pool would pass without having tested it, so this waits
 * while the only machines of a pool may be restarting, and names the pools that are still left out.
 * @throws as `layOut`
 */
export async function awaitMachines(
  { listRunners, measure }: MachineSources,
  request: LayoutRequest & Pick<SiteRequest, 'signal' | 'onEvent'>,
  { checkMs, patienceMs }: MachineWait,
): Promise<WorkerLayout> {
  const { signal, onEvent } = request;
  const deadline = performance.now() + patienceMs;
  const everAwaited = new Set<string>();
  for (;;) {
    // In this order, a worker that stops meanwhile is in at least one of the answers.
    const runners = await listRunners();
    const { platforms, restarting = [] } = await measure();
    if (runners === null) return layOutUnlisted(platforms[0] ?? null, request);
    const known = [...runners, ...addableMachines(platforms)];
    const stopped = restarting.map((worker): Host => ({ ...worker, state: 'lost' }));
    const awaited = poolsOfAbsent(known, stopped, request);
    if (awaited.length === 0 || performance.now() >= deadline) {
      const layout = layOut(known, request);
      for (const pool of new Set([...everAwaited, ...awaited, ...poolsOfAbsent(known, runners, request)]))
        if (!layout.pools.includes(pool)) onEvent(leftOutNotice(pool));
      return layout;
    }
    for (const pool of awaited.filter((one) => !everAwaited.has(one))) {
      everAwaited.add(pool);
      onEvent(restartNotice(pool));
    }
    await sleep(checkMs, { signal });
  }
}

type Notice = Parameters<SiteRequest['onEvent']>[0];

export function restartNotice(pool: string): Notice {
  const whose = pool === '' ? 'suitable worker' : `worker of the pool ${pool}`;
  return { kind: 'notice', text: `waiting for at most five minutes, because the last ${whose} has just stopped` };
}

export function leftOutNotice(pool: string): Notice {
  return { kind: 'notice', text: `no test runs in the pool ${pool}, because none of its machines is ready` };
}
