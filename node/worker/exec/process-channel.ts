import type { Duplex } from 'node:stream';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { count, text } from '../../platform/messages/declarations.ts';
import {
  createFrameDecoder,
  encodeFrame,
  type ExecError,
  type FromProcess,
  type ToProcess,
} from '../../runner/index.ts';

/** The messages of a process, and those that a `ResumableExec` adds. See `ExecAnswer` for their meaning. */
export type FromMachine =
  | FromProcess
  | Read
  | { readonly kind: 'attached'; readonly id: string; readonly input: number; readonly output: number };
export type ToMachine = ToProcess | Read | { readonly kind: 'hangUp' };
type Read = { readonly kind: 'read'; readonly bytes: number };

/** A process in a running job on any machine. */
export interface ProcessChannel {
  /** Sends a message, and resolves when more may be sent. */
  send(message: ToMachine): Promise<void>;
  /**
   * Yields the messages up to `exited`. If the process is resumable, they end only once the client has hung up.
   * @throws Rejection or Fault when the process was not started; Fault `peerUnreachable` when the connection broke
   */
  messages(): AsyncGenerator<FromMachine, void>;
  /** Ends the process, unless it is resumable. */
  close(): void;
}

const MESSAGE_LENGTH_MAX = 4096;
/** The rejections that are passed on from a worker. Other codes would make a client doubt its own request or token. */
const WORKER_REJECTIONS = ['wrongState', 'notSupported', 'tooManyRequests', 'needsUpgrade', 'tooLarge'] as const;

const fromWorker = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('attached'), id: text, input: count, output: count }),
  z.object({ kind: z.literal('read'), bytes: count }),
  z.object({ kind: z.literal('started') }),
  z.object({ kind: z.literal('output'), stream: z.enum(['stdout', 'stderr']), data: z.instanceof(Uint8Array) }),
  z.object({ kind: z.literal('endOfOutput') }),
  z.object({
    kind: z.literal('exited'),
    exitCode: z.int().nullable(),
    signal: text.nullable(),
    jobEnded: z.literal(true).exactOptional(),
  }),
  z.object({
    kind: z.literal('refused'),
    error: z.object({ code: text, message: z.string().max(MESSAGE_LENGTH_MAX) }),
  }),
]);

/**
 * Wraps the byte stream of a process in a channel of messages.
 * @param stream as `RunnerSupervisor.openExec` returns it, possibly through another member
 * @param machine with `worker`, the received messages are validated
 */
export function processChannel(stream: Duplex, machine: 'member' | 'worker' = 'member'): ProcessChannel {
  // Errors are thrown by `messages`.
  stream.on('error', () => {});
  return {
    async send(message) {
      if (!stream.writable || stream.write(encodeFrame(message))) return;
      await new Promise<void>((resolve) => {
        const done = (): void => {
          stream.off('drain', done).off('close', done);
          resolve();
        };
        stream.on('drain', done).on('close', done);
      });
    },
    async *messages() {
      const decoder = createFrameDecoder<FromMachine>();
      let isResumable = false;
      let hasExited = false;
      try {
        for await (const chunk of stream as AsyncIterable<Buffer>) {
          for (const decoded of decoder.push(chunk)) {
            if (decoded.kind === 'otherVersion') continue;
            const message = machine === 'worker' ? checked(decoded.message) : decoded.message;
            if (message.kind === 'refused' && hasExited) return;
            if (message.kind === 'refused') throw errorOf(message.error);
            yield message;
            isResumable ||= message.kind === 'attached';
            hasExited ||= message.kind === 'exited';
            if (hasExited && !isResumable) return;
          }
        }
      } catch (error) {
        if (machine === 'worker' && error === stream.errored) throw broken(error);
        if (error instanceof Rejection || (error instanceof Fault && error.code !== 'corrupt')) throw error;
        throw broken(error);
      }
      throw broken();
    },
    close: () => stream.destroy(),
  };
}

/**
 * Validates a message of a worker, and limits the error codes that it can report.
 * @throws a validation error
 */
function checked(value: unknown): FromMachine {
  const message = fromWorker.parse(value);
  if (message.kind !== 'refused') return message;
  const code = WORKER_REJECTIONS.find((known) => known === message.error.code);
  const why =
    code === undefined
      ? ({ kind: 'fault', code: 'runnerUnavailable' } as const)
      : ({ kind: 'rejection', code } as const);
  return { kind: 'refused', error: { ...why, message: message.error.message } };
}

function errorOf(error: ExecError): Error {
  if (error.kind === 'fault') return new Fault(error.code, error.message);
  return new Rejection(error.code, error.message, error.details);
}

function broken(cause?: unknown): Fault {
  return new Fault('peerUnreachable', 'the connection to the machine of the job broke', { cause });
}
