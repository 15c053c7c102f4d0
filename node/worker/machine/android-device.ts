import { LIMITS } from '../../../src/base/limits.ts';
import { ANDROID_KIND, type Device } from '../../../src/resources/devices.ts';
import { type Address, formatAddress, isLoopback, parseAddress } from '../../platform/net/address.ts';
import { findExposure, VIRTUAL_HARDWARE } from '../../runner/index.ts';

/** The Android property behind each label. The labels are named after Marathon's pooling strategies. */
const PROPERTY_OF_LABEL = {
  abi: 'ro.product.cpu.abi',
  manufacturer: 'ro.product.manufacturer',
  'device-model': 'ro.product.model',
  'os-version': 'ro.build.version.sdk',
};

/**
 * The serial numbers that are safe to send to the adb server. A device chooses its own, and the server reads most texts
 * with a colon as a pattern or a command.
 */
const SERIAL = /^(?!(?:usb|product|model|device|tcp|udp):)(?:\w[\w.-]*|\[[\da-f:]+\])(?::\d+)?$/;

/**
 * Serial numbers that many devices share. The `ro.serialno` of virtual hardware is not unique either, because it
 * belongs to the system image.
 */
const PLACEHOLDER_SERIAL = /^(?:EMULATOR|unknown$)/;

export function isUsableSerial(serial: string): boolean {
  return serial.length <= LIMITS.androidSerialLength && SERIAL.test(serial);
}

/**
 * Describes a device by its properties, or returns null while it is booting.
 * @param properties the output of `getprop`
 */
export async function describeAndroidDevice(
  server: Address,
  serial: string,
  properties: string,
): Promise<Device | null> {
  const values = new Map(
    properties.matchAll(/^\[([\w.]+)\]: \[(.*)\]$/gm).map(([, name = '', value = '']) => [name, value]),
  );
  if (values.get('sys.boot_completed') !== '1') return null;
  const labels = Object.entries(PROPERTY_OF_LABEL).map(([label, name]) => [label, toLabel(values.get(name))] as const);
  const isVirtual = VIRTUAL_HARDWARE.test(values.get('ro.hardware') ?? '');
  const env = { ANDROID_SERIAL: serial, ADB_SERVER_SOCKET: `tcp:${formatAddress(server)}` };
  const exposure = await findExposure(env, values);
  return {
    kind: ANDROID_KIND,
    labels: { ...Object.fromEntries(labels), serial },
    env,
    hardware: identifyHardware(serial, isVirtual ? '' : (values.get('ro.serialno') ?? '')),
    ...(exposure !== null && { exposure }),
  };
}

/** Makes what a device says about itself safe for lists of labels, terminals and file names. */
export function toLabel(text = ''): string {
  return text.slice(0, LIMITS.androidLabelLength).replaceAll(/^\W|[^\w .()+-]/g, '_') || 'unknown';
}

/**
 * Returns an id of the physical device. For a device on the network, that is the serial number that it would have if it
 * were connected directly.
 */
function identifyHardware(serial: string, builtIn: string): string {
  const address = parseAddress(serial);
  if (address === null && !serial.includes('._adb')) return serial;
  if (isUsableSerial(builtIn) && !PLACEHOLDER_SERIAL.test(builtIn)) return builtIn;
  return address !== null && isLoopback(address.host) ? `emulator-${address.port - 1}` : serial;
}
