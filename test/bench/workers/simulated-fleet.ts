import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import type { NodeApi } from '../../support/nodes/node-api.ts';
import { waitUntil } from '../../support/wait-until.ts';

export interface FleetSize {
  /** The value of the label `fleet` of its workers. */
  readonly name: string;
  readonly workers: number;
  /** The number of processors of each worker. */
  readonly cpu: number;
  /** How long each job takes. */
  readonly jobMs: number;
  /** The URLs that the workers connect to. The default is the URLs of all members. */
  readonly urls?: readonly string[];
}

export interface FleetOrder extends FleetSize {
  readonly urls: readonly string[];
  readonly token: string;
}

/** A successful end that a member has acknowledged. */
export interface AcceptedEnd {
  readonly job: string;
  readonly attempt: number;
}

/** Many simulated workers in a process of their own. */
export class SimulatedFleet {
  readonly #child: ChildProcess;

  static async start(cluster: TestCluster, size: FleetSize): Promise<SimulatedFleet> {
    return new SimulatedFleet({ urls: await cluster.urls(), ...size, token: await cluster.poolToken() });
  }

  private constructor(order: FleetOrder) {
    this.#child = fork(join(import.meta.dirname, 'simulated-workers.ts'), { execArgv: [] });
    this.#child.send(order);
  }

  /** The workers fall silent, as behind a failed switch: their connections stay open. */
  freeze(): void {
    this.#child.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child.kill('SIGCONT');
  }

  async acceptedEnds(): Promise<readonly AcceptedEnd[]> {
    if (!this.#child.connected) throw new Error('the process of the simulated workers has ended');
    this.#child.send('ends');
    const [ends] = (await once(this.#child, 'message')) as [readonly AcceptedEnd[]];
    return ends;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}

/** Waits until exactly this many workers whose label `fleet` has this value are ready. */
export async function untilReady(api: NodeApi, fleet: string, count: number): Promise<void> {
  await waitUntil(
    `${count} ready workers in the fleet '${fleet}'`,
    async () => {
      const ready = (await api.runners()).filter(({ state, labels }) => state === 'ready' && labels['fleet'] === fleet);
      return ready.length === count || null;
    },
    { timeoutMs: 120_000 + count * 100, everyMs: 500 },
  );
}
