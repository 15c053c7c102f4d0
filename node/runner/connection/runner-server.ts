import { chmodSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import type { ExecConnection, ExecRequest, PortRequest, ToProcess } from '../protocol/exec-messages.ts';
import { createFrameDecoder, encodeFrame } from '../protocol/frames.ts';
import { type FromRunner, PROTOCOL_VERSION, type ToRunner } from '../protocol/messages.ts';
import { createOutbox, type RunnerOutbox } from './outbox.ts';

/** A connection is closed if no `hello` arrives within this time. */
const HELLO_MS = 10_000;

export interface RunnerServer {
  readonly connected: boolean;
  /** Whether any node has connected so far. */
  readonly wasConnected: boolean;
  /**
   * Sends to the current node. Without one the message is dropped, since a node receives the full state when it
   * connects.
   */
  readonly send: RunnerOutbox['send'];
  close(): Promise<void>;
}

/**
 * Serves one node at a time; the newest connection wins. Only one node process can hold the data folder, so an older
 * connection belongs to a node that is dead or exiting. A connection that begins with an `ExecRequest` is for one
 * process of a client; its further messages come from that client.
 */
export async function startRunnerServer(
  {
    logger,
    onMessage,
    onExec,
  }: {
    readonly logger: Logger;
    readonly onMessage: (message: ToRunner) => void;
    readonly onExec: (request: ExecRequest | PortRequest, client: Duplex) => ExecConnection;
  },
  { socket: path }: { readonly socket: string },
): Promise<RunnerServer> {
  let current: Socket | null = null;
  let wasConnected = false;
  const turns = createMessageQueue((message) => {
    try {
      onMessage(message);
    } catch (err) {
      logger.error(
        { err, kind: message.kind },
        'a message of the node could not be processed; the connection is closed',
      );
      current?.destroy();
    }
  });
  const outbox = createOutbox((frames) => {
    if (current?.writable) current.write(frames);
  });
  const all = new Set<Socket>();

  function activate(socket: Socket): void {
    if (current !== null && current !== socket) {
      logger.warn('another node process has connected; the previous connection is closed');
      current.end(encodeFrame({ kind: 'replaced' } satisfies FromRunner));
    }
    turns.clear();
    current = socket;
    wasConnected = true;
    socket.setTimeout(0);
  }

  function receive(socket: Socket, message: ToRunner): void {
    if (message.kind === 'hello') activate(socket);
    if (socket === current) turns.add(message);
  }

  function refuse(socket: Socket, version: number): void {
    const reason = `this runner speaks version ${PROTOCOL_VERSION} of the protocol, not ${version}`;
    logger.warn({ version }, 'a node with another protocol version was refused');
    socket.end(encodeFrame({ kind: 'refused', reason } satisfies FromRunner));
  }

  function accept(socket: Socket): void {
    const decoder = createFrameDecoder<ToRunner | ExecRequest | PortRequest | ToProcess>();
    let exec: ExecConnection | null = null;
    all.add(socket);
    socket.setTimeout(HELLO_MS, () => socket.destroy());
    socket.on('error', (err) => logger.debug({ err }, 'the connection to a node failed'));
    socket.on('close', () => {
      all.delete(socket);
      if (current === socket) current = null;
      exec?.closed();
    });
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const decoded of decoder.push(chunk)) {
          if (decoded.kind === 'otherVersion') return refuse(socket, decoded.version);
          const { message } = decoded;
          if (exec !== null) {
            exec.receive(message as ToProcess);
          } else if (message.kind === 'exec') {
            socket.setTimeout(0);
            exec = onExec(message, socket);
          } else {
            receive(socket, message as ToRunner);
          }
        }
      } catch (err) {
        logger.error({ err }, 'a frame of the node could not be decoded; the connection is closed');
        socket.destroy();
      }
    });
  }

  const server = createServer(accept);
  await listen(server, path);
  return {
    get connected() {
      return current !== null;
    },
    get wasConnected() {
      return wasConnected;
    },
    send: (message, reserve) => outbox.send(message, reserve),
    async close() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const socket of all) socket.end();
      await closed;
    },
  };
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(path, () => {
      chmodSync(path, 0o600);
      resolve();
    });
  });
}

/** A queue of the node's messages that yields to the event loop between starts. See `createMessageQueue`. */
export interface NodeMessageQueue {
  add(message: ToRunner): void;
  /** Discards waiting messages: their node is gone, and the next one sends its own. */
  clear(): void;
}

/**
 * Processes messages about attempts one at a time and yields to the event loop after each start, since starting a
 * process blocks it. This lets the node receive ends while further starts are waiting. Other messages are processed at
 * once, so that a lease does not expire while its renewal waits after starts.
 */
export function createMessageQueue(onMessage: (message: ToRunner) => void): NodeMessageQueue {
  let waiting: ToRunner[] = [];
  let isWorking = false;

  function work(): void {
    for (const [at, message] of waiting.entries()) {
      onMessage(message);
      if (message.kind !== 'start' || message.after !== undefined) continue;
      waiting = waiting.slice(at + 1);
      setImmediate(work);
      return;
    }
    waiting = [];
    isWorking = false;
  }

  return {
    add(message) {
      if (message.kind === 'hello' || message.kind === 'renew' || message.kind === 'shutdown')
        return onMessage(message);
      waiting.push(message);
      if (isWorking) return;
      isWorking = true;
      work();
    },
    clear() {
      waiting = [];
    },
  };
}
