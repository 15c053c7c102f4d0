import type { JobView } from '../../../../src/api/views/views.ts';
import { quote } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { ExecSession } from '../../../../src/client/streams/exec-in-job.ts';
import { KEEP_ALIVE_SCRIPT } from '../../../../node/platform/reservation-job/reservation-job.ts';
import { exitCodeOfSignal } from '../../../../node/client/job-exit.ts';
import { ControlShell } from './control-shell.ts';
import { CopyWorkspace, type WorkerHost } from './copy-workspace.ts';
import { fillFromInputs, scriptInJob } from './job-layout.ts';
import type { ShellInput, Shell, Sink } from './run-step.ts';
import { deviceTypeOf } from './shared-devices.ts';
import type { SiteRequest } from './site-request.ts';
import { throwAsLoss, WorkerLost, type Workspace } from './workspace.ts';

/**
 * Finds out the machine and the pool of a worker.
 * @param device the labels of the device of its job
 */
export type Inspect = (
  runner: string,
  device: Readonly<Record<string, string>>,
  shell: ControlShell,
) => Promise<Pick<Workspace, 'machine' | 'pool'>>;

/**
 * Returns a workspace that runs steps as commands in a running job. The job ends when this process exits.
 * @throws WorkerLost
 */
export async function jobWorkspace(
  client: QuorateClient,
  job: JobView,
  { files, secrets }: Pick<SiteRequest, 'files' | 'secrets'>,
  inspect: Inspect,
  signal: AbortSignal,
): Promise<CopyWorkspace> {
  const names = ['QUORATE_DEVICE_LABELS', 'QUORATE_TOKEN', ...(job.spec.secrets ?? [])];
  const openShell = (): Promise<ExecSession> => client.jobs.exec(job.id, { command: ['sh', '-s'] });
  const control = new ControlShell((input, sink) => startIn(openShell(), keepingJobAlive(input), sink));
  // The shell of the first step starts while the project is copied. If no step uses it, it ends with the job.
  const unused = [openShell()];
  void Promise.allSettled(unused);
  try {
    const fields = ['printf %s "$(pwd -P)"', ...names.map((name) => `printenv ${quote(name)}`)];
    const [work = '', device, ...values] = (await control.run(fields.join("; printf '\\0'; "))).toString().split('\0');
    // printenv adds a newline, which is removed.
    secrets.add(values.map((value) => value.slice(0, -1)));
    const labels = JSON.parse(device?.trim() || '{}') as Record<string, string>;
    const host: WorkerHost = {
      ...(await inspect(job.attempts.at(-1)?.runner ?? '', labels, control)),
      serial: labels['serial'],
      deviceType: device?.trim() ? deviceTypeOf(labels) : undefined,
      hasOwnNetwork: job.spec.image !== undefined || job.spec.isolation === 'sandbox',
      work,
      mask: (text) => secrets.mask(text),
      scriptOf: (step, number) =>
        scriptInJob(step, number, job.spec, { ...files, exports: `${files.unlisted.exports}\n${files.exports}` }),
      start: (script, sink) => startIn(unused.pop() ?? openShell(), script, sink),
      control,
    };
    const fill = fillFromInputs(job.spec.inputs?.writable ? 'writable' : 'shared');
    return await CopyWorkspace.open(host, files, fill, signal);
  } catch (error) {
    control.close();
    // The original error matters more. If cancelling fails, the job ends with the group of the run.
    await client.jobs.cancel(job.id).catch(() => undefined);
    return throwAsLoss(error);
  }
}

/** Wraps the input of a shell, so that this shell keeps the job alive until the input ends. */
async function* keepingJobAlive(input: AsyncIterable<string>): AsyncGenerator<string, void> {
  yield `${KEEP_ALIVE_SCRIPT}\n`;
  yield* input;
  yield 'echo 0 >&9\n';
}

async function send(input: ShellInput, session: ExecSession): Promise<void> {
  for await (const text of input) void session.write(Buffer.from(text));
  session.endInput();
}

async function startIn(opened: Promise<ExecSession>, input: ShellInput, sink: Sink): Promise<Shell> {
  const session = await opened.catch(throwAsLoss);
  void send(input, session);
  let isStopped = false;
  async function* output(): Shell['output'] {
    try {
      let next = await session.output.next();
      for (; !next.done; next = await session.output.next()) {
        if (next.value.stream === 'stdout') yield next.value.data;
        else await sink(next.value.data);
      }
      if (next.value.jobEnded) throw new WorkerLost('its job ended');
      return next.value.exitCode ?? exitCodeOfSignal(next.value.signal);
    } catch (error) {
      if (isStopped) return null;
      return throwAsLoss(error);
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
