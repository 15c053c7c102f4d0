import { connect, type LookupFunction, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { errorCode, Rejection, unreachable } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { resetSocket } from '../../platform/reset-socket.ts';
import type { FromProcess, ToProcess } from '../protocol/exec-messages.ts';
import { encodeFrame } from '../protocol/frames.ts';
import { EXEC_LIMITS } from './limits.ts';
import { execRefusalMessage } from './refusal.ts';

const NOTHING = new Uint8Array(0);

/**
 * Resolves every name to both loopback addresses, since a server that listens on `localhost` may have chosen either. No
 * resolver is asked, so no other address is possible.
 */
const findLoopback: LookupFunction = (_name, _options, found) =>
  process.nextTick(found, null, [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ]);

/** Connects to a port in the network of this process. Each direction of the connection can end alone. */
export function connectToLoopback(port: number): Socket {
  return connect({
    host: 'localhost',
    port,
    lookup: findLoopback,
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: LIMITS.portConnectMs,
    allowHalfOpen: true,
    noDelay: true,
  });
}

/**
 * A TCP connection to a port on the loopback interface of this process's network. It speaks the exec protocol with its
 * client, like netcat: stdin goes to the port, and replies come back as stdout.
 */
export class PortConnection {
  readonly #client: Duplex;
  readonly #port: number;
  readonly #socket: Socket;
  #phase: 'connecting' | 'open' | 'outputEnded' | 'over' = 'connecting';
  #hasJobEnded = false;
  #deadline: NodeJS.Timeout;
  #probe: NodeJS.Timeout | null = null;

  constructor(client: Duplex, port: number) {
    this.#client = client;
    this.#port = port;
    const socket = connectToLoopback(port);
    this.#socket = socket;
    const tooSlow = `port ${port} of the job did not accept the connection in time (portConnectMs)`;
    this.#deadline = setTimeout(() => this.#fail(tooSlow), LIMITS.portConnectMs);
    socket.once('connect', () => this.#connected());
    socket.on('data', (data: Buffer) => this.#send({ kind: 'output', stream: 'stdout', data }) || socket.pause());
    socket.once('end', () => this.#outputEnded());
    socket.on('error', (error) => this.#fail(this.#describe(error)));
    socket.once('close', () => this.#finish({ kind: 'exited', exitCode: 0, signal: null }));
    client.on('drain', () => socket.resume());
  }

  receive(message: ToProcess): void {
    if (this.#hasJobEnded || !this.#socket.writable) return;
    switch (message.kind) {
      case 'input':
        return this.#write(message.data);
      case 'endOfInput':
        return void this.#socket.end();
      case 'resize':
        return;
      default:
        unreachable(message);
    }
  }

  /** Ends the connection to the port, because the client's connection was closed or has broken. */
  closed(): void {
    this.#fail('the connection was closed');
  }

  /**
   * Handles the end of the job. If output may remain, the client has `portDrainMs` to read it. Otherwise the connection
   * ends at once.
   */
  jobEnded(): void {
    if (this.#phase === 'over' || this.#hasJobEnded) return;
    this.#hasJobEnded = true;
    if (this.#phase === 'connecting') return this.#fail('the job has ended on its machine');
    if (this.#phase === 'outputEnded') return this.#finishWithJob();
    const cut = `the job has ended, and the connection to port ${this.#port} was cut (portDrainMs)`;
    this.#deadline = setTimeout(() => this.#fail(cut), LIMITS.portDrainMs);
  }

  #connected(): void {
    clearTimeout(this.#deadline);
    this.#phase = 'open';
    this.#send({ kind: 'started' });
  }

  #outputEnded(): void {
    if (this.#phase === 'over') return;
    this.#phase = 'outputEnded';
    this.#send({ kind: 'endOfOutput' });
    if (this.#hasJobEnded) this.#finishWithJob();
  }

  #write(data: Uint8Array): void {
    const socket = this.#socket;
    const hasRoom = (): boolean => socket.writableLength < EXEC_LIMITS.unreadInputBytes;
    socket.write(data, () => hasRoom() && this.#resumeClient());
    if (!hasRoom()) this.#pauseClient();
  }

  /**
   * Pauses the client's input, and sends empty output at intervals. The end of a paused connection is noticed only when
   * something is written to it.
   */
  #pauseClient(): void {
    this.#client.pause();
    this.#probe ??= setInterval(() => {
      if (!this.#client.writableNeedDrain) this.#send({ kind: 'output', stream: 'stdout', data: NOTHING });
    }, EXEC_LIMITS.probeMs);
  }

  #resumeClient(): void {
    if (this.#probe !== null) clearInterval(this.#probe);
    this.#probe = null;
    this.#client.resume();
  }

  /** Sends a message to the client, and returns whether the client accepts more. */
  #send(message: FromProcess): boolean {
    return this.#client.writable && this.#client.write(encodeFrame(message));
  }

  #describe(error: Error): string {
    const code = errorCode(error);
    if (code === 'ECONNREFUSED') return `nothing listens on port ${this.#port} of the job`;
    if (code === 'ECONNRESET' || code === 'EPIPE') return `the job has reset the connection to port ${this.#port}`;
    return `the connection to port ${this.#port} of the job failed: ${code ?? error.message}`;
  }

  #fail(reason: string): void {
    this.#finish(execRefusalMessage(new Rejection('wrongState', reason)));
  }

  #finishWithJob(): void {
    this.#finish({ kind: 'exited', exitCode: 0, signal: null, jobEnded: true });
  }

  #finish(last: FromProcess): void {
    if (this.#phase === 'over') return;
    this.#phase = 'over';
    clearTimeout(this.#deadline);
    this.#resumeClient();
    resetSocket(this.#socket);
    this.#send(last);
    this.#client.end();
  }
}
