import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { errorCode, Rejection } from '../../../../src/base/errors.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { relayToJob } from '../../../client/relay-to-job.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { reportError } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT } from '../../terminal/result.ts';
import type { PORT_FORWARD } from './job-commands.ts';

const HOST = '127.0.0.1';
const PORT_MAX = 65_535;
/** The error codes after which every further connection would fail too. */
const LASTING_CODES: readonly string[] = ['unauthenticated', 'forbidden', 'notFound', 'notSupported', 'needsUpgrade'];

export const portForward: Action<typeof PORT_FORWARD> = async (context, operands, options) => {
  const port = readPort('PORT', operands.port);
  // The default is any free port. With the job's own port number, this command could take the port away from a job that
  // runs as a plain process on this machine.
  const localPort = options.localPort === undefined ? 0 : readPort('--local-port', options.localPort);
  const client = connect(context, options);
  const job = await client.jobs.get(await resolveJobId(client, operands.id));
  if (job.finalAt !== null) throw new Rejection('alreadyFinal', `the job has already ended (${job.state})`);
  const work = (signal: AbortSignal) => forward(context, client, { id: job.id, port, localPort }, signal);
  return untilInterrupted(context, work, async (exitCode) => exitCode);
};

interface Forwarding {
  readonly id: string;
  readonly port: number;
  /** The port to listen on, or 0 for any free port. */
  readonly localPort: number;
}

/**
 * Relays local connections to the port of the job until the job ends. It makes no test connection, because some
 * servers, such as debuggers, accept only one.
 */
async function forward(
  context: ActionContext,
  { jobs }: QuorateClient,
  { id, port, localPort }: Forwarding,
  interrupted: AbortSignal,
): Promise<number> {
  const failure = new AbortController();
  const signal = AbortSignal.any([interrupted, failure.signal]);
  const relays = new Set<Promise<void>>();

  async function serve(socket: Socket): Promise<void> {
    try {
      await relayToJob(socket, (gone) => jobs.connect(id, { port, signal: gone }), signal);
    } catch (error) {
      if (error instanceof ApiError && LASTING_CODES.includes(error.code)) failure.abort(error);
      else await reportError(context.stderr, error, { format: context.format });
    }
  }

  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    const relay = serve(socket).finally(() => relays.delete(relay));
    relays.add(relay);
  });
  const listening = await listen(server, localPort);
  server.on('error', (error) => failure.abort(error));
  try {
    await context.print({
      value: { job: id, port, host: HOST, localPort: listening },
      text: `forwarding ${HOST}:${listening} to port ${port} of job ${id}`,
    });
    const { state } = await jobs.wait(id, { signal });
    await context.print({ note: `quorate: job ${id} has ended (${state})` });
    return EXIT.done;
  } catch (error) {
    failure.abort(error);
    throw signal.reason;
  } finally {
    server.close();
    await Promise.all(relays);
  }
}

/** Starts listening on loopback, and returns the actual port. */
async function listen(server: Server, port: number): Promise<number> {
  try {
    await once(server.listen(port, HOST), 'listening');
  } catch (error) {
    throw new UsageError(`cannot listen on ${HOST}:${port} (${errorCode(error)}): choose another --local-port`);
  }
  return (server.address() as AddressInfo).port;
}

export function readPort(name: string, text: string): number {
  const port = /^\d+$/.test(text) ? Number(text) : 0;
  if (port < 1 || port > PORT_MAX) throw new UsageError(`${name} must be a number from 1 to ${PORT_MAX}`);
  return port;
}
