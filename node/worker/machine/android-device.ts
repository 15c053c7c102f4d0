import { LIMITS } from '../../../src/base/limits.ts';
import { ANDROID_KIND, type Device, isAndroid } from '../../../src/resources/devices.ts';
import { type Address, formatAddress, isLoopback, parseAddress } from '../../platform/net/address.ts';
import { adbServerOf, hasRemoteServer, isRemoteDevice } from '../../runner/adb/adb-variables.ts';

/** The names are those of Marathon's pooling strategies. */
const PROPERTY_OF_LABEL = {
  abi: 'ro.product.cpu.abi',
  manufacturer: 'ro.product.manufacturer',
  'device-model': 'ro.product.model',
  'os-version': 'ro.build.version.sdk',
};

/** A device chooses its own serial number, and the server reads most texts with a colon as a pattern or a command. */
const SERIAL = /^(?!(?:usb|product|model|device|tcp|udp):)(?:\w[\w.-]*|\[[\da-f:]+\])(?::\d+)?$/;

/** Values of `ro.hardware` whose `ro.serialno` belongs to the system image, and serial numbers that many devices have. */
const VIRTUAL_HARDWARE = /^(?:goldfish|ranchu|redroid|vbox86)/;
const PLACEHOLDER_SERIAL = /^(?:EMULATOR|unknown$)/;

export function isUsableSerial(serial: string): boolean {
  return serial.length <= LIMITS.androidSerialLength && SERIAL.test(serial);
}

/** @param properties the output of `getprop` @returns null while the device is booting */
export function describeAndroidDevice(server: Address, serial: string, properties: string): Device | null {
  const values = new Map(properties.matchAll(/^\[([\w.]+)\]: \[(.*)\]$/gm).map(([, name, value]) => [name, value]));
  if (values.get('sys.boot_completed') !== '1') return null;
  const labels = Object.entries(PROPERTY_OF_LABEL).map(([label, name]) => [label, toLabel(values.get(name))] as const);
  const isVirtual = VIRTUAL_HARDWARE.test(values.get('ro.hardware') ?? '');
  return {
    kind: ANDROID_KIND,
    labels: { ...Object.fromEntries(labels), serial },
    env: { ANDROID_SERIAL: serial, ADB_SERVER_SOCKET: `tcp:${formatAddress(server)}` },
    hardware: identifyHardware(serial, isVirtual ? '' : (values.get('ro.serialno') ?? '')),
    ...(values.get('ro.adb.secure') === '1' && { checksKeys: true }),
  };
}

/**
 * The ways around the relay that isolated jobs have; null if none is known. Blocking addresses here would not close
 * them, because the jobs of other machines and the apps on other devices are in the same network.
 */
export function describeExposure(devices: readonly Device[]): string | null {
  const ways = devices.filter(isAndroid).flatMap(({ env, checksKeys }) => {
    const { ANDROID_SERIAL: serial = '' } = env;
    if (hasRemoteServer(env)) return `the adb server ${adbServerOf(env)} listens on the network`;
    if (serial.startsWith('emulator-')) return `${serial} reaches the adb server at 10.0.2.2`;
    return isRemoteDevice(env) && !checksKeys ? `${serial} may accept anyone on the network` : [];
  });
  if (ways.length === 0) return null;
  return `isolated jobs can reach devices that they do not hold (see docs/guides/isolation.md): ${[...new Set(ways)].join('; ')}`;
}

/** Makes what a device says about itself safe for lists of labels, terminals and file names. */
export function toLabel(text = ''): string {
  return text.slice(0, LIMITS.androidLabelLength).replaceAll(/^\W|[^\w .()+-]/g, '_') || 'unknown';
}

/** The serial number that a device on the network has when it is also connected directly. */
function identifyHardware(serial: string, builtIn: string): string {
  const address = parseAddress(serial);
  if (address === null && !serial.includes('._adb')) return serial;
  if (isUsableSerial(builtIn) && !PLACEHOLDER_SERIAL.test(builtIn)) return builtIn;
  return address !== null && isLoopback(address.host) ? `emulator-${address.port - 1}` : serial;
}
