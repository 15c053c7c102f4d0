import { randomUUID } from 'node:crypto';
import { type Duplex, duplexPair } from 'node:stream';
import { ConditionVariable } from '../../../src/async/wait.ts';
import { Rejection, unreachable } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { ReplayReceiver, ReplaySender } from '../../../src/base/replay.ts';
import {
  createFrameDecoder,
  encodeFrame,
  type FromProcess,
  execRefusalMessage,
  type ToProcess,
} from '../../runner/index.ts';
import { type FromMachine, processChannel, type ToMachine } from './process-channel.ts';

export interface ResumableExecDependencies {
  /** Starts the process, as `RunnerSupervisor.openExec`. Called at most once. */
  readonly start: () => Duplex;
  /** Called once, when the process can no longer be resumed. */
  readonly done: () => void;
}

/**
 * Keeps the connection to a process open while its client disconnects and reconnects
 * (docs/internals/formats.md#commands-in-jobs). The process starts only when the client has answered `attached`, so a
 * client that never received the id can safely retry without running the command twice.
 */
export class ResumableExec {
  readonly id = randomUUID();
  readonly #dependencies: ResumableExecDependencies;
  readonly #output: ReplaySender<Extract<FromProcess, { kind: 'output' }>>;
  readonly #input = new ReplayReceiver();
  /** The bytes of input that the runner process has accepted, and how many of them were acknowledged to the client. */
  readonly #read = { accepted: 0, reported: 0 };
  #process: Duplex | null = null;
  #client: Duplex | null = null;
  #hasStarted = false;
  #hasOutputEnded = false;
  #exit: FromProcess | null = null;
  #expiry: NodeJS.Timeout | undefined;
  readonly #outputRoom = new ConditionVariable();
  #isOver = false;

  constructor(
    dependencies: ResumableExecDependencies,
    { window = Infinity }: { readonly window?: number | undefined },
  ) {
    this.#dependencies = dependencies;
    this.#output = new ReplaySender(Math.min(window, LIMITS.execBufferBytes));
  }

  /** Returns a new connection for the client. It replaces the previous one, whose loss may not be known here yet. */
  attach(): Duplex {
    const [client, returned] = duplexPair();
    this.#client?.destroy();
    this.#client = client;
    clearTimeout(this.#expiry);
    returned.once('close', () => client.destroy());
    client.once('close', () => {
      returned.destroy();
      if (this.#client === client) this.#detach();
    });
    // An error needs no handling of its own, because `close` follows it.
    client.on('error', () => {}).once('end', () => client.destroy());
    client.on('drain', () => this.#updateFlowControl());
    this.#listen(client);

    this.#input.rewind(this.#read.reported);
    this.#send({ kind: 'attached', id: this.id, input: this.#read.reported, output: this.#output.acknowledged });
    if (this.#hasStarted) this.#send({ kind: 'started' });
    for (const piece of this.#output.unacknowledged) this.#send(piece);
    if (this.#hasOutputEnded) this.#send({ kind: 'endOfOutput' });
    if (this.#exit !== null) this.#send(this.#exit);
    return returned;
  }

  #detach(): void {
    this.#client = null;
    this.#expiry = setTimeout(() => this.#end(hungUp()), LIMITS.execResumeMs).unref();
  }

  /**
   * Handles the client's messages. The client is never paused, because `read` and `hangUp` must not wait behind input.
   */
  #listen(client: Duplex): void {
    const decoder = createFrameDecoder<ToMachine>();
    client.on('data', (chunk: Buffer) => {
      try {
        for (const decoded of decoder.push(chunk))
          if (decoded.kind === 'message' && this.#client === client) this.#receive(decoded.message);
      } catch (error) {
        this.#end(error);
      }
    });
  }

  #receive(message: ToMachine): void {
    if (message.kind === 'hangUp') return this.#end(hungUp());
    if (this.#process === null) {
      this.#process = this.#dependencies.start();
      this.#forwardOutput(this.#process).catch((error: unknown) => this.#end(error));
    }
    switch (message.kind) {
      case 'read':
        this.#output.acknowledge(message.bytes);
        return this.#updateFlowControl();
      case 'input':
        return this.#forwardInput(this.#process, { kind: 'input', data: this.#input.accept(message.data) });
      case 'endOfInput':
      case 'resize':
        return this.#forwardInput(this.#process, message);
      default:
        unreachable(message);
    }
  }

  /** @throws Rejection `tooLarge` */
  #forwardInput(process: Duplex, message: ToProcess): void {
    if (!process.writable || (message.kind === 'input' && message.data.length === 0)) return;
    if (process.writableLength > LIMITS.execBufferBytes)
      throw new Rejection('tooLarge', 'the client has sent too much input that is not acknowledged (execBufferBytes)');
    const bytes = message.kind === 'input' ? message.data.length : 0;
    process.write(encodeFrame(message), () => {
      this.#read.accepted += bytes;
      this.#updateFlowControl();
    });
  }

  async #forwardOutput(process: Duplex): Promise<void> {
    for await (const message of processChannel(process).messages()) {
      if (message.kind === 'started') this.#hasStarted = true;
      if (message.kind === 'endOfOutput') this.#hasOutputEnded = true;
      if (message.kind === 'exited') this.#exit = message;
      if (message.kind === 'output') {
        if (message.data.length === 0) continue;
        while (!this.#isOver && (this.#output.isFull || this.#client?.writableNeedDrain)) await this.#outputRoom.next();
        this.#output.add(message);
      }
      this.#send(message);
    }
  }

  #updateFlowControl(): void {
    this.#outputRoom.notify();
    const bytes = this.#read.accepted - this.#read.reported;
    if (bytes === 0 || this.#client?.writableNeedDrain) return;
    this.#read.reported += bytes;
    this.#send({ kind: 'read', bytes });
  }

  #send(message: FromMachine): void {
    if (this.#client?.writable) this.#client.write(encodeFrame(message));
  }

  #end(reason: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    clearTimeout(this.#expiry);
    this.#send(execRefusalMessage(reason));
    this.#client?.end();
    this.#client = null;
    this.#process?.destroy();
    this.#outputRoom.notify();
    this.#dependencies.done();
  }
}

function hungUp(): Rejection {
  return new Rejection('wrongState', 'the command was closed');
}
