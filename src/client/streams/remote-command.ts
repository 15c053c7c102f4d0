import { ConditionVariable } from '../../async/wait.ts';
import { withResolvers } from '../../async/with-resolvers.ts';
import { LIMITS } from '../../base/limits.ts';
import { ReplayReceiver, ReplaySender } from '../../base/replay.ts';
import { ApiError, isMisrouted, ProtocolError, UnreachableError } from '../http/client-error.ts';
import { sleepBeforeRetry, type Transport } from '../http/transport.ts';
import { type ExecMessage, type ExecOutput, ExecSocket } from './exec-socket.ts';

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** How a command in a job ended. */
export interface ExecEnd {
  /** The exit code, or null if a signal ended the command. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** The job has ended, and the command with it. */
  readonly jobEnded?: true;
}

/** The first message of each connection, without the fields for flow control. */
type Start = { readonly type: 'start' | 'connect' } & Readonly<Record<string, unknown>>;

/** The limit on unacknowledged output. */
const WINDOW_BYTES = 1024 * 1024;
/** How much output is acknowledged at once. It is far below what makes the machine wait: see `ReplaySender`. */
const ACKNOWLEDGE_AT = { bytes: WINDOW_BYTES / 8, pieces: 128 } as const;
const NOTHING_READ = { bytes: 0, pieces: 0 };
/** The limit on input that the command has not accepted yet. */
const UNREAD_BYTES_MAX = 256 * 1024;
const MESSAGE_BYTES = 64 * 1024;
/** How many connections may be lost before the machine of the job has answered for the first time. */
const START_TRIES = 5;
/** How long `close` tries to reach the machine. If it fails, the command ends after `execResumeMs`. */
const CLOSE_MS = 5_000;
/** The errors of a member that has lost its route to the machine, as opposed to errors of the machine itself. */
const CUT_CODES: readonly string[] = ['peerUnreachable', 'stopping', 'noLeader'];
/** The codes with which members refuse `resumable` if they or the machine are too old for it. */
const TOO_OLD_CODES: readonly string[] = ['unknownField', 'needsUpgrade'];

/**
 * Resolves when the command has started, or the port has accepted the connection.
 * @throws the errors of the client
 */
