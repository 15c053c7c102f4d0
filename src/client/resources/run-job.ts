import type { JobSpec } from '../../api/fields/job-spec.ts';
import type { JobView } from '../../api/views/views.ts';
import type { JobsClient, SubmitOptions } from './jobs-client.ts';

export interface RunOptions extends SubmitOptions {
  /** Bytes that are kept of stdout and of stderr: 16 MiB when left out. */
  readonly maxOutputBytes?: number;
}

/** A job that is final, with what its last attempt wrote. */
export interface RanJob {
  readonly job: JobView;
  readonly stdout: string;
  readonly stderr: string;
}

const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

/** See `JobsClient.run`. */
export async function runJob(
  jobs: JobsClient,
  spec: JobSpec,
  { maxOutputBytes = MAX_OUTPUT_BYTES, ...options }: RunOptions,
): Promise<RanJob> {
  const { id } = await jobs.submit(spec, options);
  const follow = options.signal === undefined ? {} : { signal: options.signal };
  try {
    let output = { stdout: new Output(maxOutputBytes), stderr: new Output(maxOutputBytes) };
    let last = 0;
    for await (const { stream, data, attempt } of jobs.logs(id, { follow: true, ...follow })) {
      if (attempt !== last) output = { stdout: new Output(maxOutputBytes), stderr: new Output(maxOutputBytes) };
      last = attempt;
      output[stream].add(data);
    }
    const job = await jobs.wait(id, follow);
    return { job, stdout: output.stdout.end(), stderr: output.stderr.end() };
  } catch (error) {
    // Nothing waits for the job any more. Cancelling fails when it is final or no node is reachable.
    await jobs.cancel(id).catch(() => undefined);
    throw error;
  }
}

class Output {
  readonly #decoder = new TextDecoder();
  readonly #maxBytes: number;
  #bytes = 0;
  #text = '';

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** @throws RangeError */
  add(data: Uint8Array): void {
    this.#bytes += data.length;
    if (this.#bytes > this.#maxBytes) {
      throw new RangeError(`the job wrote more than ${this.#maxBytes} bytes: raise maxOutputBytes, or follow its logs`);
    }
    this.#text += this.#decoder.decode(data, { stream: true });
  }

  end(): string {
    return this.#text + this.#decoder.decode();
  }
}
