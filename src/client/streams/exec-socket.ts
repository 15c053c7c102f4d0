import type { ExecAnswer } from '../../api/views/exec-messages.ts';
import { withResolvers } from '../../async/with-resolvers.ts';
import { withTimeout } from '../../async/with-timeout.ts';
import { ApiError, ProtocolError, UnreachableError } from '../http/client-error.ts';
import type { Transport } from '../http/transport.ts';

/** These constants repeat those of src/api/views/exec-messages.ts, so that a web page need not load that file. */
const PROTOCOL = 'quorate.exec.v1';
const TOKEN_PREFIX = 'quorate.token.';
const STDIN = 0;
const STREAMS = { 1: 'stdout', 2: 'stderr' } as const;

/** The node sends something at this interval. A connection counts as lost after three intervals without a message. */
const ALIVE_MS = 15_000;
const SILENT_TIMES_MAX = 3;
const HANDSHAKE_MS = 15_000;

/**
 * The close code of RFC 6455 for a message that is too large. Input is sent in small parts, so only the message with
 * the command can be too large.
 */
const TOO_LARGE = 1009;
const TOO_LONG = {
  type: 'about:blank',
  title: 'Content Too Large',
  status: 413,
  code: 'tooLarge',
  detail: 'the command is too long: pass long text through standard input',
} as const;

export type ExecOutput = { readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array };
export type ExecMessage = Exclude<ExecAnswer, { type: 'alive' | 'error' }> | ({ readonly type: 'output' } & ExecOutput);

/** One connection of a command in a job. */
export class ExecSocket {
  /** The address of the node, as the transport knows it. */
  readonly node: string;
  readonly #socket: WebSocket;

  private constructor(socket: WebSocket, node: string) {
    this.#socket = socket;
    this.node = node;
  }

  /**
   * Opens a WebSocket, and tries the next address if one is unreachable. A WebSocket does not say why it was refused,
   * so an ordinary request to the same path finds the reason.
   */
  static async open(transport: Transport, path: string, signal: AbortSignal): Promise<ExecSocket> {
    if (typeof WebSocket === 'undefined')
      throw new TypeError('this needs WebSocket: start Node 20 with --experimental-websocket, or use Node 22');
    for (;;) {
      const { url, token } = transport.address;
      const protocols = token === null ? [PROTOCOL] : [PROTOCOL, TOKEN_PREFIX + token];
      const socket = new WebSocket(`${url.replace(/^http/, 'ws')}${path}`, protocols);
      socket.binaryType = 'arraybuffer';
      const settled = new Promise((resolve) => {
        for (const event of ['open', 'close', 'error']) socket.addEventListener(event, resolve);
      });
      await withTimeout(settled, HANDSHAKE_MS, signal);
      if (socket.readyState === socket.OPEN && !signal.aborted) return new ExecSocket(socket, url);
      socket.close();
      await transport
        .send({ method: 'GET', path, repeat: 'always', signal }, () => null)
        .catch((error: unknown) => {
          // `invalidRequest` only complains that this request is not a WebSocket, so the node would have accepted one.
          if (!(error instanceof ApiError) || error.code !== 'invalidRequest') throw error;
        });
      if (transport.address.url === url)
        throw new ProtocolError(
          `${url} did not accept the WebSocket: check that proxies in front of it allow WebSockets`,
        );
    }
  }

  /** Sends `start`, and passes the node's messages to `receive`. Resolves with the reason why the connection ended. */
  run(start: object, receive: (message: ExecMessage) => void, signal: AbortSignal): Promise<Error> {
    const socket = this.#socket;
    const { promise, resolve } = withResolvers<Error>();
    const end = (reason: Error): void => {
      clearInterval(silenceCheck);
      signal.removeEventListener('abort', onClosed);
      socket.removeEventListener('message', onMessage);
      socket.close();
      resolve(reason);
    };
    const lost = (what: string): void =>
      end(new UnreachableError([{ url: socket.url, reason: `${what}, which ends the command` }]));
    const onClosed = (): void => lost('the connection was closed');
    // The check counts timer ticks instead of time, because the clock also advances while this program is suspended.
    let silentTimes = 0;
    const silenceCheck = setInterval(() => {
      silentTimes += 1;
      if (silentTimes > SILENT_TIMES_MAX) lost('the node stopped responding');
    }, ALIVE_MS);
    const onMessage = (event: MessageEvent): void => {
      silentTimes = 0;
      const message = decode(event.data as string | ArrayBuffer);
      if (message.type === 'error') end(new ApiError({ ...message, type: 'about:blank', title: 'Error' }, socket.url));
      else if (message.type !== 'alive') receive(message);
    };
    socket.addEventListener('message', onMessage);
    socket.addEventListener('close', ({ code }) =>
      code === TOO_LARGE ? end(new ApiError(TOO_LONG, socket.url)) : onClosed(),
    );
    signal.addEventListener('abort', onClosed);
    if (signal.aborted || socket.readyState !== socket.OPEN) onClosed();
    this.send(start);
    return promise;
  }

  send(message: object): void {
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(JSON.stringify(message));
  }

  sendInput(data: Uint8Array): void {
    const message = new Uint8Array(data.length + 1);
    message[0] = STDIN;
    message.set(data, 1);
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(message);
  }
}

function decode(data: string | ArrayBuffer): ExecAnswer | ExecMessage {
  if (typeof data === 'string') return JSON.parse(data) as ExecAnswer;
  const bytes = new Uint8Array(data);
  return { type: 'output', stream: STREAMS[bytes[0] as keyof typeof STREAMS], data: bytes.subarray(1) };
}
