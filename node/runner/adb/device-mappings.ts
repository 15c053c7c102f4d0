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
import { type AndroidDevice, requestFromAdbServer } from './adb-session.ts';

/** A line of `--list`. */
interface Mapping {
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

function parseMappings(list: string): readonly Mapping[] {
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

  async list(): Promise<readonly Mapping[]> {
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

  async removeWithPins(isUnwanted: (reverse: Mapping) => boolean): Promise<void> {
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
  return [...forwards.map((one) => lineOf('forward', one)), ...(reverses ?? []).map((one) => lineOf('reverse', one))];
}

/**
 * Removes the reverses of a device, and the forwards that the server has for it.
 * @param kept lines of `describeMappings`
 * @throws AdbFailure or a system error
 */
export async function removeMappingsExcept(
  device: AndroidDevice,
  kept: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  await removeServerForwards(device, (one) => !kept.has(lineOf('forward', one)), signal);
  const reverses = new DeviceReverses(device, signal);
  await reverses.removeWithPins((one) => !kept.has(lineOf('reverse', one))).catch(ignoreRefusal);
}

function lineOf(kind: 'forward' | 'reverse', { from, to }: Mapping): string {
  return `${kind} ${from} ${to}`;
}

/**
 * Rethrows any error but a refusal. A device that lacks the service has no reverses, and one that was disconnected has
 * lost them.
 */
function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof RefusedByDevice)) throw error;
}

/**
 * Removes the server's unwanted forwards for one device. `killforward-all` would also remove those of other devices.
 * @throws AdbFailure or a system error
 */
export async function removeServerForwards(
  device: AndroidDevice,
  isUnwanted: (forward: Mapping) => boolean,
  signal: AbortSignal,
): Promise<void> {
  for (const { from } of (await listServerForwards(device, signal)).filter(isUnwanted)) {
    const connection = await requestFromAdbServer(
      device.server,
      `host-serial:${device.serial}:killforward:${from}`,
      signal,
    );
    connection.socket.destroy();
  }
}

/**
 * Lets the server open a port on its own machine, unless another forward has that port.
 * @returns the port
 * @throws AdbFailure or a system error
 */
export async function addServerForward(
  { server, serial }: AndroidDevice,
  { port, service }: { readonly port: number; readonly service: string },
  signal: AbortSignal,
): Promise<number> {
  const connection = await requestFromAdbServer(
    server,
    `host-serial:${serial}:forward:norebind:tcp:${port};${service}`,
    signal,
  );
  try {
    // The first OKAY has accepted the request, and the second reports its success.
    if ((await connection.read('OKAY'.length)) !== 'OKAY') throw new AdbFailure(await connection.readMessage());
    return port === 0 ? Number(await connection.readMessage()) : port;
  } finally {
    connection.socket.destroy();
  }
}

async function listServerForwards({ server, serial }: AndroidDevice, signal: AbortSignal): Promise<readonly Mapping[]> {
  const finished = new AbortController();
  const closed = AbortSignal.any([signal, finished.signal]);
  try {
    // A proxy may refuse the request. If the server is unreachable, the next request reports that.
    const list = await requestFromAdbServer(server, 'host:list-forward', closed).catch(() => null);
    return parseMappings((await list?.readMessage()) ?? '').filter(({ owner }) => owner === serial);
  } finally {
    finished.abort();
  }
}
