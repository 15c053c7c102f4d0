import type { Duplex } from 'node:stream';
import { Fault, Rejection } from '../../../src/base/errors.ts';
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

/** @param stream as `RunnerSupervisor.openExec` returns it, also from another member */
export function processChannel(stream: Duplex): ProcessChannel {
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
            const { message } = decoded;
            if (message.kind === 'refused') throw errorOf(message.error);
            yield message;
            if (message.kind === 'exited') return;
          }
        }
      } catch (error) {
        if (error instanceof Rejection || (error instanceof Fault && error.code !== 'corrupt')) throw error;
        throw broken(error);
      }
      throw broken();
    },
    close: () => stream.destroy(),
  };
}

function errorOf(error: ExecError): Error {
  if (error.kind === 'fault') return new Fault(error.code, error.message);
  return new Rejection(error.code, error.message, error.details);
}

function broken(cause?: unknown): Fault {
  return new Fault('peerUnreachable', 'the connection to the machine of the job broke', { cause });
}
