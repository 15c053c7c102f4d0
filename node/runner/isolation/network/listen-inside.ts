import { once } from 'node:events';
import { BoundSocket, type Server } from 'node:net';
import { fileURLToPath } from 'node:url';
import { Fault } from '../../../../src/base/errors.ts';
import type { RunHelper } from '../../launch/run-helper.ts';
import { loadDescriptorPassing } from '../../system/descriptor-passing.ts';
import type { InNetworkOf } from './enter-network.ts';

const BIND_HELPER = fileURLToPath(new URL('./bind-helper.ts', import.meta.url));

/** An address in the network of a job. */
export interface AddressInside {
  /** A process in that network. */
  readonly pid: number;
  /** The beginning of a command that runs the rest there. */
  readonly enter: readonly string[];
  readonly host: string;
  readonly port: number;
}

/**
 * Makes a server of this process listen in the network of a job.
 * @throws Fault or a system error
 */
export type ListenInside = (server: Server, address: AddressInside) => Promise<void>;

/** Root enters the network for a moment, because a socket stays in the network in which it was created. */
export function listenAsRoot(inNetworkOf: InNetworkOf): ListenInside {
  return async (server, { pid, host, port }) => {
    await once(server.listen(inNetworkOf(pid, () => new BoundSocket({ host, port }))), 'listening');
  };
}

/**
 * Without root, only a process with one thread can enter the network, so a short program creates the socket. That costs
 * about 30 ms of processor time for each new network.
 * @throws Error when this version of Node.js has no ffi
 */
export async function listenThroughHelper(runHelper: RunHelper): Promise<ListenInside> {
  const passing = await loadDescriptorPassing();
  return async (server, { enter, host, port }) => {
    using channel = passing.openChannel();
    const command = [...enter, process.execPath, '--disable-warning=ExperimentalWarning', BIND_HELPER, host, `${port}`];
    const { problem } = await runHelper(command, channel.sendingEnd);
    const fd = channel.receive();
    if (fd === null) throw new Fault('runnerUnavailable', `port ${port} cannot be opened in the network: ${problem}`);
    await once(server.listen({ fd }), 'listening');
  };
}
