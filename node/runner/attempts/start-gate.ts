import type { Timestamp } from '../../../src/base/time.ts';
import { type Device, deviceId, type DeviceRequest, deviceVariables } from '../../../src/resources/devices.ts';
import { type AttemptKey, attemptName } from '../../platform/attempts/attempt-layout.ts';
import type { Lease } from '../connection/lease.ts';
import type { Attempts } from './attempts.ts';
import type { EndCause } from './job-process.ts';
import type { Assignment } from '../protocol/ports.ts';

export interface StartGateDependencies {
  readonly attempts: Pick<Attempts, 'start' | 'stop' | 'stateOf'>;
  readonly lease: Pick<Lease, 'isExpired'>;
  /** Removes the prepared inputs of an attempt that will not start. */
  readonly discard: (folder: string) => void;
}

interface Waiting {
  readonly assignment: Assignment;
  /** By the wall clock, which includes the time that the machine sleeps. */
  readonly since: Timestamp;
}

interface Holder {
  readonly key: AttemptKey;
  readonly devices: readonly Device[];
}

/**
 * Starts each attempt once the lease is valid and the devices that it requests are free, which is usually at once.
 * After an outage, assignments may arrive before the next renewal. The cluster only counts devices, and counts those of
 * a lost attempt as free while its processes are still being killed.
 */
export class StartGate {
  readonly #dependencies: StartGateDependencies;
  readonly #waiting = new Map<string, Waiting>();
  #holders: readonly Holder[] = [];

  constructor(dependencies: StartGateDependencies) {
    this.#dependencies = dependencies;
  }

  start(assignment: Assignment): void {
    const { attempts, lease } = this.#dependencies;
    const needsNothing = assignment.devices === undefined && !lease.isExpired();
    if (needsNothing || attempts.stateOf(assignment) !== 'unknown') return attempts.start(assignment);
    this.#waiting.set(attemptName(assignment), { assignment, since: Date.now() });
    this.advance();
  }

  /** To be called when an attempt has ended, and when the lease was renewed. */
  advance(): void {
    for (const [name, { assignment }] of this.#waiting) {
      if (this.#dependencies.lease.isExpired()) return;
      const { job, attempt, spec, devices: requests = [] } = assignment;
      const devices = this.#choose(requests);
      if (devices === null) continue;
      this.#waiting.delete(name);
      this.#holders = [...this.#holders, { key: { job, attempt }, devices }];
      const env = { ...spec.env, ...deviceVariables(devices) };
      this.#dependencies.attempts.start({ ...assignment, spec: { ...spec, env } });
    }
  }

  stop(key: AttemptKey, cause: EndCause, graceMs?: number): void {
    const inputs = this.#waiting.get(attemptName(key))?.assignment.inputs;
    if (inputs !== undefined) this.#dependencies.discard(inputs);
    this.#waiting.delete(attemptName(key));
    this.#dependencies.attempts.stop(key, cause, graceMs);
  }

  /** Stops those that have waited for at least this time. */
  stopWaiting(cause: EndCause, waitedMs = 0): void {
    for (const { assignment, since } of this.#waiting.values()) {
      const { job, attempt } = assignment;
      if (Math.abs(Date.now() - since) >= waitedMs) this.stop({ job, attempt }, cause);
    }
  }

  /** A node that has connected repeats the starts that it still wants. */
  dropWaiting(): void {
    this.#waiting.clear();
  }

  /** All requested devices or none, so that two attempts never wait for each other. */
  #choose(requests: readonly DeviceRequest[]): readonly Device[] | null {
    const { attempts } = this.#dependencies;
    this.#holders = this.#holders.filter(({ key }) => ['starting', 'running'].includes(attempts.stateOf(key)));
    const held = this.#holders.flatMap(({ devices }) => devices);
    const chosen = requests.map((request) => chooseFree(request, held));
    return chosen.every((devices) => devices !== null) ? chosen.flat() : null;
  }
}

function chooseFree({ kind, count, among }: DeviceRequest, held: readonly Device[]): readonly Device[] | null {
  const declared = new Set(among.map(deviceId));
  // A device of an earlier configuration may be any of the declared ones, with other variables.
  if (held.some((device) => device.kind === kind && !declared.has(deviceId(device)))) return null;
  const taken = new Set(held.map(deviceId));
  const free = among.filter((device) => !taken.has(deviceId(device)));
  return free.length < count ? null : free.slice(0, count);
}
