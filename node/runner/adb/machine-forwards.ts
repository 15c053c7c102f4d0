import { unreachable } from '../../../src/base/errors.ts';
import { AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { type AddMapping, type MappingCommand, portOf } from './adb-requests.ts';
import type { AndroidDevice } from './adb-session.ts';
import {
  type AdbMapping,
  addServerForward,
  lineOfMapping,
  listAllServerForwards,
  listServerForwards,
  removeServerForward,
} from './device-mappings.ts';
import type { HeldDevices } from './held-devices.ts';
import { readLeftMappings } from './mapping-record.ts';

/** Lower ports need a privilege, which the adb server may have although the job lacks it. */
const FIRST_UNPRIVILEGED_PORT = 1024;
/** The timeout for a command. The commands of other jobs wait for it. */
const COMMAND_MS = 30_000;

export interface MachineForwardsOptions {
  readonly devices: readonly AndroidDevice[];
  /** The folder with the records of the devices. */
  readonly recordFolder: string;
  /** The account of the job, unless it is that of this process. */
  readonly user: string | undefined;
  /** The signal that is aborted when the attempt ends. */
  readonly signal: AbortSignal;
}

/**
 * Where a forward on the server comes from.
 * - `own`: this job has made it.
 * - `left`: a job that has ended has made it, and no other running job has seen it in a list. Its port counts as free,
 *   also with `--no-rebind`.
 * - `busy`: it leads to the device of another running job, and no ended job has left it. This job cannot change it.
 * - `unknown`: any other forward, such as an operator's. As in adb, it can be replaced, except with `--no-rebind`.
 */
type Origin = 'own' | 'left' | 'busy' | 'unknown';

/**
 * The forwards of a plain process. As with plain adb, the server opens their ports on its own machine, and they outlast
 * the job.
 */
export class MachineForwards {
  readonly #held: HeldDevices;
  readonly #options: MachineForwardsOptions;

  constructor(held: HeldDevices, options: MachineForwardsOptions) {
    this.#held = held;
    this.#options = options;
  }

  /**
   * Carries out a command of `adb forward`, and returns the answer that an adb server would give.
   * @param findDevice selects the device; as in adb, listing and removing all forwards need none
   * @throws AdbFailure or a system error
   */
  async answer(command: MappingCommand, findDevice: () => Promise<AndroidDevice>): Promise<string> {
    switch (command.action) {
      case 'list':
        return `OKAY${adbMessage(await this.#list())}`;
      case 'add':
        return `OKAYOKAY${await this.#add(command, await findDevice())}`;
      case 'remove':
        await this.#remove(command.from, await findDevice());
        return 'OKAYOKAY';
      case 'removeAll':
        for (const device of this.#options.devices) await this.#removeThoseOfJobs(device);
        return 'OKAYOKAY';
      default:
        return unreachable(command);
    }
  }

  async #list(): Promise<string> {
    const { devices, signal } = this.#options;
    for (const device of devices) this.#held.noteListing(device);
    // A change that has begun has not seen the note, so the list waits for it.
    const listOf = (device: AndroidDevice): Promise<readonly AdbMapping[]> =>
      this.#held.changeForwards(device, () => listServerForwards(device, signal));
    const forwards = await Promise.all(devices.map(listOf));
    const lines = forwards.flat().map(({ owner, from, to }) => `${owner} ${from} ${to}\n`);
    return lines.join('');
  }

  /** Adds or replaces a forward. Returns a message with the port, or an empty string if the job had the port before. */
  async #add({ from, to: service, rebind }: AddMapping, device: AndroidDevice): Promise<string> {
    const port = portOf(from);
    if (this.#options.user !== undefined && port !== 0 && port < FIRST_UNPRIVILEGED_PORT)
      throw new AdbFailure('cannot bind listener: Permission denied');
    return await this.#change(device, async (signal) => {
      const origin = await this.#originOfPort(port, device, signal);
      // The messages use adb's wording, because tools recognise it.
      if (origin === 'busy') throw new AdbFailure('cannot bind listener: Address already in use');
      const mayReplace = origin === 'left' || (origin !== null && rebind === 'allow');
      const opened = await addServerForward(device, { port, service, rebind: mayReplace ? 'allow' : 'refuse' }, signal);
      this.#held.forwardedBy(device)?.add(`tcp:${opened}`);
      return origin === 'own' ? '' : adbMessage(String(opened));
    });
  }

  #remove(from: string, device: AndroidDevice): Promise<void> {
    return this.#change(device, async (signal) => {
      const origin = await this.#originOfPort(portOf(from), device, signal);
      if (origin === null || origin === 'busy') throw new AdbFailure(`listener '${from}' not found`);
      await removeServerForward(device, from, signal);
    });
  }

  #removeThoseOfJobs(device: AndroidDevice): Promise<void> {
    return this.#change(device, async (signal) => {
      for (const forward of await listServerForwards(device, signal)) {
        if ((await this.#originOf(forward, device)) === 'unknown') continue;
        await removeServerForward(device, forward.from, signal);
      }
    });
  }

  #change<Result>(device: AndroidDevice, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return this.#held.changeForwards(device, () =>
      work(AbortSignal.any([this.#options.signal, AbortSignal.timeout(COMMAND_MS)])),
    );
  }

  /** Returns the origin of the forward that has this port on the device's server, or null if there is none. */
  async #originOfPort(port: number, device: AndroidDevice, signal: AbortSignal): Promise<Origin | null> {
    const forward = (await listAllServerForwards(device, signal)).find(({ from }) => from === `tcp:${port}`);
    return forward === undefined ? null : await this.#originOf(forward, device);
  }

  async #originOf(forward: AdbMapping, { server }: AndroidDevice): Promise<Origin> {
    const { devices, recordFolder } = this.#options;
    const target = { server, serial: forward.owner };
    const left = await readLeftMappings(target, recordFolder);
    const isOwnDevice = devices.some((device) => device.server === server && device.serial === target.serial);
    const forwarded = this.#held.forwardedBy(target);
    if (forwarded?.has(forward.from) === true) return isOwnDevice ? 'own' : 'busy';
    if (left.includes(lineOfMapping('forward', forward)))
      return !isOwnDevice && this.#held.wasListed(target) ? 'unknown' : 'left';
    return forwarded === null || isOwnDevice ? 'unknown' : 'busy';
  }
}
