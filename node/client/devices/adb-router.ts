import { EventEmitter, once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { errorCode } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { AdbConnection, AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { resetSocket } from '../../platform/reset-socket.ts';
import { UsageError } from '../usage-error.ts';
import type { HeldDevice } from './held-device.ts';
import { copyInput, joinConnections } from './join-connections.ts';
import { LocalForwards, LOOPBACK } from './local-forwards.ts';
import { parseRoutedRequest, type RoutedRequest, type AdbRouteSelector } from './routed-request.ts';

const TRANSPORT_ID_BYTES = 8;
/** The width of the first column of `adb devices -l`. */
const SERIAL_COLUMNS = 22;
const FORWARD = /^forward:(?<norebind>norebind:)?tcp:(?<port>\d{1,5});(?<remote>(?:tcp|local\w*|jdwp):[!-~]{1,255})$/;
/** Matches the requests that need no device, so that the adb port of any job can answer or refuse them. */
const ABOUT_SERVER = /^(?:version|host-features|kill|server-status)$|^(?:connect|disconnect|pair|mdns):/;
/**
 * The requests whose answers are cached. Each run of adb asks for the version, and must not fail because the machine of
 * another device has just died.
 */
const REMEMBERED = ['version', 'host-features'];
const NO_REVERSE = 'quorate hold does not support adb reverse, because the device is on another machine';

/** One connection of an adb client. */
interface Session {
  readonly client: AdbConnection;
  /** A signal that aborts when the client has left or has received its whole answer. */
  readonly ended: AbortSignal;
}

/**
 * An adb server on the loopback interface that shows the devices of several jobs, and passes each request to the job
 * that has its device. The transport ids of different machines overlap, so the id that clients see also encodes the
 * device's index in the list of devices.
 */
export class AdbRouter implements Disposable {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #forwards = new LocalForwards();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  readonly #remembered = new Map<string, string>();
  #devices: readonly HeldDevice[] = [];

  constructor() {
    this.#server = createServer({ allowHalfOpen: true }, (socket) => void this.#serve(socket));
    this.#server.maxConnections = LIMITS.holdConnections;
  }

  /**
   * Starts listening on loopback, and returns the actual port.
   * @param port the port to use, or 0 for any free one
   * @throws UsageError
   */
  async listen(port: number): Promise<number> {
    try {
      await once(this.#server.listen(port, LOOPBACK), 'listening');
    } catch (error) {
      throw new UsageError(`cannot listen on ${LOOPBACK}:${port} (${errorCode(error)}): choose another --local-port`);
    }
    // An error in accepting a connection is ignored, because it affects only that connection.
    this.#server.on('error', () => {});
    return (this.#server.address() as AddressInfo).port;
  }

  /** Starts offering the devices, and resolves once the state of each is known. Disposal releases the devices. */
  async show(devices: readonly HeldDevice[]): Promise<void> {
    this.#devices = devices;
    await Promise.all(devices.map((device) => device.track(() => this.#changes.emit('change'))));
    await Promise.all(REMEMBERED.map((command) => this.#remember(command)));
  }

  /** Caches the answer to a request. If that fails, each such request is passed on to a device instead. */
  async #remember(command: string): Promise<void> {
    const closed = new AbortController();
    try {
      const connection = await this.#anyDevice().connect(closed.signal);
      await connection.request(`host:${command}`);
      this.#remembered.set(command, await connection.readMessage());
    } catch {
      this.#remembered.delete(command);
    } finally {
      closed.abort();
    }
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.#forwards.close();
    for (const device of this.#devices) device.release();
    for (const socket of this.#sockets) resetSocket(socket);
  }

  async #serve(socket: Socket): Promise<void> {
    const ended = new AbortController();
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      ended.abort();
    });
    const session = { client: new AdbConnection(socket), ended: ended.signal };
    try {
      await this.#route(session, parseRoutedRequest(await session.client.readMessage()));
    } catch (error) {
      this.#finish(session, `FAIL${adbMessage(error instanceof AdbFailure ? error.message : 'closed')}`);
    }
    ended.abort();
  }

  #finish({ client }: Session, answer: string): void {
    client.socket.end(answer, 'latin1');
    void copyInput(client, null);
  }

  async #route(session: Session, request: RoutedRequest): Promise<void> {
    if (request.kind === 'service') throw new AdbFailure('device offline (no transport)');
    const { selector } = request;
    if (request.kind !== 'host') return await this.#switch(session, request.kind, selector);
    const { command } = request;
    if (/^track-devices(?:-l)?$/.test(command)) return await this.#track(session, command);
    const answer = await this.#answerHere(command, () => this.#select(selector));
    if (answer !== null) return this.#finish(session, answer);
    const device = ABOUT_SERVER.test(command) ? this.#anyDevice() : this.#select(selector);
    const connection = await device.connect(session.ended);
    await passOn(session, connection, `${this.#hostPrefix(selector)}:${command}`);
  }

  async #switch(session: Session, kind: 'transport' | 'tport', selector: AdbRouteSelector): Promise<void> {
    const { client, ended } = session;
    const device = this.#select(selector);
    const connection = await device.connect(ended);
    await connection.request(`host:tport:${selector.by === 'type' ? selector.type : 'any'}`);
    const id = Buffer.from(await connection.read(TRANSPORT_ID_BYTES), 'latin1');
    id.writeBigUInt64LE(BigInt(this.#localId(device, Number(id.readBigUInt64LE()))));
    await client.write(kind === 'tport' ? `OKAY${id.toString('latin1')}` : 'OKAY');

    const text = await client.readMessage();
    if (text.startsWith('reverse:forward')) throw new AdbFailure(NO_REVERSE);
    const request = parseRoutedRequest(text);
    if (request.kind !== 'host') return await passOn(session, connection, text);
    const answer = await this.#answerHere(request.command, () => device);
    if (answer === null) await passOn(session, connection, `host:${request.command}`);
    else this.#finish(session, answer);
  }

  /** Returns the router's own answer to a request, or null if the request is for the machine of the device. */
  async #answerHere(command: string, select: () => HeldDevice): Promise<string | null> {
    if (/^devices(?:-l)?$/.test(command)) return `OKAY${adbMessage(this.#list(command))}`;
    const remembered = this.#remembered.get(command);
    if (remembered !== undefined) return `OKAY${adbMessage(remembered)}`;
    if (command === 'get-serialno') return `OKAY${adbMessage(select().serial)}`;
    if (command === 'list-forward') return `OKAY${adbMessage(this.#forwards.list())}`;
    if (!/^(?:kill)?forward/.test(command)) return null;
    // The first OKAY accepts the request, and the second reports its success.
    return `OKAYOKAY${await this.#changeForwards(command, select)}`;
  }

  /** Adds or removes forwarded ports, and returns the part of the answer after the two OKAYs. */
  async #changeForwards(command: string, select: () => HeldDevice): Promise<string> {
    const { norebind, port, remote } = FORWARD.exec(command)?.groups ?? {};
    if (remote !== undefined) {
      const ifBound = norebind === undefined ? 'rebind' : 'refuse';
      return adbMessage(String(await this.#forwards.add(Number(port), { device: select(), remote }, ifBound)));
    }
    const [, removed] = /^killforward:tcp:(\d{1,5})$/.exec(command) ?? [];
    if (removed !== undefined) this.#forwards.remove(Number(removed));
    else if (command === 'killforward-all') this.#forwards.removeAll();
    else throw new AdbFailure('quorate hold forwards only from tcp:PORT to a socket of the device');
    return '';
  }

  /** Sends the list again whenever it changes, until the client leaves. */
  async #track({ client, ended }: Session, command: string): Promise<void> {
    void copyInput(client, null).then(() => client.socket.destroy());
    try {
      await client.write('OKAY');
      for (let sent: string | null = null; ;) {
        const list = this.#list(command);
        if (list === sent) await once(this.#changes, 'change', { signal: ended });
        else await client.write(adbMessage(list));
        sent = list;
      }
    } catch {
      client.socket.destroy();
    }
  }

  #list(command: string): string {
    const lines = this.#devices.map((device) => {
      const { serial, description } = device;
      if (description === null) return '';
      if (!command.endsWith('-l')) return `${serial}\t${description.split(' ', 1).join('')}\n`;
      const details = description.replace(/(?<= transport_id:)\d+$/, (id) => String(this.#localId(device, Number(id))));
      return `${serial.padEnd(SERIAL_COLUMNS)} ${details}\n`;
    });
    return lines.join('');
  }

  /**
   * Returns the device that the selector names.
   * @throws AdbFailure with the message of a real adb server, which tools recognise
   */
  #select(selector: AdbRouteSelector): HeldDevice {
    const held = this.#devices.filter(({ isReleased }) => !isReleased);
    if (selector.by === 'serial') {
      const named = held.find(({ serial }) => serial === selector.serial);
      if (named === undefined) throw new AdbFailure(`device '${selector.serial}' not found`);
      return named;
    }
    const [device, another] = selector.by === 'id' ? [this.#devices[selector.id % this.#devices.length]] : held;
    if (another !== undefined) throw new AdbFailure('more than one device/emulator');
    if (device === undefined) throw new AdbFailure('no devices/emulators found');
    return device;
  }

  /** Returns a held device, preferably one whose machine is known to answer. */
  #anyDevice(): HeldDevice {
    const held = this.#devices.filter(({ isReleased }) => !isReleased);
    const device = held.find(({ description }) => description !== null) ?? held[0];
    if (device === undefined) throw new AdbFailure('no devices/emulators found');
    return device;
  }

  #localId(device: HeldDevice, remoteId: number): number {
    return remoteId * this.#devices.length + this.#devices.indexOf(device);
  }

  /**
   * Returns the prefix for a request to the adb port of a job. Each job has one device, so it needs no serial number.
   */
  #hostPrefix(selector: AdbRouteSelector): string {
    if (selector.by === 'id') return `host-transport-id:${Math.floor(selector.id / this.#devices.length)}`;
    return selector.by === 'type' && selector.type !== 'any' ? `host-${selector.type}` : 'host';
  }
}

async function passOn({ client }: Session, connection: AdbConnection<Duplex>, request: string): Promise<void> {
  await connection.write(adbMessage(request));
  await joinConnections(client, connection);
}
