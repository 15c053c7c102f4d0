import { randomUUID } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { Semaphore } from '../../../src/async/semaphore.ts';
import type { Shell } from './run-step.ts';
import { WorkerLost } from './workspace.ts';

/** One shell for all short scripts of a worker, because each new one costs a connection and several processes. */
export class ControlShell {
  readonly #input = new PassThrough({ encoding: 'utf8' });
  readonly #shell: Promise<Shell>;
  readonly #turn = new Semaphore(1);
  /** Ends the output of each script. */
  readonly #mark = randomUUID();

  constructor(start: (input: AsyncIterable<string>) => Promise<Shell>) {
    this.#shell = start(this.#input);
  }

  /** @returns what the script wrote to standard output @throws WorkerLost */
  run(script: string): Promise<Buffer> {
    return this.#turn.run(async () => {
      if (this.#input.writable) this.#input.write(`(\n${script}\n) </dev/null 2>/dev/null; printf ${this.#mark}\n`);
      const { output } = await this.#shell;
      const chunks: Uint8Array[] = [];
      for (let end = Buffer.alloc(0); end.toString() !== this.#mark;) {
        const { done, value } = await output.next();
        if (done) throw new WorkerLost('its shell has exited');
        chunks.push(value);
        end = Buffer.concat([end, value]).subarray(-this.#mark.length);
      }
      return Buffer.concat(chunks).subarray(0, -this.#mark.length);
    });
  }

  /** Reading to its end closes the connection. Nothing waits for that, because the machine may be gone. */
  close(): void {
    this.#input.end();
    this.#shell.then(({ output }) => Array.fromAsync(output)).catch(() => undefined);
  }
}
