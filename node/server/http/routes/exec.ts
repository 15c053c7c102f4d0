import type { WebSocket } from 'ws';
import { checkInput } from '../../../../src/base/check-input.ts';
import { execInJob } from '../../../../src/api/endpoints/exec.ts';
import {
  EXEC_ALIVE_MS,
  EXEC_PROTOCOL,
  type ExecAnswer,
  execControl,
  execStart,
  STREAM_BYTES,
} from '../../../../src/api/exec-messages.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import { Fault, Rejection, unreachable } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import type { FromProcess } from '../../../runner/protocol/exec-messages.ts';
import { endsAccess } from '../../identity/watch-access.ts';
import type { Core } from '../../service/core.ts';
import type { ProcessChannel } from '../../../worker/exec/process-channel.ts';
import { problemOf } from '../requests/problem.ts';
import { refusedRequest } from '../requests/refused-request.ts';
import { handle, type Route } from '../requests/route.ts';
import { acceptWebSocket } from '../requests/web-socket.ts';
import { closeWhenSilent, messagesOf, send, untilReceived, type WebSocketMessage } from './web-socket-messages.ts';

/** The maximum size of a client's message: a command with its arguments, or a part of the input. */
const MESSAGE_BYTES_MAX = 256 * 1024;
/** How long a client may take to send its command. */
export const START_MS = 10_000;
/** Input that the process has not accepted yet. Above it, no more is read from a client. */
const UNREAD_BYTES_MAX = 1024 * 1024;
/** Output that the connection has not accepted yet. Above it, no more is read from the process. */
const UNSENT_BYTES_MAX = 256 * 1024;
/** How long the client may take to close the connection after it has received everything. */
const CLOSE_MS = 2_000;
/** A close code of RFC 6455, 7.4.1. */
const NORMAL = 1000;

export function execRoutes(core: Core): readonly Route[] {
  return [
    handle(execInJob, async ({ raw, identity, params, requestId, signal }) => {
      const socket = await acceptWebSocket(raw, { protocol: EXEC_PROTOCOL, messageBytesMax: MESSAGE_BYTES_MAX });
      const stopPings = closeWhenSilent(socket, { pingMs: EXEC_ALIVE_MS, silentMs: LIMITS.execSilentMs });
      const ended = signal();
      const alive = setInterval(() => void answer(socket, { type: 'alive' }), EXEC_ALIVE_MS);
      // The library closes the connection with a code for the error, as 1009 for a message that is too large.
      socket.on('error', () => setTimeout(() => socket.terminate(), CLOSE_MS).unref());
      const messages = messagesOf(socket);
      try {
        const { command, terminal, role, window } = await readStart(messages);
        const channel = await core.exec.open(identity, params.id, { command, terminal, role }, ended);
        await connect(socket, messages, channel, { window, signal: ended });
        if (endsAccess(ended.reason)) throw ended.reason;
      } catch (error) {
        const denial = endsAccess(ended.reason) ? ended.reason : null;
        const { principal } = identity;
        const refusal = denial === null ? refusedRequest(error, execInJob, { raw, params, principal }) : null;
        if (refusal !== null) core.accessNotes.refused(refusal);
        const { type: _, title: __, ...problem } = problemOf(denial ?? error, requestId);
        await answer(socket, { type: 'error', ...problem });
      } finally {
        clearInterval(alive);
        stopPings();
        void messages.return();
        // The client may be slow or stopped.
        await untilReceived(socket, AbortSignal.any([ended, AbortSignal.timeout(LIMITS.execSilentMs)]));
        socket.close(NORMAL);
        setTimeout(() => socket.terminate(), CLOSE_MS).unref();
      }
      return { kind: 'webSocket' };
    }),
  ];
}

/** @throws Rejection `invalidRequest`; Fault `timedOut` */
async function readStart(messages: AsyncGenerator<WebSocketMessage, void>) {
  const first = await withTimeout(messages.next(), START_MS);
  if (first === TIMED_OUT) throw new Fault('timedOut', 'the client did not send its command in time');
  const { value } = first;
  if (value?.kind !== 'text')
    throw new Rejection('invalidRequest', 'the first message must be the start message, in JSON');
  return checkInput(execStart, parseJson(value.text));
}

