import { createServer, type Socket } from 'node:net';
import type { ExecConnection, PortRequest, ToProcess } from '../protocol/exec-messages.ts';
import { createFrameDecoder } from '../protocol/frames.ts';
import { LocalPorts } from './local-ports.ts';

/**
 * The program that `IsolatedPorts` starts in the network of an attempt. Its arguments are a folder and the name of a
 * Unix socket in it. Each connection to that socket belongs to one client, and begins with its `PortRequest`.
 */

const [folder = '', socketName = ''] = process.argv.slice(2);
const ports = new LocalPorts();
const server = createServer(serve);

function serve(client: Socket): void {
  const decoder = createFrameDecoder<PortRequest | ToProcess>();
  let connection: ExecConnection | null = null;
  client.on('error', () => client.destroy());
  client.once('close', () => connection?.closed());
  client.on('data', (chunk: Buffer) => {
    for (const decoded of decoder.push(chunk)) {
      if (decoded.kind === 'otherVersion') return void client.destroy();
      const { message } = decoded;
      if (message.kind !== 'exec') connection?.receive(message);
      else if (server.listening) connection = ports.open(message.port, client);
      else return void client.destroy();
    }
  });
}

// The socket gets a relative path, because the full path may be too long for a socket address.
process.chdir(folder);
process.umask(0o077);
server.listen(socketName, () => {
  process.stdout.write(`${process.pid}\n`);
  // The input ends with the attempt, or with the runner process. This program then exits after its last connection.
  process.stdin.resume().once('end', () => {
    server.close();
    ports.jobEnded();
  });
});
