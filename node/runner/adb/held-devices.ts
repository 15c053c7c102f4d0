import { KeyedLock } from '../../../src/async/keyed-lock.ts';
import type { AndroidDevice } from './adb-session.ts';

/** A device as its adb server knows it. */
export type DeviceOnServer = Pick<AndroidDevice, 'server' | 'serial'>;

/**
 * The Android devices that running jobs hold. An adb server lets each client take the ports of all its devices, so the
 * relays of a machine look here before they change a forward.
 */
export class HeldDevices {
  /** For each device, the sockets that its present job has forwarded, such as `tcp:6100`. */
  readonly #forwarded = new Map<string, Set<string>>();
  /** The devices whose present job has listed their forwards, and so may use those that earlier jobs have left. */
  readonly #listed = new Set<string>();
  readonly #lock = new KeyedLock<DeviceOnServer>(({ server }) => server);

  /** Notes that a job holds these devices until the signal is aborted. */
  hold(devices: readonly DeviceOnServer[], signal: AbortSignal): void {
    for (const key of devices.map(keyOfDevice)) {
      this.#forwarded.set(key, new Set());
      signal.addEventListener('abort', () => {
        this.#forwarded.delete(key);
        this.#listed.delete(key);
      });
    }
  }

  /** Returns the sockets that the device's job has forwarded, or null if no job holds the device. */
  forwardedBy(device: DeviceOnServer): Set<string> | null {
    return this.#forwarded.get(keyOfDevice(device)) ?? null;
  }

  noteListing(device: DeviceOnServer): void {
    if (this.#forwarded.has(keyOfDevice(device))) this.#listed.add(keyOfDevice(device));
  }

  wasListed(device: DeviceOnServer): boolean {
    return this.#listed.has(keyOfDevice(device));
  }

  /** Runs `work` while no other job changes the forwards of the device's server. */
  changeForwards<Result>(device: DeviceOnServer, work: () => Promise<Result>): Promise<Result> {
    return this.#lock.run(device, work);
  }
}

export function keyOfDevice({ server, serial }: DeviceOnServer): string {
  return `${serial} ${server}`;
}
