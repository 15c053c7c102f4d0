import { amountOf, type Resources, toMilli } from './resources.ts';

type Labels = Readonly<Record<string, string>>;

/** A device of a machine, such as a phone, that one attempt uses at a time. It is one unit of a custom resource. */
export interface Device {
  /** The name of that resource. */
  readonly kind: string;
  /** The device's labels, whose values contain no commas. */
  readonly labels: Labels;
  /** The variables by which a job finds the device. They also identify it. */
  readonly env: Readonly<Record<string, string>>;
  /** How a container gets a GPU, instead of by `env`: by its name in the machine's CDI files, or by its position. */
  readonly cdi?: string | number;
  /** Identifies a device of `--adb-server` instead of `env`, because a phone may be connected in several ways. */
  readonly hardware?: string;
  /** Why other jobs cannot be kept away from the devices of its adb server. If set, isolated jobs get none of them. */
  readonly exposure?: string;
}

/** A device as the cluster knows it. Devices of one runner with the same kind and labels are interchangeable. */
export type AssignedDevice = Pick<Device, 'kind' | 'labels'>;

export interface OfferedDevice extends AssignedDevice {
  /** The project whose apps or files may be left on the device. Isolated jobs of other projects do not get it. */
  readonly keptFor?: string;
}

/** A runner with this label, with the value `yes`, gives each attempt the devices that the cluster has assigned. */
export const ASSIGNED_LABEL = 'device/assigned';
/** The kind of the devices behind the resource `gpu`. No custom resource has this name. */
export const GPU_KIND = '';
/** The kind of the devices of `--adb-server`. */
export const ANDROID_KIND = 'android';
/** A runner has this label, with the value `yes`, while its Android devices have an `exposure`. */
export const EXPOSED_LABEL = 'android.exposed';
/** The constraint that an explanation shows as unmet if a runner's devices are exposed. */
export const NOT_EXPOSED_CONSTRAINT = `${EXPOSED_LABEL} != yes`;
/** How an explanation names the devices that are not kept for another project. */
export const WITHOUT_LEFTOVERS = 'without apps or files of another project';
/** The section of the manual on connecting devices so that other jobs cannot reach them. */
export const DEVICE_SET_UP = 'docs/guides/isolation.md#keep-teams-apart';
export const DEVICES_WITHHELD = `isolated jobs get no Android devices of a machine where an emulator, a device or the adb server is open to other jobs: connect them as in ${DEVICE_SET_UP}`;

/** What an attempt needs of the devices of one kind. */
export interface DeviceRequest {
  readonly kind: string;
  readonly count: number;
  readonly among: readonly Device[];
  /**
   * Set if the devices can connect and disconnect at any time, so that `among` is only a snapshot. Runner processes
   * know this field from the feature `runnerAdbRelay` on.
   */
  readonly transient?: true;
  /**
   * The devices that the cluster has chosen. If absent, any will do. Runner processes know this field from
   * `assignedDevices` on.
   */
  readonly assigned?: readonly AssignedDevice[];
}

