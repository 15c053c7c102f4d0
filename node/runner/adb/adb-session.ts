import { once } from 'node:events';
import { connect } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { unreachable } from '../../../src/base/errors.ts';
import { AdbConnection, AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { type AdbRequest, classifyRequest, type MappingCommand, type AdbDeviceSelector } from './adb-requests.ts';
import { connectOptions } from './adb-variables.ts';

export interface AndroidDevice {
  readonly serial: string;
  /** The identity of the device, which does not depend on how it is connected. */
  readonly hardware: string;
  /** The address of the device's adb server, as `adbServerOf` returns it. */
  readonly server: string;
}

/** The devices and operations that the relay offers to the connections of one job. */
export interface AdbAccess {
  /** The job's devices, of which there is at least one. */
  readonly devices: readonly AndroidDevice[];
  /** Cleans up after earlier jobs. It must succeed before a service of the device starts. */
  readonly prepare: (device: AndroidDevice) => Promise<void>;
  /** Carries out a command of `adb forward`, and returns the answer. See `JobForwards.answer`. */
  readonly forward: (command: MappingCommand, findDevice: () => Promise<AndroidDevice>) => Promise<string>;
  /** Carries out a command of `adb reverse`, and returns the answer. See `JobReverses.answer`. */
  readonly reverse: (command: MappingCommand, device: AndroidDevice) => Promise<string>;
}

const REFUSAL = 'Quorate refuses this request, because it could reach more than the devices of this job';
/** The features that the relay hides, because clients would use them instead of the requests that it knows. */
const HIDDEN_FEATURES = new Set(['devicetracker_proto_format', 'server_status', 'track_mdns']);
/** The largest packet of devices before Android 7, which lack the feature `shell_v2`. */
export const OLD_PACKET_BYTES = 4096;
const TRANSPORT_ID_BYTES = 8;
/** The serial numbers of emulators and of devices in the network. */
const NOT_USB = /^emulator-|:|\._tcp/;

/**
 * Connects to an adb server, sends a request, and returns the connection once the server has accepted the request.
 * @param signal closes the connection
 * @throws AdbFailure or a system error
 */
export async function requestFromAdbServer(
  server: string,
  request: string,
  signal: AbortSignal,
): Promise<AdbConnection> {
  let connection: AdbConnection;
  try {
    signal.throwIfAborted();
    connection = new AdbConnection(connect({ ...connectOptions(server), signal }));
    await once(connection.socket, 'connect');
  } catch (error) {
    throw new AdbFailure(`cannot connect to daemon at ${server}: ${String(error)}`);
  }
  await connection.request(request);
  return connection;
}

/** Serves one connection of a job like an adb server that has only the job's devices. */
export class AdbSession {
  readonly #client: AdbConnection;
  readonly #access: AdbAccess;
  readonly #ended = new AbortController();
  #input: Promise<void> | null = null;

  constructor(client: AdbConnection, access: AdbAccess) {
    this.#client = client;
    this.#access = access;
    client.socket.once('close', () => this.#ended.abort());
  }

  async serve(): Promise<void> {
    try {
      const request = await this.#readRequest();
      await (request.kind === 'switch' ? this.#switch(request) : this.#answer(request, this.#access.devices));
    } catch (error) {
      const reason = error instanceof AdbFailure ? error.message : 'closed';
      this.#client.socket.write(`FAIL${adbMessage(reason)}`, 'latin1');
    }
    this.#ended.abort();
    // Closing a socket with unread input would discard the end of the answer, so we half-close it and drain the input.
    this.#client.socket.end();
    await (this.#input ?? this.#copyInput(null));
  }

  /** Copies the job's input to the server, or discards it if `server` is null. */
  async #copyInput(server: AdbConnection | null): Promise<void> {
    try {
      // A failed write is ignored, because the job's input must be read even if the server no longer accepts it.
      for await (const bytes of this.#client.bytes.rest()) await server?.write(bytes).catch(() => {});
      server?.socket.end();
    } catch {
      this.#client.socket.destroy();
    }
  }

  async #readRequest(): Promise<AdbRequest> {
    return classifyRequest(await this.#client.readMessage());
  }

  async #switch({ command, selector }: Extract<AdbRequest, { kind: 'switch' }>): Promise<void> {
    const device = onlyOne(await this.#select(selector, this.#access.devices), selector);
    const server = await this.#request(device.server, `host:${command}:${device.serial}`);
    await this.#client.write(`OKAY${command === 'transport' ? '' : await server.read(TRANSPORT_ID_BYTES)}`);
    // The server would still accept any request at this point, so the next one is checked too. The job's bytes are
    // passed on unchecked only after a service has started.
    const request = await this.#readRequest();
    if (request.kind === 'reverse') {
      await this.#access.prepare(device);
      return await this.#client.write(await this.#access.reverse(request.mapping, device));
    }
    if (request.kind !== 'service') return await this.#answer(request, [device]);
    // Rebooting and sideloading repair a device that has no working shell, so they must not depend on `prepare`.
    if (!/^(?:reboot|sideload)/.test(request.command)) await this.#access.prepare(device);
    if (request.command.length >= OLD_PACKET_BYTES) await this.#requireLargePackets(device);
    await server.request(request.command);
    this.#input = this.#copyInput(server);
    await this.#relayOutput(server);
  }

  /**
   * Refuses a device that has only small packets. The server, which other jobs use too, aborts if a request does not
   * fit into one packet.
   */
  async #requireLargePackets({ server, serial }: AndroidDevice): Promise<void> {
    const features = await (await this.#request(server, `host-serial:${serial}:features`)).readMessage();
    if (!features.split(',').includes('shell_v2')) throw new AdbFailure('the command is too long for this device');
  }

  /** Answers a request after which the job has nothing more to send. */
  async #answer(request: AdbRequest, devices: readonly AndroidDevice[]): Promise<void> {
    const mayWaitForEver = 'command' in request && /^(?:track|wait-for)-/.test(request.command);
    if (mayWaitForEver) this.#input = this.#copyInput(null).then(() => this.#ended.abort());
    switch (request.kind) {
      case 'aboutServer': {
        const server = await this.#request(devices[0]?.server ?? '', `host:${request.command}`);
        const shown = (await server.readMessage()).split(',').filter((word) => !HIDDEN_FEATURES.has(word));
        return await this.#client.write(`OKAY${adbMessage(shown.join(','))}`);
      }
      case 'list':
        return await this.#client.write(`OKAY${adbMessage((await this.#list(request.command, devices)).join(''))}`);
      case 'track':
        return await this.#track(request.command, devices);
      case 'aboutDevice':
        return await this.#askAbout(request, devices);
      case 'forward':
        return await this.#forward(request, devices);
      case 'reverse':
      case 'switch':
      case 'service':
      case 'refused':
        throw new AdbFailure(REFUSAL);
      default:
        unreachable(request);
    }
  }

  async #forward(
    { mapping, selector }: Extract<AdbRequest, { kind: 'forward' }>,
    devices: readonly AndroidDevice[],
  ): Promise<void> {
    const findDevice = async (): Promise<AndroidDevice> => {
      const device = onlyOne(await this.#select(selector, devices), selector);
      // A forward that a crashed job has left on the server may occupy the port, so the clean-up runs first.
      await this.#access.prepare(device);
      return device;
    };
    await this.#client.write(await this.#access.forward(mapping, findDevice));
  }

  async #askAbout(
    { command, selector }: Extract<AdbRequest, { kind: 'aboutDevice' }>,
    devices: readonly AndroidDevice[],
  ): Promise<void> {
    const selected = await this.#select(selector, devices);
    // `adb root` waits for a transport to disconnect. The device may already be back with a new id, so an unknown id
    // counts as disconnected.
    const awaitsEnd = selector.by === 'id' && command === 'wait-for-any-disconnect';
    if (awaitsEnd && selected.length === 0) return await this.#client.write('OKAYOKAY');
    const { server, serial } = onlyOne(selected, selector);
    const target = awaitsEnd ? `transport-id:${selector.id}` : `serial:${serial}`;
    await this.#relayOutput(await this.#request(server, `host-${target}:${command}`));
  }

  async #select(selector: AdbDeviceSelector, devices: readonly AndroidDevice[]): Promise<readonly AndroidDevice[]> {
    if (selector.by === 'serial') return devices.filter(({ serial }) => serial === selector.serial);
    if (selector.by === 'type') {
      const typeOf = (serial: string): string => (NOT_USB.test(serial) ? 'local' : 'usb');
      return devices.filter(({ serial }) => selector.type === 'any' || selector.type === typeOf(serial));
    }
    const lines = await this.#list('devices-l', devices);
    return devices.filter((_, index) => lines[index]?.endsWith(` transport_id:${selector.id}\n`));
  }

  /** Returns, for each device, the lines about it in its server's list. Devices may have different servers. */
  async #list(command: string, devices: readonly AndroidDevice[]): Promise<readonly string[]> {
    const lists = new Map<string, string>();
    for (const server of serversOf(devices)) {
      lists.set(server, await (await this.#request(server, `host:${command}`)).readMessage());
    }
    return linesAbout(devices, lists);
  }

  /** Sends the list again whenever it changes, until the job or a server closes its connection. */
  async #track(command: string, devices: readonly AndroidDevice[]): Promise<void> {
    const trackers = new Map<string, AdbConnection>();
    for (const server of serversOf(devices)) trackers.set(server, await this.#request(server, `host:${command}`));
    await this.#client.write('OKAY');
    const lists = new Map<string, string>();
    let sent: string | null = null;
    const following = trackers.entries().map(async ([server, tracker]) => {
      for (;;) {
        lists.set(server, await tracker.readMessage());
        const list = linesAbout(devices, lists).join('');
        if (list === sent || lists.size < trackers.size) continue;
        sent = list;
        await this.#client.write(adbMessage(list));
      }
    });
    // The loops end only by failing, which they do when either side closes its connection.
    await Promise.all(following).catch(() => {});
  }

  /** Accepts the job's request, and copies the rest of the server's output to the job. */
  async #relayOutput(server: AdbConnection): Promise<void> {
    await this.#client.write('OKAY');
    // A failure only closes the connection, because the job would read its description as data.
    await pipeline(server.bytes.rest(), this.#client.socket, { end: false }).catch(() => {});
  }

  #request(server: string, request: string): Promise<AdbConnection> {
    return requestFromAdbServer(server, request, this.#ended.signal);
  }
}

/**
 * Returns the only device in the list.
 * @throws AdbFailure in the words of the server, which tools recognise
 */
function onlyOne([device, another]: readonly AndroidDevice[], selector: AdbDeviceSelector): AndroidDevice {
  if (another !== undefined) throw new AdbFailure('more than one device/emulator');
  if (device !== undefined) return device;
  throw new AdbFailure(selector.by === 'serial' ? `device '${selector.serial}' not found` : 'no devices found');
}

function serversOf(devices: readonly AndroidDevice[]): ReadonlySet<string> {
  return new Set(devices.map(({ server }) => server));
}

/**
 * Returns, for each device, the lines that describe it.
 * @param lists the answer of each server, whose lines begin with a serial number
 */
function linesAbout(devices: readonly AndroidDevice[], lists: ReadonlyMap<string, string>): readonly string[] {
  return devices.map(({ server, serial }) => {
    const lines = lists.get(server)?.split(/(?<=\n)/) ?? [];
    return lines.filter((line) => line.startsWith(`${serial}\t`) || line.startsWith(`${serial} `)).join('');
  });
}
