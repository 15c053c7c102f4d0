import type { WebSocket } from 'ws';
import { isDenial } from '../../../../src/access/audit/entry.ts';
import { debugJob, execInJob } from '../../../../src/api/endpoints/exec.ts';
import {
  EXEC_ALIVE_MS,
  EXEC_PROTOCOL,
  type ExecAnswer,
  execControl,
  execStart,
  STREAM_BYTES,
} from '../../../../src/api/views/exec-messages.ts';
import { ConditionVariable } from '../../../../src/async/wait.ts';
import { TIMED_OUT, withTimeout } from '../../../../src/async/with-timeout.ts';
import { checkInput } from '../../../../src/base/check-input.ts';
import { Fault, Rejection, unreachable } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { parseJson } from '../../../../src/base/parse-json.ts';
import type { FromMachine, ProcessChannel } from '../../../worker/index.ts';
import { endsAccess } from '../../identity/watch-access.ts';
import type { CoreServices } from '../../service/core.ts';
import { problemOf } from '../requests/problem.ts';
import { refusedRequest } from '../requests/refused-request.ts';
import { handle, type HttpRoute } from '../requests/route.ts';
import { acceptWebSocket } from '../requests/web-socket.ts';
import {
  closeWhenSilent,
  messagesOf,
  sendMessage,
  untilReceived,
  type WebSocketMessage,
} from './web-socket-messages.ts';

/** The maximum size of a client's message: a command with its arguments, or a part of the input. */
const MESSAGE_BYTES_MAX = 256 * 1024;
/** How long a client may take to send its command. */
export const EXEC_START_TIMEOUT_MS = 10_000;
/** The limit for input that the process has not accepted yet. Above it, no more is read from a client. */
const UNREAD_BYTES_MAX = 1024 * 1024;
/** The limit for output that the connection has not accepted yet. Above it, no more is read from the process. */
const UNSENT_BYTES_MAX = 256 * 1024;
/** How long the client may take to close the connection after it has received everything. */
const CLOSE_MS = 2_000;
/** How long a machine may take to confirm that it has ended a resumable command. */
const HANG_UP_MS = 5_000;
/** The close code for a normal end (RFC 6455, 7.4.1). */
const NORMAL_CLOSURE = 1000;

export function execRoutes(core: CoreServices): readonly HttpRoute[] {
  return [
    handle(debugJob, async ({ identity, params, body }) => ({
      kind: 'json',
      status: 201,
      body: await core.debug.copy(identity, params.id, body),
    })),
    handle(execInJob, async ({ raw, identity, params, requestId, signal }) => {
      const socket = await acceptWebSocket(raw, { protocol: EXEC_PROTOCOL, messageBytesMax: MESSAGE_BYTES_MAX });
      const stopPings = closeWhenSilent(socket, { pingMs: EXEC_ALIVE_MS, silentMs: LIMITS.execSilentMs });
      const ended = signal();
      const alive = setInterval(() => void answer(socket, { type: 'alive' }), EXEC_ALIVE_MS);
      // After an error, the library closes the socket with a fitting code, such as 1009 for a message that is too
      // large. Terminate it in case the close does not complete.
      socket.on('error', () => setTimeout(() => socket.terminate(), CLOSE_MS).unref());
      const messages = messagesOf(socket);
      try {
        const { type: _, window, resumable, ...target } = await readStart(messages);
        const wanted = { ...target, resumable: resumable && { id: resumable.id, window } };
        const channel = await core.exec.open(identity, params.id, wanted, ended);
        const flow = resumable === undefined ? localFlow(socket, channel, window) : endToEndFlow(channel);
        await connect(socket, messages, channel, flow, ended);
        if (endsAccess(ended.reason)) throw ended.reason;
      } catch (error) {
        const denial = endsAccess(ended.reason) ? ended.reason : null;
        const { principal } = identity;
        const route = { ...execInJob, name: 'execInJob' };
        const refusal = denial === null ? refusedRequest(error, route, { raw, params, principal }) : null;
        if (refusal !== null) core.accessNotes.refused(refusal);
        const { type: _, title: __, ...problem } = problemOf(denial ?? error, requestId);
        await answer(socket, { type: 'error', ...problem });
      } finally {
        clearInterval(alive);
        stopPings();
        void messages.return();
        // The wait for the client is limited, because it may be slow or stopped.
        await untilReceived(socket, AbortSignal.any([ended, AbortSignal.timeout(LIMITS.execSilentMs)]));
        socket.close(NORMAL_CLOSURE);
        setTimeout(() => socket.terminate(), CLOSE_MS).unref();
      }
      return { kind: 'webSocket' };
    }),
  ];
}

