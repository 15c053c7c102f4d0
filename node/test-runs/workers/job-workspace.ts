import type { JobView } from '../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { isClientError } from '../../../src/client/http/client-error.ts';
import type { ExecSession } from '../../../src/client/streams/exec-in-job.ts';
import { HOLD } from '../../client/held-job.ts';
import { exitCodeOfSignal } from '../../client/job-exit.ts';
import { CopyWorkspace, type WorkerHost } from './copy-workspace.ts';
import { fillFromInputs, scriptInJob } from './job-layout.ts';
import type { Shell, Sink } from './run-step.ts';
import type { SiteRequest } from './site-request.ts';
import { lossOfAccess, WorkerLost, type Workspace } from './workspace.ts';

/** @param device the labels of the device of the job */
export type Naming = (
  runner: string,
  device: Readonly<Record<string, string>>,
) => Promise<Pick<Workspace, 'machine' | 'pool'>>;

/** Prints the work folder and the variables that its arguments name, then keeps the job alive until its input ends. */
const ATTACH = `${HOLD}
printf '%s\\0' "$(pwd -P)"
for _name; do printenv "$_name"; printf '\\0'; done
read -r _end
echo 0 >&9`;

/** Runs steps as commands in a running job. The job ends when this process exits. @throws WorkerLost */
export async function jobWorkspace(
  client: QuorateClient,
  job: JobView,
  { files, secrets }: Pick<SiteRequest, 'files' | 'secrets'>,
  naming: Naming,
  signal: AbortSignal,
): Promise<Workspace> {
  const names = ['QUORATE_DEVICE_LABELS', 'QUORATE_TOKEN', ...(job.spec.secrets ?? [])];
  const shells = new Shells(client, job.id);
  try {
    signal.throwIfAborted();
    shells.openNext();
    const hold = await client.jobs.exec(job.id, { command: ['sh', '-c', ATTACH, 'sh', ...names] });
    const [work = '', device, ...values] = await readFields(hold, names.length + 1);
    // printenv adds a newline.
    secrets.add(values.map((value) => value.slice(0, -1)));
    const host: WorkerHost = {
      ...(await naming(
        job.attempts.at(-1)?.runner ?? '',
        JSON.parse(device?.trim() || '{}') as Record<string, string>,
      )),
      work,
      mask: (text) => secrets.mask(text),
      scriptOf: (step, number) =>
        scriptInJob(step, number, job.spec, { ...files, exports: `${files.unlisted.exports}\n${files.exports}` }),
      start: (script, sink) => shells.start(script, sink),
      async [Symbol.asyncDispose]() {
        shells.close();
        hold.endInput();
        // Reading to its end closes the connection. Nothing waits for that, because the machine may be gone.
        void Array.fromAsync(hold.output).catch(() => undefined);
      },
    };
    return await CopyWorkspace.open(
      host,
      files,
      fillFromInputs(job.spec.inputs?.writable ? 'writable' : 'shared'),
      signal,
    );
  } catch (error) {
    shells.close();
    await client.jobs.cancel(job.id).catch(() => undefined);
    throw asLoss(error);
  }
}

/** What a script prints in a running job. Empty if that fails, which the worker reports. */
export async function outputIn(client: QuorateClient, job: string, script: string): Promise<string> {
  try {
    const { output } = await startIn(openShell(client, job), script, async () => undefined);
    return Buffer.concat(await Array.fromAsync(output)).toString();
  } catch (error) {
    if (error instanceof WorkerLost) return '';
    throw error;
  }
}

/** Opens the shell for the next script while the results of the last one are being read. */
class Shells {
  readonly #client: QuorateClient;
  readonly #job: string;
  #next: Promise<ExecSession> | 'none' | 'closed' = 'none';
  #running = 0;

  constructor(client: QuorateClient, job: string) {
    this.#client = client;
    this.#job = job;
  }

  /** A machine limits its number of shells, so none waits while another runs. */
  openNext(): void {
    if (this.#next !== 'none' || this.#running > 0) return;
    this.#next = openShell(this.#client, this.#job);
    this.#next.catch(() => undefined);
  }

  start(script: string, sink: Sink): Promise<Shell> {
    const next = this.#next;
    if (next !== 'closed') this.#next = 'none';
    this.#running += 1;
    return startIn(typeof next === 'string' ? openShell(this.#client, this.#job) : next, script, sink, () => {
      this.#running -= 1;
      this.openNext();
    });
  }

  close(): void {
    if (typeof this.#next !== 'string') void this.#next.then((session) => session.close()).catch(() => undefined);
    this.#next = 'closed';
  }
}

function openShell({ jobs }: QuorateClient, job: string): Promise<ExecSession> {
  return jobs.exec(job, { command: ['sh', '-s'] });
}

async function startIn(opened: Promise<ExecSession>, script: string, sink: Sink, onEnd?: () => void): Promise<Shell> {
  const session = await opened.catch((error: unknown) => {
    throw asLoss(error);
  });
  void session.write(Buffer.from(script));
  session.endInput();
  let isStopped = false;
  async function* output(): Shell['output'] {
    try {
      return yield* stdoutOf(session, sink);
    } catch (error) {
      if (isStopped) return null;
      throw asLoss(error);
    } finally {
      session.close();
      onEnd?.();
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

async function* stdoutOf({ output }: ExecSession, stderr: Sink): Shell['output'] {
  let next = await output.next();
  for (; !next.done; next = await output.next()) {
    if (next.value.stream === 'stdout') yield next.value.data;
    else await stderr(next.value.data);
  }
  const { exitCode, signal, jobEnded } = next.value;
  if (jobEnded) throw new WorkerLost('its job ended');
  return exitCode ?? exitCodeOfSignal(signal);
}

/** Each field ends with NUL. */
async function readFields(session: ExecSession, count: number): Promise<readonly string[]> {
  const chunks: Uint8Array[] = [];
  const stderr: Uint8Array[] = [];
  for await (const chunk of stdoutOf(session, async (data) => void stderr.push(data))) {
    chunks.push(chunk);
    const fields = Buffer.concat(chunks).toString().split('\0');
    if (fields.length > count) return fields.slice(0, count);
  }
  throw new WorkerLost(
    `its shell exited immediately: ${Buffer.concat(stderr).toString().trim() || 'it printed no error'}`,
  );
}

function asLoss(error: unknown): unknown {
  return isClientError(error) ? (lossOfAccess(error) ?? new WorkerLost(error.message)) : error;
}
