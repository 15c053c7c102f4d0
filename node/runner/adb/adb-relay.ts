import { setMaxListeners } from 'node:events';
import { BoundSocket, createServer, type Socket } from 'node:net';
import type { Logger } from 'pino';
import { LIMITS } from '../../../src/base/limits.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { type Device, DEVICE_SET_UP } from '../../../src/resources/devices.ts';
import { CLEAN_UP_COMMAND, CLEANED_UP } from '../../platform/android-clean-up.ts';
import { AdbConnection, AdbFailure } from '../../platform/net/adb-connection.ts';
import type { NetworkOfJob } from '../launch/enclosure.ts';
import type { Assignment } from '../protocol/ports.ts';
import { type AdbAccess, AdbSession, type AndroidDevice, requestFromAdbServer } from './adb-session.ts';
import {
  adbServerOf,
  adbVariables,
  DEFAULT_ADB_PORT,
  hasRemoteServer,
  isRemoteDevice,
  LOOPBACK,
} from './adb-variables.ts';
import { beginUse, type EndUse, recordFileOf } from './device-handover.ts';
import { findExposure } from './find-exposure.ts';
import type { HeldDevices } from './held-devices.ts';
import { type JobMappings, openJobMappings } from './job-mappings.ts';
import { leaveAddedMappings, recordMappings, removeAddedMappings } from './mapping-record.ts';

const CLEAN_UP_MS = 30_000;
/** The timeout for settling a job's forwards and reverses. It is short, because it delays the attempt's outcome. */
const SETTLE_MAPPINGS_MS = 5_000;

/** The port through which one attempt reaches its Android devices, and no others. */
export interface AdbRelay {
  /** The assignment with `adbPort` added, and with the environment variables that point adb to the relay. */
  readonly assignment: Assignment;
  /**
   * Lets the job use `adb forward` and `adb reverse`. It must be called before the job starts.
   * @param folder the folder of the attempt
   */
  useNetwork(network: NetworkOfJob, folder: string): void;
  /**
   * Closes the port and all its connections, so that nothing of the attempt keeps using the devices.
   * @param done called once the next attempt may use the devices
   */
  close(done?: () => void): void;
}

/**
 * Opens the port through which one attempt reaches its Android devices. The relay is needed because an adb server gives
 * each client all devices.
 * @returns null if the attempt needs no relay
 * @throws a system error
 */
export function openAdbRelay(
  { logger, heldDevices }: { readonly logger: Logger; readonly heldDevices: HeldDevices },
  assignment: Assignment,
  recordFolder: string,
): AdbRelay | null {
  const { android, spec, isolation = 'process' } = assignment;
  if (!android?.some((device) => needsRelay(assignment, device))) return null;
  const closed = new AbortController();
  // Each forward and reverse, and each of their connections, listens to this signal, so the limit is lifted.
  setMaxListeners(0, closed.signal);
  const devices = android.map(toAndroidDevice);
  const unrecorded = new Set<AndroidDevice>();
  const recordMappingsOf = async (device: AndroidDevice): Promise<void> => {
    const signal = AbortSignal.any([closed.signal, AbortSignal.timeout(CLEAN_UP_MS)]);
    if (await recordMappings(device, recordFolder, signal)) unrecorded.delete(device);
    else unrecorded.add(device);
  };
  // A plain process may bypass the relay, so the existing mappings are recorded at its start, not at its first request.
  const recordedAtStart = new Map<AndroidDevice, Promise<boolean>>();
  const cleanUps = new Map<AndroidDevice, Promise<void>>();
  const uses: (readonly [AndroidDevice, EndUse])[] = [];
  const prepare = async (device: AndroidDevice): Promise<void> => {
    if (isolation !== 'process') await requireGuarded(android);
    if (!(await recordedAtStart.get(device))) await recordMappingsOf(device);
    await removeApps(device, closed.signal);
    if (isolation === 'process') return;
    const use = { device, project: spec.project ?? DEFAULT_NAME, recordFile: recordFileOf(recordFolder, device) };
    uses.push([device, await beginUse(use, closed.signal)]);
  };
  let mappings: JobMappings | null = null;
  const requireMappings = (): JobMappings => {
    if (mappings === null) throw new AdbFailure('the ports of a job with this isolation cannot be reached');
    return mappings;
  };
  const access: AdbAccess = {
    devices,
    forward: (command, findDevice) => requireMappings().forward(command, findDevice),
    reverse(command, device) {
      if (unrecorded.has(device))
        throw new AdbFailure('the reverses of this device could not be listed, so it gets none');
      return requireMappings().reverse(command, device);
    },
    prepare(device) {
      const cleanUp = cleanUps.get(device) ?? prepare(device);
      cleanUps.set(device, cleanUp);
      cleanUp.catch((err: unknown) => {
        if (cleanUps.delete(device) && !closed.signal.aborted)
          logger.warn({ err }, 'a job cannot use its Android device');
      });
      return cleanUp;
    },
  };
  const clients = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (client) => {
    clients.add(client.once('close', () => clients.delete(client)));
    void new AdbSession(new AdbConnection(client), access).serve();
  });
  // Connections are limited, because each uses file descriptors in this process and in the shared adb server.
  server.maxConnections = LIMITS.adbConnections * android.length;
  server.on('error', (err) => logger.warn({ err }, 'a job cannot reach its Android devices'));
  const handle = new BoundSocket({ host: LOOPBACK });
  const adbPort = handle.address().port;
  server.listen({ handle }).unref();
  heldDevices.hold(devices, closed.signal);
  for (const device of isolation === 'process' ? devices : [])
    recordedAtStart.set(device, succeeds(recordMappingsOf(device)));
  const relayPort = isolation === 'process' ? adbPort : DEFAULT_ADB_PORT;
  const env = { ...spec.env, ...adbVariables(relayPort) };
  return {
    assignment: { ...assignment, adbPort, spec: { ...spec, env } },
    useNetwork(network, folder) {
      const options = { devices, relayPort, folder, recordFolder, user: assignment.user, signal: closed.signal };
      mappings = openJobMappings(heldDevices, network, options);
    },
    close(done = () => {}) {
      const wasUsed = (device: AndroidDevice): boolean => recordedAtStart.has(device) || cleanUps.has(device);
      const used = closed.signal.aborted ? [] : devices.filter(wasUsed);
      closed.abort();
      server.close();
      for (const client of clients) client.destroy();
      void Promise.allSettled([...recordedAtStart.values(), ...cleanUps.values()])
        .then(() => Promise.all(used.map((device) => settleMappings(logger, device, isolation, recordFolder))))
        .then(() => Promise.all(uses.splice(0).map((use) => releaseDevice(logger, ...use))))
        .finally(done);
    },
  };
}

