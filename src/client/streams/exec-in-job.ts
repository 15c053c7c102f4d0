import type { ExecAnswer } from '../../api/exec-messages.ts';
import { ApiError, ProtocolError, UnreachableError } from '../http/client-error.ts';
import type { CallOptions } from '../http/calls.ts';
import type { Transport } from '../http/transport.ts';

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export interface ExecOptions extends CallOptions {
  /** The program and its arguments. No shell interprets them. */
  readonly command: readonly string[];
  /** A terminal for the command, with its type for the variable TERM. When left out, it gets three pipes. */
  readonly terminal?: TerminalSize & { readonly type?: string };
  /** `job`: it does the work of the job, whose own command only waits for it. Its output is added to the log of the job. */
  readonly role?: 'job';
}

/** How a command in a job ended. */
export interface ExecEnd {
  /** Null when a signal ended it. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** The job has ended, and the command with it. */
  readonly jobEnded?: true;
}

/** A command in a running job. */
export interface ExecSession {
  /**
   * Its output, in order. A terminal has no `stderr`. While it is not read, the command waits. Ends with the command.
   * UnreachableError when the connection breaks, which ends the command.
   */
  readonly output: AsyncGenerator<{ readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }, ExecEnd>;
  /** Resolves when more can be written. */
  write(data: Uint8Array): Promise<void>;
  /** Closes standard input. With a terminal, send Ctrl-D instead. */
  endInput(): void;
  resize(size: TerminalSize): void;
  /** Ends the command. */
  close(): void;
}

/** As in src/api/exec-messages.ts, which a page need not load. */
const PROTOCOL = 'quorate.exec.v1';
const TOKEN_PREFIX = 'quorate.token.';
const STDIN = 0;
const STREAMS = { 1: 'stdout', 2: 'stderr' } as const;

/** The node sends something every 15 seconds, so a connection is lost after three such times without a message. */
const ALIVE_MS = 15_000;
const SILENT_TIMES_MAX = 3;

/** The close code of RFC 6455 for a message that is too large. Input is sent in parts, so it is the command. */
const TOO_LARGE = 1009;
const TOO_LONG = {
  type: 'about:blank',
  title: 'Content Too Large',
  status: 413,
  code: 'tooLarge',
  detail: 'the command is too long: pass long text through standard input',
} as const;

/** The limits of unacknowledged output, and of input that the command has not accepted. */
const WINDOW_BYTES = 1024 * 1024;
const UNREAD_BYTES_MAX = 256 * 1024;
const MESSAGE_BYTES = 64 * 1024;

type Received = { readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array };

