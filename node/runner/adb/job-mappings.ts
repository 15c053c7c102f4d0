import type { NetworkOfJob } from '../launch/enclosure.ts';
import type { AdbAccess, AndroidDevice } from './adb-session.ts';
import { IsolatedSockets } from './isolated-sockets.ts';
import { JobForwards } from './job-forwards.ts';
import { JobReverses } from './job-reverses.ts';
import { createMachineSockets } from './job-sockets.ts';

/** A mapping is a forward, which leads from the job to a device, or a reverse, which leads from a device to the job. */
export type JobMappings = Pick<AdbAccess, 'forward' | 'reverse'>;

interface JobMappingsOptions {
  readonly devices: readonly AndroidDevice[];
  /** The port of the relay, in the job's network. */
  readonly relayPort: number;
  /** The folder of the attempt. */
  readonly folder: string;
  /** The account of the job, unless it is the account of this process. */
  readonly user: string | undefined;
  /** Closes all sockets when the attempt ends. */
  readonly signal: AbortSignal;
}

export function openJobMappings(network: NetworkOfJob, options: JobMappingsOptions): JobMappings {
  const { signal } = options;
  const sockets = network === 'ofMachine' ? createMachineSockets(options) : new IsolatedSockets(network, options);
  const forwards = new JobForwards(sockets, options);
  const reversesOf = new Map<AndroidDevice, JobReverses>();
  return {
    forward: (command, findSerial) => forwards.answer(command, findSerial),
    reverse(command, device) {
      const reverses = reversesOf.get(device) ?? new JobReverses(sockets, { device, signal });
      reversesOf.set(device, reverses);
      return reverses.answer(command);
    },
  };
}
