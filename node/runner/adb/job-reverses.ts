import { Semaphore } from '../../../src/async/semaphore.ts';
import { unreachable } from '../../../src/base/errors.ts';
import { AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { type AddMapping, type MappingCommand, portOf } from './adb-requests.ts';
import type { AndroidDevice } from './adb-session.ts';
import { DeviceReverses } from './device-mappings.ts';
import type { JobSockets, ReverseTarget } from './job-sockets.ts';

export type ReverseTargets = Pick<JobSockets, 'openTarget'>;

interface JobReversesOptions {
  readonly device: AndroidDevice;
  readonly reversesMax: number;
  /** The signal that is aborted when the attempt ends. */
  readonly signal: AbortSignal;
}

/**
 * The reverses of one attempt on one device. The device keeps them and the adb server connects to their targets, so the
 * server gets the address of a `ReverseTarget` in place of each port of the job.
 */
export class JobReverses {
  readonly #sockets: ReverseTargets;
  readonly #reversesMax: number;
  readonly #device: DeviceReverses;
  readonly #oneAtOnce = new Semaphore(1);
  /** The open targets, by the job's names for them, such as `tcp:8080`. */
  readonly #targets = new Map<string, ReverseTarget>();

  constructor(sockets: ReverseTargets, { device, reversesMax, signal }: JobReversesOptions) {
    this.#sockets = sockets;
    this.#reversesMax = reversesMax;
    this.#device = new DeviceReverses(device, signal);
  }

  /**
   * Carries out a command of `adb reverse`, and returns the answer that an adb server would give.
   * @throws AdbFailure or a system error
   */
  answer(command: MappingCommand): Promise<string> {
    return this.#oneAtOnce.run(async () => {
      switch (command.action) {
        case 'list':
          return `OKAY${adbMessage(await this.#list())}`;
        case 'add':
          return `OKAYOKAY${await this.#add(command)}`;
        case 'remove':
          return `OKAYOKAY${await this.#device.change(`killforward:${command.from}`)}`;
        case 'removeAll':
          await this.#device.removeEach();
          return 'OKAYOKAY';
        default:
          return unreachable(command);
      }
    });
  }

  async #list(): Promise<string> {
    const names = new Map(Array.from(this.#targets, ([name, { address }]) => [address, name]));
    const reverses = await this.#device.list();
    return reverses.map(({ owner, from, to }) => `${owner} ${from} ${names.get(to) ?? to}\n`).join('');
  }

  async #add({ from, to, rebind }: AddMapping): Promise<string> {
    const reverses = await this.#device.list();
    if (reverses.filter((reverse) => reverse.from !== from).length >= this.#reversesMax)
      throw new AdbFailure(`a device can have ${this.#reversesMax} reverses (adbForwards); remove one with --remove`);
    await this.#closeTargetsExcept(new Set(reverses.map((reverse) => reverse.to)));
    const target = this.#targets.get(to) ?? (await this.#sockets.openTarget(portOf(to)));
    this.#targets.set(to, target);
    // The target is pinned each time, because the server loses its pins when the device reconnects. For pins, see
    // `device-mappings.ts`.
    await this.#device.pin(target.address);
    return await this.#device.change(`forward:${rebind === 'refuse' ? 'norebind:' : ''}${from};${target.address}`);
  }

  /**
   * Closes the targets that no reverse uses. Only the device knows which those are, since it loses its reverses when it
   * restarts.
   */
  async #closeTargetsExcept(used: ReadonlySet<string>): Promise<void> {
    for (const [name, target] of this.#targets) {
      if (used.has(target.address)) continue;
      await this.#device.unpin(target.address);
      target.close();
      this.#targets.delete(name);
    }
  }
}
