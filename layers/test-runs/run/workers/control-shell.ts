import { randomUUID } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { shorten } from '../../../../src/base/text.ts';
import type { ShellInput, Shell, Sink } from './run-step.ts';
import { WorkerLost } from './workspace.ts';

/** Ends the shell if a signal has ended a script, whose output is then incomplete. Its machine may be shutting down. */
const EXIT_AFTER_SIGNAL = '_code=$?; [ $_code -le 128 ] || exit $_code';

/** One shell for all short scripts of a worker, because each new one costs a connection and several processes. */
export class ControlShell {
  readonly #input = new PassThrough({ encoding: 'utf8' });
  readonly #shell: Promise<Shell>;
  /** The output of the last script. After a loss, all later scripts fail with the same reason. */
  #last: Promise<Buffer> = Promise.resolve(Buffer.alloc(0));
  /** The marker that ends the output of each script. */
  readonly #mark = randomUUID();
  /** What the shell itself, or a program that starts it, has written to standard error. */
  #errors = '';

  constructor(start: (input: ShellInput, sink: Sink) => Promise<Shell>) {
    this.#shell = start(this.#input, async (chunk) => {
      this.#errors = shorten(this.#errors + Buffer.from(chunk).toString());
    });
  }

  /**
   * Runs a script after all earlier ones, and returns what it wrote to standard output.
   * @throws WorkerLost
   */
  run(script: string): Promise<Buffer> {
    return (this.#last = this.#last.then(async () => {
      if (this.#input.writable)
        this.#input.write(`(\n${script}\n) </dev/null 2>/dev/null\n${EXIT_AFTER_SIGNAL}\nprintf ${this.#mark}\n`);
      const { output } = await this.#shell;
      const chunks: Uint8Array[] = [];
      for (let end = Buffer.alloc(0); end.toString() !== this.#mark;) {
        const { done, value } = await output.next();
        if (done)
          throw new WorkerLost(`its shell has exited with code ${value}: ${this.#errors.trim() || 'no message'}`);
        chunks.push(value);
        end = Buffer.concat([end, value]).subarray(-this.#mark.length);
      }
      return Buffer.concat(chunks).subarray(0, -this.#mark.length);
    }));
  }

  /** Ends the shell. Reading to its end closes the connection. Nothing waits for that, as the machine may be gone. */
  close(): void {
    this.#input.end();
    // An error only means that the shell is already gone.
    this.#shell.then(({ output }) => Array.fromAsync(output)).catch(() => undefined);
  }
}
