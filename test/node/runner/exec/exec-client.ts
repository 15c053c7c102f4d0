import type { Duplex } from 'node:stream';
import type { FromProcess, ToProcess } from '../../../../node/runner/protocol/exec-messages.ts';
import { createFrameDecoder, encodeFrame } from '../../../../node/runner/protocol/frames.ts';

/** A process in a running attempt, as its client sees it. */
export class ExecClient {
  readonly stream: Duplex;
  readonly messages: FromProcess[] = [];
  readonly closed: Promise<void>;

  constructor(stream: Duplex) {
    this.stream = stream;
    const decoder = createFrameDecoder<FromProcess>();
    stream.on('data', (chunk: Buffer) => {
      for (const decoded of decoder.push(chunk)) if (decoded.kind === 'message') this.messages.push(decoded.message);
    });
    stream.on('error', () => {});
    this.closed = new Promise((resolve) => stream.once('close', () => resolve()));
  }

  send(message: ToProcess): boolean {
    return this.stream.write(encodeFrame(message));
  }

  type(text: string): void {
    this.send({ kind: 'input', data: Buffer.from(text) });
  }

  bytes(wanted: 'stdout' | 'stderr' = 'stdout'): Buffer {
    return Buffer.concat(
      this.messages.flatMap((message) =>
        message.kind === 'output' && message.stream === wanted ? [Buffer.from(message.data)] : [],
      ),
    );
  }

  text(wanted?: 'stdout' | 'stderr'): string {
    return this.bytes(wanted).toString();
  }

  async end(): Promise<FromProcess | undefined> {
    await this.closed;
    return this.messages.at(-1);
  }
}
