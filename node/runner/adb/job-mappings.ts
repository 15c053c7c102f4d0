import { LIMITS } from '../../../src/base/limits.ts';
import type { NetworkOfJob } from '../launch/enclosure.ts';
import type { AdbAccess, AndroidDevice } from './adb-session.ts';
import type { HeldDevices } from './held-devices.ts';
import { IsolatedSockets } from './isolated-sockets.ts';
import { JobForwards } from './job-forwards.ts';
import { JobReverses, type ReverseTargets } from './job-reverses.ts';
import { MachineForwards, type MachineForwardsOptions } from './machine-forwards.ts';

/** A mapping is a forward, which leads from the job to a device, or a reverse, which leads from a device to the job. */
export type JobMappings = Pick<AdbAccess, 'forward' | 'reverse'>;

interface JobMappingsOptions extends MachineForwardsOptions {
  /** The port of the relay, in the job's network. */
  readonly relayPort: number;
  /** The folder of the attempt. */
  readonly folder: string;
}

/** The adb server connects to the ports of a plain process directly. */
const MACHINE_TARGETS: ReverseTargets = { openTarget: async (port) => ({ address: `tcp:${port}`, close() {} }) };

export function openJobMappings(held: HeldDevices, network: NetworkOfJob, options: JobMappingsOptions): JobMappings {
  const sockets = network === 'ofMachine' ? null : new IsolatedSockets(network, options);
  const forwards = sockets === null ? new MachineForwards(held, options) : new JobForwards(sockets, options);
  // Only the reverses of an isolated job cost this process a socket each.
  const reverseOptions = { signal: options.signal, reversesMax: sockets === null ? Infinity : LIMITS.adbForwards };
  const reversesOf = new Map<AndroidDevice, JobReverses>();
  return {
    forward: (command, findDevice) => forwards.answer(command, findDevice),
    reverse(command, device) {
      const open = (): JobReverses => new JobReverses(sockets ?? MACHINE_TARGETS, { device, ...reverseOptions });
      return reversesOf.getOrInsertComputed(device, open).answer(command);
    },
  };
}
