import { EventEmitter, once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { type DeviceShell, startDeviceShell } from './device-shell.ts';
import { serveFileSync } from './file-sync.ts';
import { Mappings, Reverses } from './mappings.ts';
import { type DeviceOptions, MockDevice } from './mock-device.ts';
import { readText, serveSocket } from './socket-reader.ts';

/** ADB_SERVER_VERSION. A client replaces a server of another version with a real one. */
const VERSION = '0029';
/** A serial number may end in a port. */
const HOST_REQUEST =
  /^host(?:-serial:(?<serial>(?:tcp:|udp:|usb:|model:)?[^:]+(?::\d+)?)|-transport-id:(?<id>\d+)|-usb|-local)?:(?<service>.*)$/s;
const SWITCH_REQUEST = /^(?:(?:tport:serial|transport):(?<serial>.*)|transport-id:(?<id>\d+)|tport:.*|transport.*)$/s;

interface Transport {
  readonly id: number;
  readonly device: MockDevice;
  readonly sockets: Set<Socket>;
  readonly reverses: Reverses;
  state: string;
}

type Target = Partial<Record<'serial' | 'id', string>>;

/** The caller closes it, after its last client: an `adb` that finds no server at a local address starts a real one. */
export async function startAdbServer(): Promise<AdbServer> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return new AdbServer(server, await startDeviceShell());
}

/** An adb server as SERVICES.TXT and `handle_host_request` in AOSP's adb describe it. */
export class AdbServer {
  readonly port: number;
  readonly address: string;
  /** The variables that lead `adb` here. */
  readonly env: Readonly<Record<string, string>>;
  /** Every request so far. Those that change the server, such as `host:kill`, are only recorded. */
  readonly requests: string[] = [];
  /** `silent` accepts connections and never answers; `closing` closes them at once. */
  behaviour: 'answering' | 'silent' | 'closing' = 'answering';
  /** These requests are never answered. */
  readonly ignored = new Set<string>();
  readonly forwards = new Mappings();
  /** The sockets on which every device listens, such as `tcp:6790`. */
  readonly deviceSockets = new Map<string, (socket: Socket, serial: string) => void>();
  readonly #server: Server;
  readonly #shell: DeviceShell;
  readonly #sockets = new Set<Socket>();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #transports: Transport[] = [];
  #lastId = 0;

  constructor(server: Server, shell: DeviceShell) {
    this.#server = server;
    this.#shell = shell;
    this.port = (server.address() as AddressInfo).port;
    this.address = `127.0.0.1:${this.port}`;
    this.env = { ADB_SERVER_SOCKET: `tcp:${this.address}` };
    server.on('connection', (socket) => {
      this.#sockets.add(socket.on('close', () => this.#sockets.delete(socket)));
      serveSocket(socket, () => this.#serve(socket));
    });
  }

  plug(serial: string, options: DeviceOptions = {}): MockDevice {
    const device = new MockDevice(serial, options);
    const state = options.state ?? 'device';
    this.#transports.push({ id: ++this.#lastId, device, sockets: new Set(), reverses: new Reverses(), state });
    this.#changes.emit('change');
    return device;
  }

  reversesOf(serial: string): Reverses {
    return this.#transports.find(({ device }) => device.serial === serial)!.reverses;
  }

  unplug(serial: string): void {
    this.setState(serial, 'offline');
    this.#transports = this.#transports.filter(({ device }) => device.serial !== serial);
    this.#changes.emit('change');
  }

  /** Ends the commands that run on the device. */
  setState(serial: string, state: string): void {
    for (const transport of this.#transports.filter(({ device }) => device.serial === serial)) {
      transport.state = state;
      for (const socket of transport.sockets) socket.destroy();
    }
    this.#changes.emit('change');
  }

  /** Ends all connections. A new server finds the devices in another order, so their transport ids change. */
  restart(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#lastId = 0;
    this.#transports = this.#transports.toReversed().map((transport) => ({ ...transport, id: ++this.#lastId }));
  }

  async close(): Promise<void> {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await this.#shell.close();
  }

  /** Host services remain available after the switch to a device. */
  async #serve(socket: Socket, selected?: Transport): Promise<void> {
    const request = await readText(socket);
    this.requests.push(request);
    if (this.behaviour === 'closing') socket.destroy();
    if (this.behaviour !== 'answering' || this.ignored.has(request)) return;
    const { service, ...target } = HOST_REQUEST.exec(request)?.groups ?? {};
    if (service === undefined) return this.#serveDevice(socket, request, selected);
    const wanted: Target | undefined = SWITCH_REQUEST.exec(service)?.groups;
    if (wanted === undefined) return this.#serveHost(socket.resume(), service, () => selected ?? this.#acquire(target));
    const transport = this.#acquire((wanted.serial ?? wanted.id) === undefined ? target : wanted);
    if (typeof transport === 'string') return void socket.end(fail(transport));
    transport.sockets.add(socket);
    socket.write('OKAY');
    if (service.startsWith('tport:')) socket.write(new Uint8Array(BigUint64Array.of(BigInt(transport.id)).buffer));
    return this.#serve(socket, transport);
  }