/** @throws as the methods of the client; ApiError `wrongState` when the job has not started */
export async function execInJob(
  transport: Transport,
  id: string,
  { command, terminal, role, signal }: ExecOptions,
): Promise<ExecSession> {
  const connection = new Connection(await openSocket(transport, `/v1/jobs/${encodeURIComponent(id)}/exec`, signal));
  const abort = (): void => connection.close();
  signal?.addEventListener('abort', abort);
  connection.send({ type: 'start', command, terminal, role, window: WINDOW_BYTES });
  try {
    await connection.started;
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
  return {
    output: connection.output(),
    write: (data) => connection.write(data),
    endInput: () => connection.endInput(),
    resize: ({ columns, rows }) => connection.send({ type: 'resize', columns, rows }),
    close: () => connection.close(),
  };
}

/** Tries the next address when one is unreachable. A WebSocket does not say why it was refused, but a request does. */
async function openSocket(transport: Transport, path: string, signal: AbortSignal | undefined): Promise<WebSocket> {
  for (;;) {
    signal?.throwIfAborted();
    const { url, token } = transport.address;
    const protocols = token === null ? [PROTOCOL] : [PROTOCOL, TOKEN_PREFIX + token];
    const socket = new WebSocket(`${url.replace(/^http/, 'ws')}${path}`, protocols);
    socket.binaryType = 'arraybuffer';
    const isOpen = await new Promise<boolean>((resolve) => {
      socket.addEventListener('open', () => resolve(true));
      socket.addEventListener('close', () => resolve(false));
      socket.addEventListener('error', () => resolve(false));
    });
    if (isOpen) return socket;
    await transport
      .send({ method: 'GET', path, repeat: 'always', signal }, () => null)
      .catch((error: unknown) => {
        // The node would have accepted a WebSocket.
        if (!(error instanceof ApiError) || error.code !== 'invalidRequest') throw error;
      });
    if (transport.address.url === url)
      throw new ProtocolError(
        `${url} did not accept the WebSocket: check that proxies in front of it allow WebSockets`,
      );
  }
}

class Connection {
  readonly started: Promise<void>;
  readonly #socket: WebSocket;
  readonly #received: Received[] = [];
  readonly #start = Promise.withResolvers<void>();
  #end: ExecEnd | Error | null = null;
  #unreadBytes = 0;
  /** Resolves when everything that was written before is sent. */
  #written = Promise.resolve();
  #silentTimes = 0;
  readonly #silenceCheck: ReturnType<typeof setInterval>;
  #wakeReader: () => void = () => {};
  #wakeWriters: (() => void)[] = [];

  constructor(socket: WebSocket) {
    this.#socket = socket;
    this.started = this.#start.promise;
    // This counts timer ticks, because the clock also advances while this program is suspended.
    this.#silenceCheck = setInterval(() => {
      this.#silentTimes += 1;
      if (this.#silentTimes > SILENT_TIMES_MAX) this.#lost('the node stopped responding');
    }, ALIVE_MS);
    socket.addEventListener('message', (event) => {
      this.#silentTimes = 0;
      const data = event.data as string | ArrayBuffer;
      if (typeof data === 'string') this.#answer(JSON.parse(data) as ExecAnswer);
      else this.#take(new Uint8Array(data));
    });
    socket.addEventListener('close', ({ code }) => {
      if (code === TOO_LARGE) this.#finish(new ApiError(TOO_LONG, socket.url));
      else this.#lost('the connection was closed');
    });
  }

  send(message: object): void {
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(JSON.stringify(message));
  }

  write(data: Uint8Array): Promise<void> {
    return (this.#written = this.#written.then(() => this.#writeParts(data)));
  }

  async #writeParts(data: Uint8Array): Promise<void> {
    for (let at = 0; at < data.length && this.#end === null; at += MESSAGE_BYTES) {
      const part = data.subarray(at, at + MESSAGE_BYTES);
      const message = new Uint8Array(part.length + 1);
      message[0] = STDIN;
      message.set(part, 1);
      this.#socket.send(message);
      this.#unreadBytes += part.length;
      while (this.#unreadBytes > UNREAD_BYTES_MAX && this.#end === null)
        await new Promise<void>((resolve) => this.#wakeWriters.push(resolve));
    }
  }

  endInput(): void {
    void this.#written.then(() => this.send({ type: 'endOfInput' }));
  }

  close(): void {
    this.#socket.close();
  }

  async *output(): AsyncGenerator<Received, ExecEnd> {
    try {
      for (;;) {
        const received = this.#received.shift();
        if (received !== undefined) {
          yield received;
          this.send({ type: 'read', bytes: received.data.length });
        } else if (this.#end instanceof Error) {
          throw this.#end;
        } else if (this.#end !== null) {
          return this.#end;
        } else {
          await new Promise<void>((resolve) => (this.#wakeReader = resolve));
        }
      }
    } finally {
      this.close();
    }
  }

  #take(message: Uint8Array): void {
    const stream = STREAMS[message[0] as keyof typeof STREAMS];
    this.#received.push({ stream, data: message.subarray(1) });
    this.#wakeReader();
  }

  #answer(message: ExecAnswer): void {
    switch (message.type) {
      case 'started':
        return this.#start.resolve();
      case 'alive':
        return;
      case 'read':
        this.#unreadBytes -= message.bytes;
        for (const wake of this.#wakeWriters.splice(0)) wake();
        return;
      case 'exit': {
        const { type: _, ...end } = message;
        return this.#finish(end);
      }
      case 'error': {
        const { type: _, ...problem } = message;
        return this.#finish(new ApiError({ type: 'about:blank', title: 'Error', ...problem }, this.#socket.url));
      }
    }
  }

  #lost(what: string): void {
    this.#finish(new UnreachableError([{ url: this.#socket.url, reason: `${what}, which ends the command` }]));
    this.close();
  }

  /** The first one counts: the connection is closed after the last message. */
  #finish(end: ExecEnd | Error): void {
    this.#end ??= end;
    clearInterval(this.#silenceCheck);
    if (this.#end instanceof Error) this.#start.reject(this.#end);
    this.#wakeReader();
    for (const wake of this.#wakeWriters.splice(0)) wake();
  }
}
