import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import type { Device } from '../../../src/resources/devices.ts';
import { parseAddress } from '../../platform/net/address.ts';
import { adbServerOf, hasRemoteServer, isRemoteDevice } from './adb-variables.ts';

/** Matches the values of `ro.hardware` that virtual devices have. */
export const VIRTUAL_HARDWARE = /^(?:goldfish|ranchu|redroid|vbox86)/;
const TCP_PROPERTIES = ['service.adb.tcp.port', 'persist.adb.tcp.port', 'service.adb.listen_addrs'];
/** The address, port and inode of a listening socket in /proc/net/tcp. */
const LISTENER = /^ *\d+: (\w+):(\w+) \S+ 0A(?: +\S+){5} +(\d+)/gm;
/** 127.0.0.0/8, also within IPv6, and ::1, in little-endian words. */
const LOOPBACK_ADDRESS = /^(?:(?:0{16}FFFF0000)?\w{6}7F|0{24}01000000)$/;

interface Listener {
  readonly address: string;
  readonly inode: string;
}

/**
 * Returns why the relay may not be the only way to a device, or why the device may be a way to others. Returns null if
 * the device is guarded. Blocking addresses would not help, because the jobs of other machines and the apps on other
 * devices are in the same network.
 * @param properties the output of `getprop`, as far as it is known
 */
export async function findExposure(
  env: Device['env'],
  properties: ReadonlyMap<string, string>,
): Promise<string | null> {
  const { ANDROID_SERIAL: serial = '' } = env;
  const server = parseAddress(adbServerOf(env).replace(/^tcp:/, ''));
  if (hasRemoteServer(env) || (server !== null && !(await isPrivateServer(server.port))))
    return `the adb server ${adbServerOf(env)} listens on the network`;
  if (serial.startsWith('emulator-')) return `${serial} reaches the adb server at 10.0.2.2`;
  const isVirtual = VIRTUAL_HARDWARE.test(properties.get('ro.hardware') ?? '');
  if (!isVirtual && properties.get('ro.adb.secure') === '1') return null;
  const address = parseAddress(serial);
  if (address !== null && !isRemoteDevice(env))
    return (await isBehindPasta(address.port)) ? null : `${serial} has no network of its own`;
  const listens = isRemoteDevice(env) || TCP_PROPERTIES.some((name) => /^[^-0]/.test(properties.get(name) ?? ''));
  return listens ? `${serial} may accept anyone on the network` : null;
}

/**
 * Returns whether only this machine can reach the port. A port that Docker has published does not count, because it
 * leads to a container that also listens on its bridge.
 */
async function isPrivateServer(port: number): Promise<boolean> {
  const isPublished = (command: string): boolean => command.includes(` -host-port ${port} `);
  return (await listensOnlyOnLoopback(port)) && !(await runsBesidePort(port, /^docker-proxy/, isPublished));
}

/**
 * Returns whether the port is served by pasta, with the options that close both ways from its namespace to the
 * machine's loopback interface.
 */
async function isBehindPasta(port: number): Promise<boolean> {
  const options = [/ --no-map-gw /, / -T none /, new RegExp(` -t 127\\.0\\.0\\.1/${port}[-: ]`)];
  const isClosed = (command: string): boolean =>
    options.every((option) => option.test(command)) && !/ --map-host-loopback(?![ =]none )/.test(command);
  return (await listensOnlyOnLoopback(port)) && (await runsBesidePort(port, /^(?:pasta|passt)/, isClosed));
}

/**
 * Returns whether the port has listeners, all of them on loopback addresses. A port without a listener is forwarded by
 * the firewall.
 */
async function listensOnlyOnLoopback(port: number): Promise<boolean> {
  // The table is read twice, because a single reading can miss a line while sockets close.
  const listeners = [...(await listenersOf('self', port)), ...(await listenersOf('self', port))];
  return listeners.length > 0 && listeners.every(({ address }) => LOOPBACK_ADDRESS.test(address));
}

/**
 * Returns whether a program with a suitable command line runs in the same network as the port's listener. Only root can
 * see who owns a socket, but being in the socket's network rules out the processes of isolated jobs.
 */
async function runsBesidePort(port: number, program: RegExp, suits: (command: string) => boolean): Promise<boolean> {
  // Processes are filtered by name first, because reading `comm`, unlike `cmdline`, never blocks on their memory.
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name) && program.test(nameOf(name)))) {
    if (!suits((await readOfProcess(pid, 'cmdline')).replaceAll('\0', ' '))) continue;
    const ours = await listenersOf('self', port);
    const theirs = await listenersOf(pid, port);
    if (theirs.some(({ inode }) => inode === ours[0]?.inode)) return true;
  }
  return false;
}

async function listenersOf(pid: string, port: number): Promise<readonly Listener[]> {
  const tables = (await readOfProcess(pid, 'net/tcp')) + (await readOfProcess(pid, 'net/tcp6'));
  return [...tables.matchAll(LISTENER)].flatMap(([, address = '', digits = '', inode = '']) =>
    Number.parseInt(digits, 16) === port ? { address, inode } : [],
  );
}

function nameOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'latin1');
  } catch {
    // The process may have ended since /proc was listed.
    return '';
  }
}

function readOfProcess(pid: string, file: string): Promise<string> {
  // The process may have ended, and a machine without IPv6 has no net/tcp6.
  return readFile(`/proc/${pid}/${file}`, 'latin1').catch(() => '');
}
