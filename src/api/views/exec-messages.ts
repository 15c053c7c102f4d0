import { z } from 'zod';
import { commandWords, tcpPort } from '../../base/fields.ts';
import type { Problem } from './views.ts';

/**
 * The WebSocket of `GET /v1/jobs/:id/exec`. Binary messages carry the streams of the process: the first byte is one of
 * `STREAM_BYTES`, the rest the data. Text messages are JSON.
 */
export const STREAM_BYTES = { stdin: 0, stdout: 1, stderr: 2 } as const;

/** The name of the WebSocket subprotocol. */
export const EXEC_PROTOCOL = 'quorate.exec.v1';
/** The prefix of a token in the list of subprotocols, which a web page uses because it cannot set `Authorization`. */
export const TOKEN_PROTOCOL_PREFIX = 'quorate.token.';

/** The longest interval between two messages of the node. */
export const EXEC_ALIVE_MS = 15_000;

/** The message of the refusal `wrongState` for a job whose container or sandbox does not exist yet. */
export const JOB_STILL_STARTING = 'the job is still starting';

const ID_LENGTH_MAX = 64;
const SIDE_MAX = 65_535;
const side = z.int().min(1).max(SIDE_MAX);
const terminalSize = { columns: side, rows: side };

const flowControl = {
  /**
   * The number of bytes of output that the node may send before the client acknowledges some with `read`. The node then
   * acknowledges input in the same way. If this is absent, there is no limit.
   */
  window: z.int().min(1).optional(),
  /**
   * Lets the command outlive this connection. With the `id` from `attached`, that command is resumed instead of
   * starting a new one.
   */
  resumable: z.strictObject({ id: z.string().min(1).max(ID_LENGTH_MAX).optional() }).optional(),
};

const startCommand = z.strictObject({
  type: z.literal('start'),
  command: commandWords.min(1),
  /** The terminal of the process. If this is absent or null, the process gets three pipes. */
  terminal: z
    .strictObject({
      ...terminalSize,
      /** The value of the variable TERM. */
      type: z
        .string()
        .regex(/^[\w.+-]{1,64}$/, 'must be the name of a terminal type, such as xterm')
        .default('xterm'),
    })
    .nullable()
    .default(null),
  /**
   * With `job`, the command does the work of the job, whose own command only waits for it. Its output is added to the
   * log of the job.
   */
  role: z.literal('job').optional(),
  ...flowControl,
});

/** A TCP connection to a port on the job's loopback interface takes the place of the command. */
const connectToPort = z.strictObject({ type: z.literal('connect'), port: tcpPort, ...flowControl });

/** The first message of the client. */
export const execStart = z.discriminatedUnion('type', [startCommand, connectToPort]);

/** The text messages that the client may send after `execStart`. */
export const execControl = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('resize'), ...terminalSize }),
  z.strictObject({ type: z.literal('endOfInput') }),
  z.strictObject({ type: z.literal('read'), bytes: z.int().min(0) }),
  z.strictObject({ type: z.literal('close') }),
]);

/**
 * A text message of the node. The node closes the connection after `error`, and after `exit` unless the command is
 * resumable.
 */
export type ExecAnswer =
  /**
   * The first answer if the command is resumable. Both sides continue after these numbers of acknowledged bytes. The
   * command does not start until the client has answered with `read`.
   */
  | { readonly type: 'attached'; readonly id: string; readonly input: number; readonly output: number }
  | { readonly type: 'started' }
  /**
   * The job has closed its direction of a connection to a port, and may still receive input. Commands do not send this.
   */
  | { readonly type: 'endOfOutput' }
  /** Sent every `EXEC_ALIVE_MS`, because web pages do not see the pings of a WebSocket. */
  | { readonly type: 'alive' }
  /** The command has accepted this many more bytes of input. */
  | { readonly type: 'read'; readonly bytes: number }
  | {
      readonly type: 'exit';
      readonly exitCode: number | null;
      readonly signal: string | null;
      /** The process was ended because the job has ended. */
      readonly jobEnded?: true;
    }
  | ({ readonly type: 'error' } & Pick<Problem, 'code' | 'status' | 'detail' | 'field' | 'limit'>);
