import { BoundSocket, createServer, type Socket } from 'node:net';
import type { Logger } from 'pino';
import { AdbConnection } from '../../platform/net/adb-connection.ts';
import type { Assignment } from '../protocol/ports.ts';
import { type AdbAccess, AdbSession, type AndroidDevice, requestFrom } from './adb-session.ts';
import { adbServerOf, adbVariables, DEFAULT_ADB_PORT, LOOPBACK } from './adb-variables.ts';

/** Further ones are closed at once, since each needs descriptors of this process and of the shared server. */
const CONNECTIONS_PER_DEVICE = 64;
const CLEAN_UP_MS = 5_000;

export interface AdbRelay {
  /** With `adbPort`, and the variables that lead there. */
  readonly assignment: Assignment;
  /** Also ends all connections, so that nothing of the attempt keeps its devices. */
  close(): void;
}

/**
 * Opens the port through which one attempt reaches its Android devices. An adb server gives each client all devices.
 * @returns null if the attempt has none
 * @throws a system error
 */
export function openAdbRelay({ logger }: { readonly logger: Logger }, assignment: Assignment): AdbRelay | null {
  const { android, spec, isolation = 'process' } = assignment;
  if (android === undefined) return null;
  const reversed = new Set<AndroidDevice>();
  const access: AdbAccess = {
    devices: android.map(({ env }) => ({ serial: env['ANDROID_SERIAL'] ?? '', server: adbServerOf(env) })),
    network: isolation === 'process' ? 'machine' : 'job',
    onReverse: (device) => reversed.add(device),
  };
  const clients = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (client) => {
    clients.add(client.once('close', () => clients.delete(client)));
    void new AdbSession(new AdbConnection(client), access).serve();
  });
  server.maxConnections = CONNECTIONS_PER_DEVICE * android.length;
  server.on('error', (err) => logger.warn({ err }, 'a job cannot reach its Android devices'));
  const handle = new BoundSocket({ host: LOOPBACK });
  const adbPort = handle.address().port;
  server.listen({ handle }).unref();
  const env = { ...spec.env, ...adbVariables(access.network === 'job' ? DEFAULT_ADB_PORT : adbPort) };
  return {
    assignment: { ...assignment, adbPort, spec: { ...spec, env } },
    close() {
      server.close();
      for (const client of clients) client.destroy();
      for (const device of reversed) {
        removeReverses(device).catch((err: unknown) => logger.warn({ err }, 'adb reverse could not be undone'));
      }
    },
  };
}

/** The next job on the device may be one that must not reach the machine's ports. */
async function removeReverses({ server, serial }: AndroidDevice): Promise<void> {
  const connection = await requestFrom(server, `host:transport:${serial}`, AbortSignal.timeout(CLEAN_UP_MS));
  await connection.request('reverse:killforward-all');
}
