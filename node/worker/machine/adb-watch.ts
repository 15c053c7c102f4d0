import { connect } from 'node:net';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Device, isSameDevice } from '../../../src/resources/devices.ts';
import { AdbConnection, AdbFailure } from '../../platform/net/adb-connection.ts';
import { type Address, formatAddress, parseAddress } from '../../platform/net/address.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { readAtMost } from '../../platform/streams/byte-reader.ts';
import { describeAndroidDevice, isUsableSerial, toLabel } from './android-device.ts';

/**
 * The time limit of an answer, and the pause between two checks of a quiet or unreachable server or of a device that is
 * not ready.
 */
const TIMING = { answerMs: 10_000, pauseMs: 2_000 };
/** How long a starting node waits for its devices. The time is short, because running jobs need their lease renewed. */
const FIRST_LOOK_MS = 1_000;
const PROPERTIES_BYTES = 1024 * 1024;
const ONLINE = 'device';

export interface AdbWatchOptions {
  readonly server: Address;
  /** The devices of `--device`, which are not offered a second time. */
  readonly declared: readonly Device[];
  readonly timing?: typeof TIMING;
}

/** A line of the server's list. It is replaced when its state changes. */
interface Entry {
  readonly state: string;
  /** The device, or a text that says why it cannot be used. Null while it is booting or has not answered yet. */
  result: Device | string | null;
}

/** Follows the devices of an adb server that are ready for jobs, and warns about the others. */
export class AdbWatch {
  readonly #warnings: Pick<NodeWarnings, 'set'>;
  readonly #options: Required<AdbWatchOptions>;
  readonly #stop = new AbortController();
  readonly #connections = new Set<AdbConnection>();
  readonly #firstLook = Promise.withResolvers<void>();
  #entries = new Map<string, Entry>();
  #devices: readonly Device[] = [];
  #listener = (): void => {};

  constructor(warnings: Pick<NodeWarnings, 'set'>, options: AdbWatchOptions) {
    this.#warnings = warnings;
    this.#options = { timing: TIMING, ...options };
  }

  get devices(): readonly Device[] {
    return this.#devices;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  async start(): Promise<void> {
    void this.#follow();
    await withTimeout(this.#firstLook.promise, FIRST_LOOK_MS);
  }

  stop(): void {
    this.#stop.abort();
    for (const { socket } of this.#connections) socket.destroy();
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#withConnection((connection, deadline) => this.#track(connection, deadline));
      } catch (error) {
        this.#entries.clear();
        this.#publish([`the server cannot be used (${describeFailure(error)}); run adb start-server`]);
        await sleepOrAbort(this.#options.timing.pauseMs, { signal });
      }
    }
  }

  /**
   * Follows the server's list of devices, and returns when nothing has changed for a while. The caller then reconnects,
   * because only a new request shows that the server still answers.
   */
  async #track(connection: AdbConnection, deadline: NodeJS.Timeout): Promise<void> {
    await connection.request('host:track-devices');
    let list: string | typeof TIMED_OUT = await connection.readMessage();
    clearTimeout(deadline);
    while (list !== TIMED_OUT) {
      this.#update(list);
      list = await withTimeout(connection.readMessage(), this.#options.timing.pauseMs);
    }
  }

  #update(list: string): void {
    const before = this.#entries;
    this.#entries = new Map();
    for (const [serial, state] of readStates(list)) {
      const known = before.get(serial);
      const entry = known?.state === state ? known : { state, result: state === ONLINE ? null : state };
      this.#entries.set(serial, entry);
      if (entry !== known && state === ONLINE) void this.#examine(serial, entry);
    }
    this.#publish();
  }

  /**
   * Asks a device for its properties until it is ready. Each device is asked separately, so one that hangs does not
   * delay the others.
   */
  async #examine(serial: string, entry: Entry): Promise<void> {
    const { signal } = this.#stop;
    const isCurrent = (): boolean => !signal.aborted && this.#entries.get(serial) === entry;
    while (isCurrent()) {
      entry.result = await this.#describe(serial).catch(describeFailure);
      if (isCurrent()) this.#publish();
      if (entry.result !== null && typeof entry.result !== 'string') return;
      await sleepOrAbort(this.#options.timing.pauseMs, { ref: false });
    }
  }