interface Connected {
  /** Undefined: the client accepts any output, and does not want to know when its input was read. */
  readonly window: number | undefined;
  readonly signal: AbortSignal;
}

/** Passes everything on in both directions until the process has ended. @throws what the channel throws */
async function connect(
  socket: WebSocket,
  messages: AsyncGenerator<WebSocketMessage, void>,
  channel: ProcessChannel,
  { window: firstWindow, signal }: Connected,
): Promise<void> {
  const window = new Window(firstWindow ?? Infinity);
  const onRead = (bytes: number): void => {
    if (firstWindow !== undefined) void answer(socket, { type: 'read', bytes });
  };
  const close = (): void => {
    channel.close();
    window.open(Infinity);
  };
  signal.addEventListener('abort', close);
  if (signal.aborted) close();
  let failure: unknown = null;
  forwardInput(messages, channel, window, onRead).catch((error: unknown) => {
    failure = error;
    close();
  });
  try {
    for await (const message of channel.messages()) await forwardOutput(socket, message, window);
  } catch (error) {
    throw failure ?? error;
  } finally {
    signal.removeEventListener('abort', close);
    channel.close();
  }
}

/**
 * Input waits for the process, but other messages do not wait for input: a process may read only after the client has
 * read.
 * @throws Rejection `invalidRequest`
 */
async function forwardInput(
  messages: AsyncGenerator<WebSocketMessage, void>,
  channel: ProcessChannel,
  window: Window,
  onRead: (bytes: number) => void,
): Promise<void> {
  let unread = 0;
  let sending = Promise.resolve();
  for await (const message of messages) {
    if (message.kind === 'binary') {
      if (message.data[0] !== STREAM_BYTES.stdin)
        throw new Rejection('invalidRequest', `the first byte of input must be ${STREAM_BYTES.stdin}`);
      const data = message.data.subarray(1);
      unread += data.length;
      sending = sending.then(async () => {
        await channel.send({ kind: 'input', data });
        unread -= data.length;
        onRead(data.length);
      });
      if (unread > UNREAD_BYTES_MAX) await sending;
      continue;
    }
    const control = checkInput(execControl, parseJson(message.text));
    switch (control.type) {
      case 'resize':
        void channel.send({ kind: 'resize', size: { columns: control.columns, rows: control.rows } });
        break;
      case 'endOfInput':
        sending = sending.then(() => channel.send({ kind: 'endOfInput' }));
        break;
      case 'read':
        window.open(control.bytes);
        break;
      default:
        unreachable(control);
    }
  }
}

async function forwardOutput(socket: WebSocket, message: FromProcess, window: Window): Promise<void> {
  switch (message.kind) {
    case 'started':
      return answer(socket, { type: 'started' });
    case 'output': {
      const { stream, data } = message;
      if (data.length === 0) return;
      await window.take(data.length);
      return send(socket, Buffer.concat([Buffer.of(STREAM_BYTES[stream]), data]), UNSENT_BYTES_MAX);
    }
    case 'exited': {
      const { kind: _, ...exit } = message;
      return answer(socket, { type: 'exit', ...exit });
    }
    case 'refused':
      return;
    default:
      unreachable(message);
  }
}

function answer(socket: WebSocket, message: ExecAnswer): Promise<void> {
  return send(socket, JSON.stringify(message), UNSENT_BYTES_MAX);
}

/** Flow control for the output to a client. Browsers receive everything that arrives, however slowly a page uses it. */
class Window {
  #bytes: number;
  #wake: () => void = () => {};

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  open(bytes: number): void {
    this.#bytes += bytes;
    this.#wake();
  }

  /** Waits until the window is open at all, since a piece may be larger than what is left of it. */
  async take(bytes: number): Promise<void> {
    while (this.#bytes <= 0) await new Promise<void>((resolve) => (this.#wake = resolve));
    this.#bytes -= bytes;
  }
}
