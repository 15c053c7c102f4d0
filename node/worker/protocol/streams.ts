// These are the messages for the logs of a worker's jobs, for commands in them, and for what they wait for.
import { z } from 'zod';
import {
  attemptKey,
  bytes,
  count,
  defineCall,
  defineStream,
  logOffsets,
} from '../../platform/messages/declarations.ts';
import { execRequest } from '../exec/exec-here.ts';

export const LOG_CALL_LIMITS = {
  /** A worker adds no further piece to a call once it has this many bytes of output. */
  bytes: 512 * 1024,
  logs: 256,
  /** The limit on the pieces of all logs in the call together. */
  pieces: 1024,
} as const;

const REASON_LENGTH_MAX = 1024;

const stream = z.enum(['stdout', 'stderr']);

const sentLog = z.object({
  ...attemptKey,
  /** Where the first piece of each output begins. */
  from: logOffsets,
  /** The output. `ageMs` says how long ago a piece was written, so that the worker's clock does not matter. */
  pieces: z.array(z.object({ stream, ageMs: count, data: bytes })).max(LOG_CALL_LIMITS.pieces),
  /**
   * The log sizes at which readers are redirected to this member. No other member has more of the log. Absent if the
   * attempt has ended, because the report of its end then redirects the readers.
   */
  readableAt: logOffsets.optional(),
});
export type SentLog = z.output<typeof sentLog>;

const logReceipt = z.discriminatedUnion('kind', [
  /**
   * `sizes` says what the member has, and so where the worker continues. `full` lists the outputs of which it accepts
   * no more.
   */
  z.object({ kind: z.literal('held'), sizes: logOffsets, full: z.array(stream) }),
  /** The log does not belong to a current attempt of this worker. */
  z.object({ kind: z.literal('stale') }),
]);
export type LogReceipt = z.output<typeof logReceipt>;

/** Sends logs to the member, which handles one such call of a session at a time. The call is safe to repeat. */
export const appendLogs = defineCall(
  'appendLogs',
  z
    .array(sentLog)
    .max(LOG_CALL_LIMITS.logs)
    .refine((logs) => logs.reduce((sum, { pieces }) => sum + pieces.length, 0) <= LOG_CALL_LIMITS.pieces, {
      error: `may have at most ${LOG_CALL_LIMITS.pieces} pieces`,
    }),
  z.array(logReceipt),
);

/** Opens a process or a port in a job of the worker. The bytes are the frames of `RunnerSupervisor.openExec`. */
export const exec = defineStream('exec', execRequest);

/** Asks the worker why an attempt cannot start yet. */
export const attemptWait = defineCall(
  'attemptWait',
  z.object(attemptKey),
  z.object({
    reason: z
      .string()
      .transform((reason) => reason.slice(0, REASON_LENGTH_MAX))
      .nullable(),
  }),
);
