import type { Duplex } from 'node:stream';
import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { text } from '../../platform/messages/message-shapes.ts';
import type { ExecError, FromProcess, ToProcess } from '../../runner/protocol/exec-messages.ts';
import { createFrameDecoder, encodeFrame } from '../../runner/protocol/frames.ts';

/** A process in a running job on any machine. Closing the channel ends the process. */
export interface ProcessChannel {
  /** Resolves when more may be sent. */
  send(message: ToProcess): Promise<void>;
  /**
   * Ends with `exited`.
   * @throws Rejection or Fault when the process was not started; Fault `peerUnreachable` when the connection broke
   */
  messages(): AsyncGenerator<FromProcess, void>;
  close(): void;
}

const MESSAGE_LENGTH_MAX = 4096;
/** The other codes would make a client doubt its own request or token. */
const WORKER_REJECTIONS = ['wrongState', 'notSupported', 'tooManyRequests'] as const;

const fromWorker = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('started') }),
  z.object({ kind: z.literal('output'), stream: z.enum(['stdout', 'stderr']), data: z.instanceof(Uint8Array) }),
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
 * @param stream as `RunnerSupervisor.openExec` returns it, also from another member
 * @param machine `worker`: what it sends is checked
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
      const decoder = createFrameDecoder<FromProcess>();
      try {
        for await (const chunk of stream as AsyncIterable<Buffer>) {
          for (const decoded of decoder.push(chunk)) {
            if (decoded.kind === 'otherVersion') continue;
            const message = machine === 'worker' ? checked(decoded.message) : decoded.message;
            if (message.kind === 'refused') throw errorOf(message.error);
            yield message;
            if (message.kind === 'exited') return;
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

/** @throws a validation error */
function checked(value: unknown): FromProcess {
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
