import type { Duplex } from 'node:stream';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { NetworkOfJob } from '../launch/enclosure.ts';
import type { ExecConnection } from '../protocol/exec-messages.ts';
import { IsolatedPorts } from './isolated-ports.ts';
import { LocalPorts } from './local-ports.ts';

/** Connects clients to the ports that an attempt has on its loopback interface. */
export interface JobPorts {
  /**
   * Connects a client to a port. Returns null if the job's network cannot be entered yet.
   * @throws Fault or a system error
   */
  open(port: number, client: Duplex): ExecConnection | null;
  jobEnded(): void;
}

export function createJobPorts(
  network: NetworkOfJob,
  attempt: { readonly key: AttemptKey; readonly folder: string },
): JobPorts {
  return network === 'ofMachine' ? new LocalPorts() : new IsolatedPorts(network, attempt);
}