/** @throws Rejection `invalidRequest`; Fault `timedOut` */
async function readStart(messages: AsyncGenerator<WebSocketMessage, void>) {
  const first = await withTimeout(messages.next(), EXEC_START_TIMEOUT_MS);
  if (first === TIMED_OUT) throw new Fault('timedOut', 'the client did not send its command in time');
  const { value } = first;
  if (value?.kind !== 'text')
    throw new Rejection('invalidRequest', 'the first message must be the start message, in JSON');
  return checkInput(execStart, parseJson(value.text));
}

/** The flow control (backpressure) of a connection, and how the end of the connection affects the process. */
interface Flow {
  /** Resolves when this output may be sent. */
  admitOutput(bytes: number): Promise<void>;
  outputRead(bytes: number): Promise<void>;
  inputSent(bytes: number): void;
  disconnect(): void;
  endProcess(): void;
}

/**
 * Returns the flow for a process that ends with its connection. The window is needed because browsers receive
 * everything that arrives, however slowly a page uses it.
 * @param window undefined if the client accepts any output, and does not want to know when its input was read
 */
function localFlow(socket: WebSocket, channel: ProcessChannel, window: number | undefined): Flow {
  let room = window ?? Infinity;
  const changed = new ConditionVariable();
  const open = (bytes: number): void => {
    room += bytes;
    changed.notify();
  };
  const close = (): void => {
    channel.close();
    open(Infinity);
  };
  return {
    // Any room is enough, since a piece may be larger than the window.
    async admitOutput(bytes) {
      while (room <= 0) await changed.next();
      room -= bytes;
    },
    outputRead: async (bytes) => open(bytes),
    inputSent(bytes) {
      if (window !== undefined) void answer(socket, { type: 'read', bytes });
    },
    disconnect: close,
    endProcess: close,
  };
}

/**
 * Returns the flow for a resumable process. The client and the machine acknowledge each other, so this member holds
 * nothing.
 */
function endToEndFlow(channel: ProcessChannel): Flow {
  let isEnding = false;
  return {
    async admitOutput() {},
    outputRead: (bytes) => channel.send({ kind: 'read', bytes }),
    inputSent() {},
    // Closing the channel would discard a pending `hangUp`, so leave the close to the timer in `endProcess`.
    disconnect() {
      if (!isEnding) channel.close();
    },
    endProcess() {
      isEnding = true;
      void channel.send({ kind: 'hangUp' });
      setTimeout(() => channel.close(), HANG_UP_MS).unref();
    },
  };
}

/**
 * Passes everything on in both directions until the process has ended.
 * @throws what the channel throws
 */
async function connect(
  socket: WebSocket,
  messages: AsyncGenerator<WebSocketMessage, void>,
  channel: ProcessChannel,
  flow: Flow,
  signal: AbortSignal,
): Promise<void> {
  const close = (): void => (isDenial(signal.reason) ? flow.endProcess() : flow.disconnect());
  signal.addEventListener('abort', close);
  if (signal.aborted) close();
  let failure: unknown = null;
  forwardInput(messages, channel, flow).catch((error: unknown) => {
    failure = error;
    flow.endProcess();
  });
  try {
    for await (const message of channel.messages()) if (!signal.aborted) await forwardOutput(socket, message, flow);
  } catch (error) {
    throw failure ?? error;
  } finally {
    signal.removeEventListener('abort', close);
    channel.close();
  }
}

/**
 * Passes the client's messages to the process. Input waits for the process, but other messages do not wait for input,
 * because a process may read only after the client has read.
 * @throws Rejection `invalidRequest`
 */
async function forwardInput(
  messages: AsyncGenerator<WebSocketMessage, void>,
  channel: ProcessChannel,
  flow: Flow,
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
        flow.inputSent(data.length);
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
        await flow.outputRead(control.bytes);
        break;
      case 'close':
        return flow.endProcess();
      default:
        unreachable(control);
    }
  }
}

async function forwardOutput(socket: WebSocket, message: FromMachine, flow: Flow): Promise<void> {
  switch (message.kind) {
    case 'attached': {
      const { kind, ...positions } = message;
      return answer(socket, { type: kind, ...positions });
    }
    case 'read':
      return answer(socket, { type: 'read', bytes: message.bytes });
    case 'started':
    case 'endOfOutput':
      return answer(socket, { type: message.kind });
    case 'output': {
      const { stream, data } = message;
      if (data.length === 0) return;
      await flow.admitOutput(data.length);
      return sendMessage(socket, Buffer.concat([Buffer.of(STREAM_BYTES[stream]), data]), UNSENT_BYTES_MAX);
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
  return sendMessage(socket, JSON.stringify(message), UNSENT_BYTES_MAX);
}
