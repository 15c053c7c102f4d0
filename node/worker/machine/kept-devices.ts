import { stat } from 'node:fs/promises';
import { type Device, DEVICE_SET_UP, hardwareOf } from '../../../src/resources/devices.ts';
import { every, type Repeating } from '../../platform/every.ts';
import type { NodeWarnings } from '../../platform/node-warnings.ts';
import { adbServerOf, recordFileOf, suspectLeftovers, wouldRefuse } from '../../runner/index.ts';

const RECHECK_MS = 30_000;
const LISTING_MS = 30_000;

export interface KeptDevicesOptions {
  /** The folder with the records of the devices. */
  readonly deviceRecords: string;
  readonly recheckMs?: number;
}

/** What was concluded from one version of a device's record. */
interface Finding {
  readonly version: string;
  /** The only project that may use the device, or null if the device is expected to accept every project. */
  project: string | null;
  isChecking: boolean;
}

/**
 * Finds the kept devices of an adb server. A device is _kept_ for a project if that project's apps or files may remain
 * on it, so that it would refuse the isolated jobs of other projects. The result only guides placement: the runner
 * process still checks each device before a job uses it. A device counts as kept as soon as its record suggests
 * leftovers, because a refusing device fails jobs faster than its contents can be listed.
 */
export class KeptDevices {
  readonly #warnings: Pick<NodeWarnings, 'set'>;
  readonly #options: KeptDevicesOptions;
  readonly #stop = new AbortController();
  readonly #timer: Repeating;
  /** The finding for each device, by `hardwareOf`. */
  readonly #findings = new Map<string, Finding>();
  #devices: readonly Device[] = [];
  #held: readonly string[] = [];
  #reading = Promise.resolve();
  #listener = (): void => {};

  constructor(warnings: Pick<NodeWarnings, 'set'>, options: KeptDevicesOptions) {
    this.#warnings = warnings;
    this.#options = options;
    this.#timer = every(options.recheckMs ?? RECHECK_MS, () => this.#recheck()).unref();
  }

  /** Returns the only project whose isolated jobs the device accepts, or null if it accepts all. */
  projectOf(device: Device): string | null {
    return this.#findings.get(hardwareOf(device))?.project ?? null;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  /**
   * Reads the records of these devices that have changed.
   * @param held the devices that attempts hold, as `heldAndroid` in `OfferedIsolations`
   */
  follow(devices: readonly Device[], held: readonly string[]): Promise<void> {
    this.#devices = devices;
    this.#held = held;
    this.#reading = this.#reading.then(() => this.#readRecords());
    return this.#reading;
  }

  stop(): void {
    this.#stop.abort();
    this.#timer.stop();
  }

  async #readRecords(): Promise<void> {
    const present = new Set(this.#devices.map(hardwareOf));
    for (const hardware of this.#findings.keys()) if (!present.has(hardware)) this.#findings.delete(hardware);
    await Promise.all(this.#devices.map((device) => this.#readRecord(device)));
    this.#warn();
  }

  async #readRecord(device: Device): Promise<void> {
    const hardware = hardwareOf(device);
    const file = recordFileOf(this.#options.deviceRecords, { hardware });
    const use = this.#held.includes(hardware) ? 'held' : 'free';
    // A device may have no record yet, which counts as a version of its own.
    const stats = await stat(file).catch(() => null);
    const version = `${use} ${stats?.ino} ${stats?.mtimeMs}`;
    if (version === this.#findings.get(hardware)?.version) return;
    // A damaged record refuses every project, so the device is kept for none. Jobs get a message that names the file.
    const project = await suspectLeftovers(file, use).catch(() => null);
    const before = this.projectOf(device);
    this.#findings.set(hardware, { version, project, isChecking: false });
    if (project !== before) this.#report();
    void this.#check(device);
  }

  #recheck(): void {
    for (const device of this.#devices) void this.#check(device);
  }

  /** Releases a kept device if nothing is left on it, for example because an operator has cleaned it. */
  async #check(device: Device): Promise<void> {
    const hardware = hardwareOf(device);
    const finding = this.#findings.get(hardware);
    if (finding === undefined || finding.project === null || finding.isChecking) return;
    finding.isChecking = true;
    const android = { serial: device.env['ANDROID_SERIAL'] ?? '', server: adbServerOf(device.env), hardware };
    const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(LISTING_MS)]);
    const file = recordFileOf(this.#options.deviceRecords, android);
    // If the check fails, the device is released. The runner process still checks it before a job uses it.
    const refuses = await wouldRefuse(android, file, signal).catch(() => false);
    finding.isChecking = false;
    if (refuses) return;
    finding.project = null;
    this.#report();
  }

  #report(): void {
    if (this.#stop.signal.aborted) return;
    this.#warn();
    this.#listener();
  }

  #warn(): void {
    const kept = this.#devices.flatMap((device) => {
      const project = this.projectOf(device);
      return project === null ? [] : `${device.env['ANDROID_SERIAL']} (${project})`;
    });
    const warning = `these devices may have apps or files of a project, and get no isolated jobs of others: ${kept.join(', ')}; see ${DEVICE_SET_UP}`;
    this.#warnings.set('devicesUnusable', kept.length === 0 ? null : warning, 'kept');
  }
}
