import type { NetConnectOpts } from 'node:net';
import type { Device } from '../../../src/resources/devices.ts';
import { isLoopback, parseAddress } from '../../platform/net/address.ts';
import { AdbFailure } from '../../platform/net/adb-connection.ts';

export const LOOPBACK = '127.0.0.1';
export const DEFAULT_ADB_PORT = 5037;

/**
 * Returns the variables that point adb and ddmlib to a port. Since they name a host, adb never starts a server of its
 * own.
 */
export function adbVariables(port: number): Device['env'] {
  return {
    ADB_SERVER_SOCKET: `tcp:${LOOPBACK}:${port}`,
    ANDROID_ADB_SERVER_ADDRESS: LOOPBACK,
    ANDROID_ADB_SERVER_PORT: String(port),
  };
}

/** Returns the server that adb would use with these variables, in the notation of `adb -L`. */
export function adbServerOf(env: Device['env']): string {
  const { ANDROID_ADB_SERVER_ADDRESS: host = LOOPBACK, ANDROID_ADB_SERVER_PORT: port = DEFAULT_ADB_PORT } = env;
  return env['ADB_SERVER_SOCKET']?.replace(/^tcp:(?=\d+$)/, `tcp:${LOOPBACK}:`) ?? `tcp:${host}:${port}`;
}

/** Returns whether these variables name an adb server on the network, which jobs can reach without a relay. */
export function hasRemoteServer(env: Device['env']): boolean {
  return isRemote(/^tcp:(.+)$/.exec(adbServerOf(env))?.[1] ?? '');
}

/** Returns whether the device is on the network. Its serial number is then an address, or a name in mDNS. */
export function isRemoteDevice({ ANDROID_SERIAL: serial = '' }: Device['env']): boolean {
  return isRemote(serial) || serial.includes('._adb');
}

function isRemote(text: string): boolean {
  const address = parseAddress(text);
  return address !== null && !isLoopback(address.host);
}

/**
 * Returns the options with which `connect` reaches an adb server.
 * @param server a result of `adbServerOf`
 * @throws AdbFailure
 */
export function connectOptions(server: string): NetConnectOpts {
  const [, kind, place = ''] = /^(\w+):(.+)$/.exec(server) ?? [];
  if (kind === 'local' || kind === 'localfilesystem') return { path: place };
  if (kind === 'localabstract') return { path: `\0${place}` };
  const address = kind === 'tcp' ? parseAddress(place) : null;
  if (address === null) throw new AdbFailure('this is not the address of an adb server');
  return address;
}