  #describe(serial: string): Promise<Device | null> {
    return this.#withConnection(async (connection) => {
      await connection.request(`host:transport:${serial}`);
      await connection.request('shell:getprop');
      const output = await readAtMost(
        connection.bytes.rest(),
        PROPERTIES_BYTES,
        () => new AdbFailure('too many properties'),
      );
      return await describeAndroidDevice(this.#options.server, serial, output.toString());
    });
  }

  async #withConnection<Result>(
    use: (connection: AdbConnection, deadline: NodeJS.Timeout) => Promise<Result>,
  ): Promise<Result> {
    const { server, timing } = this.#options;
    const connection = new AdbConnection(connect(server));
    const deadline = setTimeout(() => connection.socket.destroy(new AdbFailure('no answer')), timing.answerMs);
    this.#connections.add(connection);
    try {
      return await use(connection, deadline);
    } finally {
      clearTimeout(deadline);
      this.#connections.delete(connection);
      connection.socket.destroy();
    }
  }

  #publish(problems: string[] = []): void {
    if (this.#stop.signal.aborted) return;
    const { server, declared } = this.#options;
    const ready: Device[] = [];
    for (const [serial, { result }] of this.#entries) {
      if (typeof result === 'string') problems.push(`${isUsableSerial(serial) ? serial : toLabel(serial)}: ${result}`);
      else if (result !== null && !declared.some((other) => isSameDevice(other, result))) ready.push(result);
    }
    const ways = this.#entries.values().map(({ result }) => (typeof result === 'string' ? null : result?.exposure));
    const exposure = ways.find(Boolean);
    const devices = withoutDuplicates(ready).map((device) => (exposure ? { ...device, exposure } : device));
    problems.push(...describeLookalikes(ready));
    const excess = devices.splice(LIMITS.devices - declared.length);
    if (excess.length > 0) problems.push(`a machine offers at most ${LIMITS.devices} devices`);
    const warning = `devices of --adb-server ${formatAddress(server)} are not offered: ${problems.join('; ')}`;
    this.#warnings.set('devicesUnusable', problems.length > 0 ? warning : null);
    if (this.#entries.values().every(({ result }) => result !== null)) this.#firstLook.resolve();
    if (JSON.stringify(devices) === JSON.stringify(this.#devices)) return;
    this.#devices = devices;
    this.#listener();
  }
}

/** Returns the state of each serial number, such as `device`, `offline` or `no permissions`. */
function readStates(list: string): ReadonlyMap<string, string> {
  const states = new Map<string, string>();
  for (const [, serial = '', state = ''] of list.matchAll(/^(.*)\t([a-z ]*)/gm)) {
    if (!isUsableSerial(serial)) states.set(serial, 'unsupported serial number');
    else states.set(serial, states.has(serial) ? 'several devices have this serial number' : toLabel(state.trim()));
  }
  // The adb server lets the serial number HOST also select the device HOST:PORT, so HOST is ambiguous.
  for (const [, host = ''] of list.matchAll(/^(.*):\d+\t/gm)) {
    if (states.has(host)) states.set(host, 'this serial number also selects another device');
  }
  return states;
}

/** Keeps one of several connections to the same device, preferably the direct one. */
function withoutDuplicates(devices: readonly Device[]): Device[] {
  return [...Map.groupBy(devices, ({ hardware }) => hardware)].flatMap(
    ([hardware, same]) => same.find(({ env }) => env['ANDROID_SERIAL'] === hardware) ?? same.slice(0, 1),
  );
}

/**
 * Returns warnings about devices with several network addresses. A phone rarely has two, so these are probably several
 * devices with one serial number.
 */
function describeLookalikes(devices: readonly Device[]): readonly string[] {
  return [...Map.groupBy(devices, ({ hardware }) => hardware).values()]
    .map((same) => same.map(({ env }) => env['ANDROID_SERIAL'] ?? '').filter((serial) => parseAddress(serial) !== null))
    .filter((addresses) => addresses.length > 1)
    .map(
      (addresses) =>
        `${addresses.join(', ')} count as one device: disconnect duplicates, or give each its own ro.serialno`,
    );
}

function describeFailure(error: unknown): string {
  return error instanceof AdbFailure ? toLabel(error.message) : 'no connection';
}
