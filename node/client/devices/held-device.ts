import { Duplex } from 'node:stream';
import { sleepOrAbort } from '../../../src/async/sleep.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import { AdbConnection, AdbFailure } from '../../platform/net/adb-connection.ts';

const TRACK_AGAIN_MS = 1000;

/** Where a job reaches its only device. */
export interface DevicePort {
  readonly job: string;
  readonly serial: string;
  /** The adb port on the job's loopback interface. */
  readonly port: number;
}

/**
 * Asks a job for its adb port and the serial number of its device.
 * @throws Rejection `notSupported` if the job has no adb port
 */
export async function findDevicePort({ jobs }: QuorateClient, job: string, signal: AbortSignal): Promise<DevicePort> {
  const command = ['sh', '-c', 'echo "$ADB_SERVER_SOCKET $ANDROID_SERIAL"'];
  const chunks = await Array.fromAsync((await jobs.exec(job, { command, signal })).output);
  const printed = Buffer.concat(chunks.filter(({ stream }) => stream === 'stdout').map(({ data }) => data));
  const [, port, serial] = /^tcp:127\.0\.0\.1:(\d+) ([!-~]+)\n$/.exec(printed.toString()) ?? [];
  if (port === undefined || serial === undefined)
    throw new Rejection('notSupported', `the job ${job} has no adb port: its machine needs --adb-server`);
  return { job, serial, port: Number(port) };
}

/**
 * Returns the serial number under which a device is shown on this machine. It gets a prefix if another device has the
 * same number. An emulator always gets a prefix, because tools would take `emulator-5554` for an emulator of their own
 * machine and connect to its console.
 */
export function localSerial(device: DevicePort, all: readonly DevicePort[]): string {
  const isShared = all.some((other) => other !== device && other.serial === device.serial);
  return isShared || device.serial.startsWith('emulator-')
    ? `held-${all.indexOf(device) + 1}-${device.serial}`
    : device.serial;
}

/** The device of a running job, as this machine reaches it through the cluster. */
export class HeldDevice {
  readonly job: string;
  /** The serial number that is shown on this machine, as `localSerial` returns it. */
  readonly serial: string;
  readonly #client: QuorateClient;
  readonly #port: number;
  readonly #released = new AbortController();
  #description: string | null = null;

  constructor(client: QuorateClient, { job, serial, port }: DevicePort) {
    this.#client = client;
    this.job = job;
    this.serial = serial;
    this.#port = port;
  }

  /** What `adb devices -l` prints after the serial number, or null while the device is unplugged or unreachable. */
  get description(): string | null {
    return this.#description;
  }

  get isReleased(): boolean {
    return this.#released.signal.aborted;
  }

  /** Ends all connections to the device, and allows no new ones. */
  release(): void {
    this.#released.abort();
  }

  /**
   * Connects to the adb port of the job, which refuses every request that could reach another device.
   * @param closed ends the connection
   * @throws AdbFailure
   */
  async connect(closed: AbortSignal): Promise<AdbConnection<Duplex>> {
    const signal = AbortSignal.any([closed, this.#released.signal]);
    try {
      const connection = await this.#client.jobs.connect(this.job, { port: this.#port, signal });
      const { readable, writable } = connection;
      return new AdbConnection(Duplex.fromWeb({ readable, writable }, { allowHalfOpen: true, signal }));
    } catch (error) {
      if (signal.aborted) throw new AdbFailure(`device '${this.serial}' not found`);
      if (!isClientError(error)) throw error;
      throw new AdbFailure(`cannot reach ${this.serial}: ${error.message.replaceAll(/[^ -~]/g, '?')}`);
    }
  }

  /**
   * Keeps `description` current until the device is released, so that a machine that hangs does not delay the list of
   * devices. Resolves once the first description is known.
   * @throws Rejection `wrongState` if the first connection fails
   */
  async track(onChange: () => void): Promise<void> {
    const first = Promise.withResolvers<void>();
    const describe = (description: string | null): void => {
      this.#description = description;
      first.resolve();
      onChange();
    };
    const follow = async (): Promise<void> => {
      while (!this.isReleased) {
        await this.#readDescriptions(describe).catch((error: Error) => {
          first.reject(new Rejection('wrongState', `the adb port of the job ${this.job} fails: ${error.message}`));
        });
        describe(null);
        await sleepOrAbort(TRACK_AGAIN_MS, { signal: this.#released.signal });
      }
    };
    void follow();
    await first.promise;
  }

  async #readDescriptions(describe: (description: string | null) => void): Promise<never> {
    const closed = new AbortController();
    try {
      const connection = await this.connect(closed.signal);
      await connection.request('host:track-devices-l');
      for (;;) describe(/^\S+\s+(.+)/.exec(await connection.readMessage())?.[1] ?? null);
    } finally {
      closed.abort();
    }
  }
}
