import { pipeline } from 'node:stream/promises';
import { unpackTar } from 'modern-tar/fs';
import type { JobView } from '../../../src/api/views/views.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import type { ExecSession } from '../../../src/client/streams/exec-in-job.ts';
import { HOLD } from '../../client/held-job.ts';
import { exitCodeOfSignal } from '../../client/job-exit.ts';
import { IDENTITY_TOKEN_START, MaskedTexts, SecretMask } from '../../platform/masking/secret-mask.ts';
import type { Step } from '../frameworks/common/framework.ts';
import { PROJECT, type ProjectFiles } from '../project/project-files.ts';
import { relocationOf } from '../project/relocate.ts';
import { scriptInJob, stepFolder } from './job-layout.ts';
import { type Shell, supervise } from './run-step.ts';
import { type FinishedStep, type StepLimits, WorkerLost, type Workspace } from './workspace.ts';

/** @param device the labels of the device of the job */
export type Naming = (runner: string, device: Readonly<Record<string, string>>) => Pick<Workspace, 'machine' | 'pool'>;

/** Prints the work folder and the variables that its arguments name, then keeps the job alive until its input ends. */
const attachScript = (files: ProjectFiles): string => `${HOLD}
${relocationOf(files)}
printf '%s\\0' "$_work"
for _name; do printenv "$_name"; printf '\\0'; done
read -r _end
echo 0 >&9`;

interface Attached extends Pick<Workspace, 'machine' | 'pool'> {
  readonly job: JobView;
  readonly hold: ExecSession;
  readonly root: string;
  readonly masked: MaskedTexts;
}

/** Runs steps as commands in a running job. The job ends when this process exits. */
export class JobWorkspace implements Workspace {
  readonly machine: string;
  readonly pool: string;
  readonly #client: QuorateClient;
  readonly #attached: Attached;
  #steps = 0;
  #running: number | null = null;

  private constructor(client: QuorateClient, attached: Attached) {
    this.machine = attached.machine;
    this.pool = attached.pool;
    this.#client = client;
    this.#attached = attached;
  }

  /** @throws WorkerLost */
  static async attach(
    client: QuorateClient,
    job: JobView,
    files: ProjectFiles,
    naming: Naming,
    signal: AbortSignal,
  ): Promise<JobWorkspace> {
    const names = ['QUORATE_DEVICE_LABELS', 'QUORATE_TOKEN', ...(job.spec.secrets ?? [])];
    try {
      signal.throwIfAborted();
      const hold = await client.jobs.exec(job.id, { command: ['sh', '-c', attachScript(files), 'sh', ...names] });
      const [work, device, ...values] = await readFields(hold, names.length + 1);
      const named = naming(
        job.attempts.at(-1)?.runner ?? '',
        JSON.parse(device?.trim() || '{}') as Record<string, string>,
      );
      return new JobWorkspace(client, {
        ...named,
        job,
        hold,
        root: `${work}/${PROJECT}`,
        // printenv adds a newline.
        masked: new MaskedTexts(
          values.map((value) => value.slice(0, -1)),
          [IDENTITY_TOKEN_START],
        ),
      });
    } catch (error) {
      await client.jobs.cancel(job.id).catch(() => undefined);
      throw asLoss(error);
    }
  }

  mask(text: string): string {
    const mask = new SecretMask(this.#attached.masked);
    return Buffer.concat([mask.push(Buffer.from(text)), mask.end()]).toString();
  }

  async run(step: Step, folder: string, limits: StepLimits): Promise<FinishedStep> {
    const { job, root } = this.#attached;
    const number = (this.#steps += 1);
    this.#running = number;
    try {
      const ended = await supervise(await this.#start(scriptInJob(step, number, job.spec)), limits);
      await this.#download(stepFolder(number), folder);
      return { ...ended, folder, root };
    } catch (error) {
      throw asLoss(error);
    } finally {
      this.#running = null;
    }
  }

  async reset(_signal: AbortSignal): Promise<void> {}

  async claim(from: number, to: number): Promise<number> {
    if (this.#running === null) return 0;
    const script = `_n=${to}; while [ $_n -ge ${from} ] && mkdir ${stepFolder(this.#running)}/in/claim-$_n; do printf .; _n=$((_n - 1)); done`;
    let made = 0;
    try {
      for await (const chunk of (await this.#start(script)).output) made += chunk.length;
    } catch {
      // The step reports the loss of the worker.
    }
    return made;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { hold } = this.#attached;
    hold.endInput();
    // Reading to its end closes the connection. Nothing waits for that, because the machine may be gone.
    void Array.fromAsync(hold.output).catch(() => undefined);
  }

  async #start(script: string): Promise<Shell> {
    const session = await this.#client.jobs.exec(this.#attached.job.id, { command: ['sh', '-s'] });
    void session.write(Buffer.from(script));
    session.endInput();
    let isStopped = false;
    async function* output(): Shell['output'] {
      try {
        return yield* stdoutOf(session);
      } catch (error) {
        if (isStopped) return null;
        throw error;
      } finally {
        session.close();
      }
    }
    return {
      output: output(),
      stop() {
        isStopped = true;
        session.close();
      },
    };
  }

  async #download(step: string, folder: string): Promise<void> {
    const { output } = await this.#start(`tar -cf - -C ${step}/out .\n_code=$?\nrm -rf ${step}\nexit "$_code"\n`);
    async function* archive(): AsyncGenerator<Uint8Array, void> {
      // With 1, tar reports a file that a dying process has changed.
      const code = yield* output;
      if (code !== 0 && code !== 1) throw new WorkerLost(`tar could not return the results (exit code ${code})`);
    }
    let remaining: number = LIMITS.testResultBytes;
    const filter = ({ type, size }: { readonly type?: string; readonly size: number }): boolean => {
      if (type !== 'file' || size > remaining) return false;
      remaining -= size;
      return true;
    };
    await pipeline(archive(), unpackTar(folder, { filter, fmode: 0o600 }));
  }
}

async function* stdoutOf({ output }: ExecSession, stderr: Uint8Array[] = []): Shell['output'] {
  let next = await output.next();
  for (; !next.done; next = await output.next()) {
    if (next.value.stream === 'stdout') yield next.value.data;
    else stderr.push(next.value.data);
  }
  const { exitCode, signal, jobEnded } = next.value;
  if (jobEnded) throw new WorkerLost('its job ended');
  return exitCode ?? exitCodeOfSignal(signal);
}

/** Each field ends with NUL. */
async function readFields(session: ExecSession, count: number): Promise<readonly string[]> {
  const chunks: Uint8Array[] = [];
  const stderr: Uint8Array[] = [];
  for await (const chunk of stdoutOf(session, stderr)) {
    chunks.push(chunk);
    const fields = Buffer.concat(chunks).toString().split('\0');
    if (fields.length > count) return fields.slice(0, count);
  }
  throw new WorkerLost(
    `its shell exited immediately: ${Buffer.concat(stderr).toString().trim() || 'it printed no error'}`,
  );
}

function asLoss(error: unknown): unknown {
  return isClientError(error) ? new WorkerLost(error.message) : error;
}
