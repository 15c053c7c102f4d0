/**
 * The forwards and reverses that an adb server and a device keep.
 *
 * A current server notes the target of each `reverse:forward` under its source, and aborts when the device connects to
 * any other target (`UpdateReverseConfig` in adb's source). The note is erased or replaced before the device has closed
 * its listener, and all sources `tcp:0` share one note. So one job could end the server of all others. To prevent that,
 * each target is also pinned, under a source that no device accepts, until the device no longer lists it.
 */
import { AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { readAtMost } from '../../platform/streams/byte-reader.ts';
import type { AddMapping } from './adb-requests.ts';
import { type AndroidDevice, requestFromAdbServer } from './adb-session.ts';

/** A line of `--list`. */
export interface AdbMapping {
  /** The serial number for a forward, and the device's name for its connection for a reverse. */
  readonly owner: string;
  readonly from: string;
  readonly to: string;
}

/** The device has answered, but lacks the service or has refused the command. */
class RefusedByDevice extends AdbFailure {}

/** The size of the largest answer: a status, a length and the longest message. */
const ANSWER_BYTES = 8 + 0xff_ff;
const MAPPING = /^(\S+) (\S+) (\S+)$/gm;

function parseMappings(list: string): readonly AdbMapping[] {
  return Array.from(list.matchAll(MAPPING), ([, owner = '', from = '', to = '']) => ({ owner, from, to }));
}

/** The reverses of one device. Methods throw AdbFailure or a system error. */
export class DeviceReverses {
  readonly #device: AndroidDevice;
  readonly #signal: AbortSignal;

  constructor(device: AndroidDevice, signal: AbortSignal) {
    this.#device = device;
    this.#signal = signal;
  }

  async list(): Promise<readonly AdbMapping[]> {
    return parseMappings((await this.#ask('list-forward')).slice(adbMessage('').length));
  }

  /**
   * Sends a command that changes the reverses, and returns what follows the device's `OKAY`: a message with the port,
   * or nothing.
   */
  async change(command: string): Promise<string> {
    const answer = await this.#ask(command);
    if (answer.startsWith('OKAY')) return answer.slice('OKAY'.length);
    throw new RefusedByDevice(answer.slice(`FAIL${adbMessage('')}`.length) || 'closed');
  }

  async pin(target: string): Promise<void> {
    await this.#ask(`forward:pin:${target};${target}`);
  }

  async unpin(target: string): Promise<void> {
    await this.#ask(`killforward:pin:${target}`);
  }

  /** Removes all reverses one by one. Unlike `killforward-all`, this leaves the pins. */
  async removeEach(): Promise<void> {
    for (const { from } of await this.list()) await this.#ask(`killforward:${from}`);
  }

  async removeWithPins(isUnwanted: (reverse: AdbMapping) => boolean): Promise<void> {
    const all = await this.list();
    const unwanted = all.filter(isUnwanted);
    for (const { from } of unwanted) await this.#ask(`killforward:${from}`);
    if (unwanted.length === all.length) await this.change('killforward-all');
    else for (const { to } of unwanted) await this.unpin(to);
  }

  /**
   * Sends a `reverse:` command, and returns the device's whole answer.
   */
  async #ask(command: string): Promise<string> {
    const { server, serial } = this.#device;
    const connection = await requestFromAdbServer(server, `host:transport:${serial}`, this.#signal);
    try {
      await connection.request(`reverse:${command}`).catch((error: unknown) => {
        throw error instanceof AdbFailure ? new RefusedByDevice(error.message) : error;
      });
      const tooLong = () => new AdbFailure('protocol fault (the answer is too long)');
      return (await readAtMost(connection.bytes.rest(), ANSWER_BYTES, tooLong)).toString('latin1');
    } finally {
      connection.socket.destroy();
    }
  }
}

/**
 * Returns one line for each forward and reverse of a device.
 * @throws AdbFailure or a system error
 */
export async function describeMappings(device: AndroidDevice, signal: AbortSignal): Promise<readonly string[]> {
  const forwards = await listServerForwards(device, signal);
  const reverses = await new DeviceReverses(device, signal).list().catch(ignoreRefusal);
  return [
    ...forwards.map((one) => lineOfMapping('forward', one)),
    ...(reverses ?? []).map((one) => lineOfMapping('reverse', one)),
  ];
}

/**
 * Removes the unwanted reverses of a device, and the unwanted forwards that the server has for it.
 * @param isUnwanted receives lines of `describeMappings`
 * @throws AdbFailure or a system error
 */
export async function removeMappings(
  device: AndroidDevice,
  isUnwanted: (line: string) => boolean,
  signal: AbortSignal,
): Promise<void> {
  for (const forward of await listServerForwards(device, signal)) {
    if (isUnwanted(lineOfMapping('forward', forward))) await removeServerForward(device, forward.from, signal);
  }
  const reverses = new DeviceReverses(device, signal);
  await reverses.removeWithPins((one) => isUnwanted(lineOfMapping('reverse', one))).catch(ignoreRefusal);
}

export function lineOfMapping(kind: 'forward' | 'reverse', { from, to }: AdbMapping): string {
  return `${kind} ${from} ${to}`;
}

export function isLineOfReverse(line: string): boolean {
  return line.startsWith('reverse ');
}

/**
 * Rethrows any error but a refusal. A device that lacks the service has no reverses, and one that was disconnected has
 * lost them.
 */
function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof RefusedByDevice)) throw error;
}

/**
 * Removes a forward from the device's server, whichever device it leads to.
 * @throws AdbFailure or a system error
 */
export async function removeServerForward(
  { server, serial }: AndroidDevice,
  from: string,
  signal: AbortSignal,
): Promise<void> {
  const connection = await requestFromAdbServer(server, `host-serial:${serial}:killforward:${from}`, signal);
  connection.socket.destroy();
}

/**
 * Lets the server open a port on its own machine.
 * @returns the port
 * @throws AdbFailure or a system error
 */
export async function addServerForward(
  { server, serial }: AndroidDevice,
  { port, service, rebind }: { readonly port: number; readonly service: string; readonly rebind: AddMapping['rebind'] },
  signal: AbortSignal,
): Promise<number> {
  const command = `forward:${rebind === 'refuse' ? 'norebind:' : ''}tcp:${port};${service}`;
  const connection = await requestFromAdbServer(server, `host-serial:${serial}:${command}`, signal);
  try {
    // The first OKAY has accepted the request, and the second reports its success.
    if ((await connection.read('OKAY'.length)) !== 'OKAY') throw new AdbFailure(await connection.readMessage());
    return port === 0 ? Number(await connection.readMessage()) : port;
  } finally {
    connection.socket.destroy();
  }
}

/** Returns the forwards that lead to a device. */
export async function listServerForwards(device: AndroidDevice, signal: AbortSignal): Promise<readonly AdbMapping[]> {
  return (await listAllServerForwards(device, signal)).filter(({ owner }) => owner === device.serial);
}

/** Returns the forwards of a device's server, including those of its other devices. */
export async function listAllServerForwards(
  { server }: AndroidDevice,
  signal: AbortSignal,
): Promise<readonly AdbMapping[]> {
  const finished = new AbortController();
  const closed = AbortSignal.any([signal, finished.signal]);
  try {
    // A proxy may refuse the request. If the server is unreachable, the next request reports that.
    const list = await requestFromAdbServer(server, 'host:list-forward', closed).catch(() => null);
    return parseMappings((await list?.readMessage()) ?? '');
  } finally {
    finished.abort();
  }
}
