import { isolationLabel } from '../jobs/isolation.ts';
import type { JobPlan } from '../jobs/plan.ts';
import { type Constraint, matches } from '../resources/constraint.ts';
import { type AssignedDevice, deviceCount, areInterchangeable, type OfferedDevice } from '../resources/devices.ts';
import type { Resources } from '../resources/resources.ts';

/** A runner or the machine of a pool. Without `devices`, the cluster only counts its custom resources. */
interface Machine {
  readonly labels: Readonly<Record<string, string>>;
  readonly devices?: readonly OfferedDevice[];
}

/** What a job asks of devices. If no project is given, devices that are kept for a project count as free. */
export type DeviceRequirements = Pick<JobPlan, 'demand' | 'constraints'> & { readonly project?: string };

/**
 * The demand and devices of a live attempt. If the attempt began while its runner still chose devices itself, the
 * cluster does not know which devices it holds.
 */
export interface DeviceHolding {
  readonly demand: Resources;
  readonly devices?: readonly AssignedDevice[] | undefined;
}

const ISOLATED_LABELS = new Set([isolationLabel('sandbox'), isolationLabel('image')]);
const NONE: readonly never[] = [];

export function asksForIsolation({ constraints }: Pick<DeviceRequirements, 'constraints'>): boolean {
  return constraints.some(({ label }) => ISOLATED_LABELS.has(label));
}

/** Returns the kinds of the machine's devices that the job requests. */
export function requestedKinds(
  { devices }: Machine,
  { demand }: Pick<DeviceRequirements, 'demand'>,
): readonly string[] {
  if (devices === undefined) return NONE;
  return Object.keys(demand.custom).filter(
    (kind) => deviceCount(demand.custom, kind) > 0 && devices.some((device) => device.kind === kind),
  );
}

/**
 * Returns the job's constraints that select among the devices of a kind. A constraint on a label that the machine
 * itself has applies to the machine, and is left out.
 */
export function constraintsOnDevices(
  machine: Machine,
  { constraints }: DeviceRequirements,
  kind: string,
): Constraint[] {
  const ofKind = devicesOfKind(machine, kind);
  return constraints.filter(
    ({ label }) => !Object.hasOwn(machine.labels, label) && ofKind.some(({ labels }) => Object.hasOwn(labels, label)),
  );
}

/** Whether a constraint of the job is met, either by the machine or by the devices that the job requests. */
export function meetsConstraint(machine: Machine, requirements: DeviceRequirements, constraint: Constraint): boolean {
  if (machine.devices === undefined || Object.hasOwn(machine.labels, constraint.label))
    return matches(constraint, machine.labels);
  const only = { ...requirements, constraints: [constraint] };
  const kinds = requestedKinds(machine, requirements).filter(
    (kind) => constraintsOnDevices(machine, only, kind).length > 0,
  );
  if (kinds.length === 0) return matches(constraint, machine.labels);
  return kinds.every((kind) => suitableDevices(machine, only, kind).length > 0);
}

/** Returns the devices of a kind that meet all constraints on them, whether they are free or not. */
export function suitableDevices(machine: Machine, requirements: DeviceRequirements, kind: string): OfferedDevice[] {
  const constraints = constraintsOnDevices(machine, requirements, kind);
  return devicesOfKind(machine, kind).filter(({ labels }) => constraints.every((one) => matches(one, labels)));
}

/** Whether an idle machine has enough suitable devices. */
export function hasSuitableDevices(machine: Machine, requirements: DeviceRequirements): boolean {
  return requestedKinds(machine, requirements).every(
    (kind) => suitableDevices(machine, requirements, kind).length >= deviceCount(requirements.demand.custom, kind),
  );
}

/**
 * Whether the device would refuse the job, because it has apps or files of another project. A job that can run as a
 * plain process, and asks for no isolation, is never refused.
 */
export function isKeptFrom(machine: Machine, requirements: DeviceRequirements, { keptFor }: OfferedDevice): boolean {
  if (keptFor === undefined || requirements.project === undefined || requirements.project === keptFor) return false;
  return asksForIsolation(requirements) || !Object.hasOwn(machine.labels, isolationLabel('process'));
}

/**
 * Returns the devices of a kind that the job could get now. While an attempt holds unknown devices of that kind, the
 * result is null if every device suits the job (the runner process then chooses), and otherwise empty.
 */
export function freeDevices(
  machine: Machine,
  requirements: DeviceRequirements,
  kind: string,
  holdings: readonly DeviceHolding[],
): OfferedDevice[] | null {
  const free = suitableDevices(machine, requirements, kind).filter(
    (device) => !isKeptFrom(machine, requirements, device),
  );
  if (holdings.some((holding) => holdsUnknown(holding, kind)))
    return free.length === devicesOfKind(machine, kind).length ? null : [];
  for (const held of holdings.flatMap(({ devices = [] }) => devices)) {
    const position = free.findIndex((device) => areInterchangeable(device, held));
    if (position >= 0) free.splice(position, 1);
  }
  return free;
}

/**
 * Chooses the devices for a new attempt of the job, in the order in which the machine lists them.
 * @param avoided the devices to choose last
 * @returns null if too few suitable devices are free
 */
export function chooseDevices(
  machine: Machine,
  requirements: DeviceRequirements,
  holdings: readonly DeviceHolding[],
  avoided: readonly AssignedDevice[] = NONE,
): AssignedDevice[] | null {
  const rank = (device: OfferedDevice): number => avoided.findLastIndex((other) => areInterchangeable(device, other));
  const chosen: AssignedDevice[] = [];
  for (const kind of requestedKinds(machine, requirements)) {
    const free = freeDevices(machine, requirements, kind, holdings);
    if (free === null) continue;
    const count = deviceCount(requirements.demand.custom, kind);
    if (free.length < count) return null;
    const best = free.toSorted((a, b) => rank(a) - rank(b)).slice(0, count);
    chosen.push(...best.map(({ labels }) => ({ kind, labels })));
  }
  return chosen;
}

function holdsUnknown({ demand, devices = [] }: DeviceHolding, kind: string): boolean {
  return deviceCount(demand.custom, kind) > 0 && !devices.some((device) => device.kind === kind);
}

function devicesOfKind({ devices = [] }: Machine, kind: string): OfferedDevice[] {
  return devices.filter((device) => device.kind === kind);
}