export function deviceId({ env }: Device): string {
  return JSON.stringify(Object.entries(env).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** Returns a key for the physical device: its `hardware`, else its Android serial number, else its `deviceId`. */
export function hardwareOf(device: Device): string {
  return device.hardware ?? device.env['ANDROID_SERIAL'] ?? deviceId(device);
}

export function isSameDevice(one: Device, other: Device): boolean {
  if ((one.hardware ?? other.hardware) === undefined) return deviceId(one) === deviceId(other);
  return hardwareOf(one) === hardwareOf(other) || one.env['ANDROID_SERIAL'] === other.env['ANDROID_SERIAL'];
}

/** Whether two devices have the same kind and labels, which makes them interchangeable. */
export function areInterchangeable(one: AssignedDevice, other: AssignedDevice): boolean {
  const names = Object.keys(one.labels);
  if (one.kind !== other.kind || names.length !== Object.keys(other.labels).length) return false;
  return names.every((name) => one.labels[name] === other.labels[name]);
}

/** Whether jobs reach the device through adb, whatever its kind is called. */
export function isAndroid({ env }: Device): boolean {
  return env['ANDROID_SERIAL'] !== undefined;
}

/**
 * Returns the number of devices of a kind that a demand needs. Fractions are rounded up, because a device is never
 * shared.
 */
export function deviceCount(demand: Resources['custom'], kind: string): number {
  return Math.ceil(amountOf(demand, kind) / toMilli(1));
}

export function deviceRequests(demand: Resources['custom'], devices: readonly Device[]): readonly DeviceRequest[] {
  const byKind = Map.groupBy(devices, ({ kind }) => kind);
  return Array.from(byKind, ([kind, among]) => ({ kind, count: deviceCount(demand, kind), among })).filter(
    ({ count }) => count > 0,
  );
}

/** Returns the labels by which a runner announces its devices: `device/android/0` is `abi=x86_64,os-version=34`. */
export function deviceLabels(devices: readonly Device[]): Labels {
  const entries = Map.groupBy(devices, ({ kind }) => kind)
    .values()
    .flatMap((ofKind) => ofKind.map(({ kind, labels }, index) => [labelName(kind, index), joinPairs(labels)] as const));
  return Object.fromEntries(entries);
}

/** Returns the labels of each device of this kind that a runner has. */
export function devicesOf(runnerLabels: Labels, kind: string): readonly Labels[] {
  const devices: Labels[] = [];
  for (;;) {
    const text = runnerLabels[labelName(kind, devices.length)];
    if (text === undefined) return devices;
    devices.push(
      Object.fromEntries(text.matchAll(/([^,=]+)=([^,]*)/g).map(([, name = '', value = '']) => [name, value])),
    );
  }
}

/** Returns the devices that the labels of a machine announce for its custom resources. */
export function offeredDevices(total: Resources, labels: Labels): readonly OfferedDevice[] {
  return Object.keys(total.custom).flatMap((kind) =>
    devicesOf(labels, kind).map((own, index) => {
      const keptFor = labels[keptLabelName(kind, index)];
      return { kind, labels: own, ...(keptFor !== undefined && { keptFor }) };
    }),
  );
}

/**
 * Returns the name of the runner's label that holds `keptFor` of a device. It is separate because the device's own
 * labels are shown to all projects.
 */
export function keptLabelName(kind: string, index: number): string {
  return `${labelName(kind, index)}/kept-for`;
}

/** Returns the custom resources that these devices provide: one unit of its kind for each device. */
export function deviceAmounts(devices: readonly Device[]): Resources['custom'] {
  const byKind = Map.groupBy(devices, ({ kind }) => kind);
  return Object.fromEntries(byKind.entries().map(([kind, { length }]) => [kind, toMilli(length)]));
}

/** Returns the variables of a job that holds these devices. */
export function deviceVariables(devices: readonly Device[]): Device['env'] {
  const declared = devices.filter(({ kind }) => kind !== GPU_KIND).map(({ labels }) => labels);
  return {
    ...joinValues(devices.map(({ env }) => env)),
    ...(declared.length > 0 && { QUORATE_DEVICE_LABELS: JSON.stringify(joinValues(declared)) }),
  };
}

/** Merges records. The values of one name are separated by commas, as in CUDA_VISIBLE_DEVICES. */
function joinValues(records: readonly Labels[]): Labels {
  const byName = Map.groupBy(
    records.flatMap((record) => Object.entries(record)),
    ([name]) => name,
  );
  return Object.fromEntries(byName.entries().map(([name, pairs]) => [name, pairs.map(([, value]) => value).join(',')]));
}

function joinPairs(labels: Labels): string {
  return Object.entries(labels)
    .map((pair) => pair.join('='))
    .join(',');
}

function labelName(kind: string, index: number): string {
  return `device/${kind}/${index}`;
}