function toAndroidDevice({ env, hardware }: Device): AndroidDevice {
  const serial = env['ANDROID_SERIAL'] ?? '';
  const server = adbServerOf(env);
  return { serial, server, hardware: hardware ?? `${serial}@${server}` };
}

/** Resolves with whether the work has succeeded. */
function succeeds(work: Promise<void>): Promise<boolean> {
  // The error is not lost: after a failure, `prepare` repeats the work and reports its error.
  return work.then(() => true).catch(() => false);
}

/**
 * Removes the forwards and reverses that an isolated job has added, and notes those of a plain process as left. After
 * a failure or a crash, the next job removes them before it uses the device.
 */
async function settleMappings(
  logger: Logger,
  device: AndroidDevice,
  isolation: Isolation,
  recordFolder: string,
): Promise<void> {
  const settle = isolation === 'process' ? leaveAddedMappings : removeAddedMappings;
  try {
    await settle(device, recordFolder, AbortSignal.timeout(SETTLE_MAPPINGS_MS));
  } catch (err) {
    logger.warn({ err, serial: device.serial }, 'the next job has to remove the forwards and reverses of a job');
  }
}

async function releaseDevice(logger: Logger, device: AndroidDevice, endUse: EndUse): Promise<void> {
  try {
    // The apps of a cancelled test run may still be writing files.
    await removeApps(device, AbortSignal.timeout(CLEAN_UP_MS));
    await endUse(AbortSignal.timeout(CLEAN_UP_MS));
  } catch (err) {
    logger.warn({ err, serial: device.serial }, 'the apps and files that a job has left on a device are unknown');
  }
}

/**
 * Returns whether the job must reach the device through a relay. A job that can reach a declared device directly gets
 * none, because a relay would prevent it from using `adb connect` or its own server.
 */
function needsRelay({ spec, isolation = 'process' }: Assignment, { env, hardware }: Device): boolean {
  const isDeclared = hardware === undefined;
  if (!isDeclared) return true;
  if (isolation === 'process') return false;
  if (spec.network === 'none') return true;
  if (hasRemoteServer({ ...spec.env, ...env })) return false;
  return !isRemoteDevice(env) || env['ADB_SERVER_SOCKET'] !== undefined;
}

/**
 * Checks that the relay is the only way to each device that the operator has declared; see `findExposure`. Unlike
 * discovered devices, declared ones are not examined before a job gets them.
 * @throws AdbFailure
 */
async function requireGuarded(devices: readonly Device[]): Promise<void> {
  for (const { env } of devices.filter(({ hardware }) => hardware === undefined)) {
    const exposure = await findExposure(env, new Map());
    if (exposure !== null)
      throw new AdbFailure(`refused in an isolated job, because ${exposure}; see ${DEVICE_SET_UP}`);
  }
}

/**
 * Removes the apps that an earlier test run has left, however long that takes.
 * @param signal stops the removal when the attempt ends, so that it cannot remove the apps of the next attempt
 */
async function removeApps({ server, serial }: AndroidDevice, signal: AbortSignal): Promise<void> {
  const connection = await requestFromAdbServer(server, `host:transport:${serial}`, signal);
  try {
    await connection.request(`shell:${CLEAN_UP_COMMAND}`);
    let tail = '';
    for await (const bytes of connection.bytes.rest()) {
      tail = tail.slice(-CLEANED_UP.length) + bytes.toString('latin1');
      if (tail.includes(CLEANED_UP)) return;
    }
    throw new AdbFailure(
      'the apps of an earlier job cannot be removed; wait until the device has booted, or reboot it',
    );
  } finally {
    connection.socket.destroy();
  }
}