  async #serveDevice(socket: Socket, request: string, transport: Transport | undefined): Promise<void> {
    if (transport === undefined) return void socket.end(fail('device offline (no transport)'));
    if (request === 'sync:') return serveFileSync(socket, transport.device.files);
    if (request.startsWith('reverse:'))
      return void socket.end(`OKAY${answerReverse(transport.reverses, request.slice('reverse:'.length))}`);
    const accept = this.deviceSockets.get(request);
    if (accept !== undefined) {
      socket.write('OKAY');
      return accept(socket, transport.device.serial);
    }
    const [, options = '', command] = /^(?:exec|shell(,[^:]*)?):(.*)$/s.exec(request) ?? [];
    if (command === undefined) return void socket.end(fail('closed'));
    socket.write('OKAY');
    await this.#shell.run(transport.device, command, socket, options.split(',').includes('v2') ? 'v2' : 'raw');
  }

  #serveHost(socket: Socket, service: string, acquire: () => Transport | string): void {
    if (/^track-devices(?:-l)?$/.test(service))
      return this.#follow(socket, () => socket.write(framed(this.#list(service))));
    if (!service.startsWith('wait-for-')) return void socket.end(this.#answer(service, acquire()));
    this.#follow(socket, () => {
      if ((typeof acquire() === 'string') === service.endsWith('-disconnect')) socket.end('OKAY');
    });
  }

  #follow(socket: Socket, report: () => void): void {
    const onChange = (): void => {
      if (this.behaviour === 'answering' && socket.writable) report();
    };
    this.#changes.on('change', onChange);
    socket.on('close', () => this.#changes.off('change', onChange)).write('OKAY');
    report();
  }

  #answer(service: string, transport: Transport | string): string {
    if (service === 'version') return okay(VERSION);
    if (service === 'kill') return 'OKAY';
    if (service === 'host-features') return okay('shell_v2,cmd');
    if (/^devices(?:-l)?$/.test(service)) return okay(this.#list(service));
    if (service === 'list-forward') return okay(this.forwards.list());
    if (/^(?:(?:dis)?connect:|reconnect)/.test(service)) return okay('');
    if (!/^(?:features$|get-(?:state|serialno|devpath)$|(?:kill)?forward)/.test(service))
      return fail('unknown host service');
    if (typeof transport === 'string') return fail(transport);
    if (service === 'features') return okay(transport.device.features.join(','));
    if (service === 'get-state') return okay(transport.state);
    if (service === 'get-serialno') return okay(transport.device.serial);
    if (service === 'get-devpath') return okay(`usb:1-${transport.id}`);
    const answer = answerChange(this.forwards, service, transport.device.serial);
    return answer.startsWith('OKAY') ? `OKAY${answer}` : answer;
  }

  /** `acquire_one_transport`, with its error messages. */
  #acquire({ serial, id }: Target): Transport | string {
    const [found, second] = this.#transports.filter((one) =>
      id === undefined
        ? serial === undefined || [one.device.serial, ...qualifiers(one)].includes(serial)
        : one.id === Number(id),
    );
    if (second !== undefined) return serial === undefined ? 'more than one device/emulator' : 'more than one device';
    if (found?.state === 'offline') return 'device offline';
    if (found?.state === 'unauthorized') return "device unauthorized.\nThis adb server's $ADB_VENDOR_KEYS is not set";
    if (id !== undefined) return found ?? `no device with transport id '${id}'`;
    return found ?? (serial === undefined ? 'no devices/emulators found' : `device '${serial}' not found`);
  }

  #list(service: string): string {
    const lines = this.#transports.map((one) =>
      service.endsWith('-l')
        ? `${one.device.serial.padEnd(22)} ${one.state} ${qualifiers(one).join(' ')} transport_id:${one.id}\n`
        : `${one.device.serial}\t${one.state}\n`,
    );
    return lines.toSorted().join('');
  }
}

function answerReverse(reverses: Reverses, command: string): string {
  return command === 'list-forward' ? framed(reverses.list()) : answerChange(reverses, command, 'UsbFfs');
}

function answerChange(mappings: Mappings, command: string, owner: string): string {
  const outcome = mappings.change(command, owner);
  if ('failure' in outcome) return fail(outcome.failure);
  return outcome.text === null ? 'OKAY' : okay(outcome.text);
}

function qualifiers({ id, device }: Transport): readonly string[] {
  return [`usb:1-${id}`, `model:${device.properties['ro.product.model']?.replaceAll(/\W/g, '_')}`];
}

function framed(text: string): string {
  return Buffer.byteLength(text).toString(16).padStart(4, '0') + text;
}

function okay(text: string): string {
  return `OKAY${framed(text)}`;
}

function fail(reason: string): string {
  return `FAIL${framed(reason)}`;
}
