import { once, setMaxListeners } from 'node:events';
import { createServer } from 'node:net';
import { AdbConnection, AdbFailure, adbMessage } from '../../platform/net/adb-connection.ts';
import { connectToLoopback } from '../exec/port-connection.ts';
import type { HelperRequest } from './isolated-sockets.ts';
import { joinConnections, listenForDevice, type WantedListener } from './job-sockets.ts';

/**
 * The program that `IsolatedSockets` starts in the network of an attempt. Its arguments are a folder and the name of a
 * Unix socket in it. Each connection to that socket comes from the runner process, and begins with a `HelperRequest`.
 */

const [folder = '', socketName = ''] = process.argv.slice(2);

async function serve(runner: AdbConnection): Promise<void> {
  try {
    const request = JSON.parse(await runner.readMessage()) as HelperRequest;
    await (request.kind === 'listen' ? listen(runner, request) : connect(runner, request.port));
  } catch (error) {
    const reason = error instanceof AdbFailure ? error.message : 'closed';
    runner.socket.end(`FAIL${adbMessage(reason)}`, 'latin1');
  }
  runner.socket.destroySoon();
}

async function listen(runner: AdbConnection, wanted: WantedListener): Promise<void> {
  // The signal is never aborted, because the exit of this program closes the connections.
  const never = new AbortController().signal;
  setMaxListeners(0, never);
  const listener = await listenForDevice(wanted, never);
  try {
    await runner.write(`OKAY${adbMessage(String(listener.port))}`);
    await runner.bytes.read();
  } finally {
    await listener.close();
  }
}

async function connect(runner: AdbConnection, port: number): Promise<void> {
  const job = new AdbConnection(connectToLoopback(port));
  try {
    await once(job.socket, 'connect');
    await runner.write('OKAY');
    await joinConnections(runner, job);
  } finally {
    job.socket.destroy();
  }
}

// The socket gets a relative path, because the full path may be too long for a socket address.
process.chdir(folder);
process.umask(0o077);
createServer({ allowHalfOpen: true }, (socket) => void serve(new AdbConnection(socket))).listen(socketName, () => {
  process.stdout.write(`${process.pid}\n`);
  // Standard input closes when the attempt or the runner process ends, so this program exits then.
  process.stdin.resume().once('end', () => process.exit());
});
