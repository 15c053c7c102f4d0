import { BoundSocket } from 'node:net';
import { loadDescriptorPassing } from '../../system/descriptor-passing.ts';

/**
 * The program that `listen-inside.ts` runs in the network of a job. Its arguments are a host and a port. It binds a socket
 * to them, and sends that socket over its standard output.
 */

const STANDARD_OUTPUT = 1;
const [host = '', port = ''] = process.argv.slice(2);

void loadDescriptorPassing().then((passing) => {
  using socket = new BoundSocket({ host, port: Number(port) });
  if (!passing.send(STANDARD_OUTPUT, socket.fd())) process.exitCode = 1;
});
