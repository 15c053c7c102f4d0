import {
  ANDROID_KIND,
  type AssignedDevice,
  type Device,
  deviceId,
  type DeviceRequest,
  DEVICES_WITHHELD,
  deviceVariables,
  hardwareOf,
  areInterchangeable,
  isAndroid,
  isSameDevice,
} from '../../../src/resources/devices.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Attempts } from './attempts.ts';
import type { EndCause } from './job-process.ts';
import type { Assignment } from '../protocol/ports.ts';

export interface DeviceQueueDependencies {
  readonly attempts: Pick<Attempts, 'start' | 'stop' | 'stateOf'>;
  /** Removes the prepared inputs of an attempt that will not start. */
  readonly discard: (folder: string) => void;
  readonly onHeldAndroidChange: () => void;
}

/** The cause with which a job is queued again without using up a retry. */
const NO_DEVICE: EndCause = {
  outcome: 'lost',
  reason: 'this machine no longer had a free device for it',
  causedBy: 'preparation',
};

interface Holder {
  readonly key: AttemptKey;
  readonly devices: readonly Device[];
}

/**
 * Starts each attempt once the devices that it requests are free, which is usually at once. The cluster
 * counts the devices of a lost attempt as free while its processes are still being killed.
 * No attempt waits for transient devices, which may never return.
 */
export class DeviceQueue {
  readonly #dependencies: DeviceQueueDependencies;
  readonly #waiting = new Map<string, Assignment>();
  #holders: readonly Holder[] = [];

  constructor(dependencies: DeviceQueueDependencies) {
    this.#dependencies = dependencies;
  }

  /** The hardware ids of the Android devices that attempts hold. See `OfferedIsolations`. */
  get heldAndroid(): readonly string[] {
    return this.#holders.flatMap(({ devices }) => devices.filter(({ kind }) => kind === ANDROID_KIND)).map(hardwareOf);
  }

  start(assignment: Assignment): void {
    const { attempts } = this.#dependencies;
    if (attempts.stateOf(assignment) !== 'unknown') return attempts.start(assignment);
    this.#waiting.set(attemptName(assignment), assignment);
    this.advance();
  }

  /** Starts the waiting attempts whose devices are free. It must be called when an attempt has ended. */
  advance(): void {
    for (const [name, assignment] of this.#waiting) {
      const { job, attempt, isolation = 'process', devices: requests = [] } = assignment;
      const devices = this.#choose(requests);
      if (devices === null && requests.some(mayNeverBeMet)) this.stop({ job, attempt }, NO_DEVICE);
      if (devices === null) continue;
      // The cluster may have placed the job before it learned that the device is exposed.
      if (isolation !== 'process' && devices.some(({ exposure }) => exposure !== undefined)) {
        this.stop({ job, attempt }, { ...NO_DEVICE, reason: DEVICES_WITHHELD });
        continue;
      }
      this.#waiting.delete(name);
      this.#setHolders([...this.#holders, { key: { job, attempt }, devices }]);
      this.#dependencies.attempts.start(withDevices(assignment, devices));
    }
  }

  stop(key: AttemptKey, cause: EndCause, graceMs?: number): void {
    const inputs = this.#waiting.get(attemptName(key))?.inputs;
    if (inputs !== undefined) this.#dependencies.discard(inputs);
    this.#waiting.delete(attemptName(key));
    this.#dependencies.attempts.stop(key, cause, graceMs);
  }

  stopWaiting(cause: EndCause): void {
    for (const { job, attempt } of this.#waiting.values()) this.stop({ job, attempt }, cause);
  }

  /** Drops all waiting attempts. A node that has connected repeats the starts that it still wants. */
  dropWaiting(): void {
    this.#waiting.clear();
  }

  releaseEnded(): void {
    const { attempts } = this.#dependencies;
    if (this.#holders.length === 0) return;
    this.#setHolders(this.#holders.filter(({ key }) => ['starting', 'running'].includes(attempts.stateOf(key))));
  }

  #setHolders(holders: readonly Holder[]): void {
    const before = this.heldAndroid.length;
    this.#holders = holders;
    if (this.heldAndroid.length !== before) this.#dependencies.onHeldAndroidChange();
  }

  /**
   * Chooses all requested devices, or returns null. Taking all or none ensures that two attempts never wait for each
   * other.
   */
  #choose(requests: readonly DeviceRequest[]): readonly Device[] | null {
    this.releaseEnded();
    const held = this.#holders.flatMap(({ devices }) => devices);
    const chosen = requests.map((request) => chooseFree(request, held));
    return chosen.every((devices) => devices !== null) ? chosen.flat() : null;
  }
}

/**
 * Returns the assignment with its devices and their variables. A container gets no variables for GPUs: it sees only its
 * own, so the machine's numbers for them would be wrong.
 */
function withDevices(assignment: Assignment, devices: readonly Device[]): Assignment {
  const { spec, isolation } = assignment;
  const gpus = devices.flatMap(({ cdi }) => cdi ?? []);
  const android = devices.filter(isAndroid);
  const variables = deviceVariables(devices.filter(({ cdi }) => isolation !== 'image' || cdi === undefined));
  return {
    ...assignment,
    spec: { ...spec, env: { ...spec.env, ...variables } },
    ...(gpus.length > 0 && { gpus }),
    ...(android.length > 0 && { android }),
  };
}

function chooseFree(
  { kind, count, among, transient, assigned }: DeviceRequest,
  held: readonly Device[],
): readonly Device[] | null {
  const declared = new Set(among.map(deviceId));
  const isKnown = (device: Device): boolean => (transient ? isAndroid(device) : declared.has(deviceId(device)));
  // A device of an earlier configuration may be any of the declared ones, with other variables.
  if (held.some((device) => device.kind === kind && !isKnown(device))) return null;
  const free = among.filter((device) => !held.some((taken) => isSameDevice(taken, device)));
  if (assigned !== undefined) return findAssigned(assigned, free);
  return free.length < count ? null : free.slice(0, count);
}

function findAssigned(assigned: readonly AssignedDevice[], among: readonly Device[]): readonly Device[] | null {
  const found: Device[] = [];
  for (const wanted of assigned) {
    const device = among.find((one) => areInterchangeable(one, wanted) && !found.includes(one));
    if (device === undefined) return null;
    found.push(device);
  }
  return found;
}

/**
 * Returns whether waiting for a request may be futile. Transient devices may never return, and a node may have been
 * restarted with other devices than those that the cluster has assigned.
 */
function mayNeverBeMet({ transient, assigned, among }: DeviceRequest): boolean {
  return transient === true || (assigned !== undefined && findAssigned(assigned, among) === null);
}