export async function startRemoteCommand(
  transport: Transport,
  id: string,
  start: Start,
  options: ConnectionOptions,
): Promise<RemoteCommand> {
  const { signal } = options;
  signal?.throwIfAborted();
  const command = new RemoteCommand(transport, `/v1/jobs/${encodeURIComponent(id)}/exec`, start, options);
  try {
    await command.started;
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
  return command;
}

interface ConnectionOptions {
  readonly signal?: AbortSignal | undefined;
  /** Whether a lost connection is replaced, which is the default. */
  readonly resume?: boolean | undefined;
}

type Control = { readonly type: 'endOfInput' | 'close' } | ({ readonly type: 'resize' } & TerminalSize);

/** The client's end of a command or a port in a job, over as many connections to any nodes as needed. */
export class RemoteCommand {
  readonly #transport: Transport;
  readonly #start = withResolvers<void>();
  readonly started = this.#start.promise;
  readonly #outcome = withResolvers<ExecEnd>();
  readonly ended = this.#outcome.promise;
  readonly #over = new AbortController();
  readonly #input = new ReplaySender(UNREAD_BYTES_MAX);
  readonly #output = new ReplayReceiver();
  readonly #received: ExecOutput[] = [];
  /** The last control message of each type. They are safe to repeat, so each new connection sends them again. */
  readonly #controls = new Map<Control['type'], Control>();
  /**
   * The field `resumable` of the message that opens the next connection. It has no `id` until the command has started,
   * and is undefined if the command cannot be resumed.
   */
  #resumable: { readonly id?: string } | undefined;
  /** The current connection, or null until the machine has answered on it. */
  #socket: ExecSocket | null = null;
  #usedBytes = 0;
  #unreported = NOTHING_READ;
  #hasOutputEnded = false;
  #end: ExecEnd | Error | null = null;
  /** Resolves when everything that was written before is sent. */
  #written = Promise.resolve();
  #closeTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #readable = new ConditionVariable();
  readonly #writable = new ConditionVariable();

  constructor(transport: Transport, path: string, start: Start, { signal, resume = true }: ConnectionOptions) {
    this.#transport = transport;
    this.#resumable = resume ? {} : undefined;
    // Avoid an unhandled rejection: the error of `ended` also reaches callers that await the start or read the output.
    this.ended.catch(() => {});
    signal?.addEventListener('abort', () => this.close(), { signal: this.#over.signal });
    this.#stayConnected(path, start).catch((error: unknown) =>
      this.#finish(this.#controls.has('close') ? this.#closed() : (error as Error)),
    );
  }

  get hasEnded(): boolean {
    return this.#end !== null;
  }

  write(data: Uint8Array): Promise<void> {
    this.#written = this.#written.then(() => this.#writeParts(data));
    return this.#written;
  }

  async #writeParts(data: Uint8Array): Promise<void> {
    for (let offset = 0; offset < data.length && this.#end === null; offset += MESSAGE_BYTES) {
      if (this.#controls.has('endOfInput')) return;
      const part = data.subarray(offset, offset + MESSAGE_BYTES);
      this.#input.add({ data: part });
      this.#socket?.sendInput(part);
      while (this.#input.isFull && this.#end === null) await this.#writable.next();
    }
  }

  endInput(): void {
    void this.#written.then(() => this.control({ type: 'endOfInput' }));
  }

  control(message: Control): void {
    this.#controls.set(message.type, message);
    this.#socket?.send(message);
  }

  /** Ends the command. The machine confirms that with an error. */
  close(): void {
    if (this.#end !== null || this.#controls.has('close')) return;
    if (this.#resumable?.id === undefined) return this.#finish(this.#closed());
    this.control({ type: 'close' });
    this.#closeTimer = setTimeout(() => this.#finish(this.#closed()), CLOSE_MS);
  }

  /** Yields the output until the command ends, or until a port closes its direction. */
  async *output(): AsyncGenerator<ExecOutput, void> {
    for (;;) {
      const received = this.#received.shift();
      if (received !== undefined) {
        const bytes = received.data.length;
        yield received;
        this.#acknowledge(bytes);
      } else if (this.#hasOutputEnded) {
        return;
      } else if (this.#end instanceof Error) {
        throw this.#end;
      } else if (this.#end !== null) {
        return;
      } else {
        await this.#readable.next();
      }
    }
  }

  /** Acknowledges output in batches, because each message passes through a member to the job's machine. */
  #acknowledge(bytes: number): void {
    this.#usedBytes += bytes;
    this.#unreported = { bytes: this.#unreported.bytes + bytes, pieces: this.#unreported.pieces + 1 };
    if (this.#unreported.bytes < ACKNOWLEDGE_AT.bytes && this.#unreported.pieces < ACKNOWLEDGE_AT.pieces) return;
    this.#socket?.send({ type: 'read', bytes: this.#unreported.bytes });
    this.#unreported = NOTHING_READ;
  }

  async #stayConnected(path: string, wanted: Start): Promise<never> {
    const { signal } = this.#over;
    let lostAt = performance.now();
    for (let tries = 1; ; tries += 1) {
      const start = { ...wanted, window: WINDOW_BYTES, resumable: this.#resumable };
      let url = this.#transport.address.url;
      let error: unknown;
      try {
        const socket = await ExecSocket.open(this.#transport, path, signal);
        url = socket.node;
        error = await socket.run(start, (message) => this.#receive(socket, message), signal);
      } catch (refusal) {
        // The transport has already repeated its request, so the refusal of a new command is final. A ProtocolError is
        // retried, because a cut handshake looks like a proxy without WebSockets.
        if (this.#resumable?.id === undefined && !(refusal instanceof ProtocolError)) throw refusal;
        error = refusal;
      }
      signal.throwIfAborted();
      const next = this.#nextAfter(error, tries, wanted);
      if (this.#socket !== null) {
        // The machine has answered on this connection, so a new outage begins.
        this.#socket = null;
        lostAt = performance.now();
        tries = 1;
      }
      if (next === 'fail' || performance.now() - lostAt > LIMITS.execResumeMs) throw error;
      if (next === 'fallBack') {
        this.#resumable = undefined;
      } else {
        this.#transport.leave(url);
        await sleepBeforeRetry(tries, signal);
      }
    }
  }

  #nextAfter(error: unknown, tries: number, { type }: Start): 'reconnect' | 'fallBack' | 'fail' {
    if (this.#resumable === undefined) return 'fail';
    const isNew = this.#resumable.id === undefined;
    if (!(error instanceof ApiError) || CUT_CODES.includes(error.code))
      return isNew && tries >= START_TRIES ? 'fail' : 'reconnect';
    // Only `start` falls back to a command without resumption, because every version with `connect` can resume.
    if (isNew) return type === 'start' && TOO_OLD_CODES.includes(error.code) ? 'fallBack' : 'fail';
    return (error.retryable || isMisrouted(error)) && this.#socket === null ? 'reconnect' : 'fail';
  }

  #receive(socket: ExecSocket, message: ExecMessage): void {
    switch (message.type) {
      case 'attached':
        return this.#attach(socket, message);
      case 'started':
        if (this.#socket === null) {
          this.#socket = socket;
          this.#resumable = undefined;
        }
        return this.#start.resolve();
      case 'output': {
        const data = this.#output.accept(message.data);
        if (data.length > 0) this.#received.push({ stream: message.stream, data });
        return this.#readable.notify();
      }
      case 'endOfOutput':
        this.#hasOutputEnded = true;
        return this.#readable.notify();
      case 'read':
        this.#input.acknowledge(message.bytes);
        return this.#writable.notify();
      case 'exit': {
        const { type: _, ...end } = message;
        if (this.#resumable !== undefined) socket.send({ type: 'close' });
        return this.#finish(end);
      }
    }
  }

  #attach(socket: ExecSocket, { id, input, output }: Extract<ExecMessage, { type: 'attached' }>): void {
    this.#socket = socket;
    this.#resumable = { id };
    if (this.#controls.has('close')) return socket.send({ type: 'close' });
    this.#output.rewind(output);
    this.#input.acknowledge(input - this.#input.acknowledged);
    socket.send({ type: 'read', bytes: this.#usedBytes - output });
    this.#unreported = NOTHING_READ;
    for (const { data } of this.#input.unacknowledged) socket.sendInput(data);
    for (const control of this.#controls.values()) socket.send(control);
    this.#writable.notify();
  }

  #closed(): Error {
    const reason = 'the connection was closed, which ends the command';
    return new UnreachableError([{ url: this.#transport.address.url, reason }]);
  }

  /** Records how the command has ended. Only the first call decides that. */
  #finish(end: ExecEnd | Error): void {
    this.#end ??= end;
    clearTimeout(this.#closeTimer);
    this.#over.abort();
    if (this.#end instanceof Error) {
      this.#start.reject(this.#end);
      this.#outcome.reject(this.#end);
    } else {
      this.#outcome.resolve(this.#end);
    }
    this.#readable.notify();
    this.#writable.notify();
  }
}
