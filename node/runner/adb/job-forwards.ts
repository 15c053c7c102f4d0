import { Semaphore } from '../../../src/async/semaphore.ts';
import { unreachable } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { type AddMapping, type MappingCommand, portOf } from './adb-requests.ts';
import type { AndroidDevice } from './adb-session.ts';
import type { JobSockets, ForwardListener } from './job-sockets.ts';

interface Forward {
  readonly serial: string;
  readonly service: string;
  readonly listener: ForwardListener;
}

/**
 * The forwards of an attempt with a network of its own. They are tracked here and not by the shared adb server, so no
 * other job sees them.
 */
export class JobForwards {
  readonly #sockets: JobSockets;
  readonly #relayPort: number;
  readonly #oneAtOnce = new Semaphore(1);
  readonly #byPort = new Map<number, Forward>();

  /** `relayPort` is the port of the relay in the job's network. */
  constructor(sockets: JobSockets, { relayPort }: { readonly relayPort: number }) {
    this.#sockets = sockets;
    this.#relayPort = relayPort;
  }

  /**
   * Carries out a command of `adb forward`, and returns the answer that an adb server would give.
   * @param findDevice selects the device; as in adb, listing and removing all forwards need none
   * @throws AdbFailure or a system error
   */
  answer(command: MappingCommand, findDevice: () => Promise<AndroidDevice>): Promise<string> {
    return this.#oneAtOnce.run(async () => {
      switch (command.action) {
        case 'list':
          return `OKAY${adbMessage(this.#list())}`;
        case 'add':
          return `OKAYOKAY${await this.#add(command, await findDevice())}`;
        case 'remove':
          await findDevice();
          if (!(await this.#remove(portOf(command.from)))) throw new AdbFailure(`listener '${command.from}' not found`);
          return 'OKAYOKAY';
        case 'removeAll':
          for (const port of this.#byPort.keys()) await this.#remove(port);
          return 'OKAYOKAY';
        default:
          return unreachable(command);
      }
    });
  }

  #list(): string {
    return Array.from(this.#byPort, ([port, { serial, service }]) => `${serial} tcp:${port} ${service}\n`).join('');
  }

  /**
   * Adds or replaces a forward. Returns a message with the port if the forward is new, and otherwise an empty string.
   */
  async #add({ from, to: service, rebind }: AddMapping, { serial }: AndroidDevice): Promise<string> {
    const port = portOf(from);
    if (rebind === 'refuse' && this.#byPort.has(port)) throw new AdbFailure('cannot rebind existing socket');
    const isReplaced = await this.#remove(port);
    if (this.#byPort.size >= LIMITS.adbForwards)
      throw new AdbFailure(`a job can have ${LIMITS.adbForwards} forwards (adbForwards); remove one with --remove`);
    const listener = await this.#sockets.listen({ port, relayPort: this.#relayPort, serial, service });
    this.#byPort.set(listener.port, { serial, service, listener });
    return isReplaced ? '' : adbMessage(String(listener.port));
  }

  /** Removes a forward, and returns whether it existed. */
  async #remove(port: number): Promise<boolean> {
    await this.#byPort.get(port)?.listener.close();
    return this.#byPort.delete(port);
  }
}
